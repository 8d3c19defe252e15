package deferral

import (
	"time"

	"github.com/botnode/botnode/discord"
)

// AnswerWindow is how long Discord accepts the first answer, from the interaction's creation.
const AnswerWindow = 3 * time.Second

// The ages at which a node defers an interaction that has no answer yet. They are as late as is safe, because a modal
// can't follow a deferral.
const (
	// After is the usual age, if Discord is near.
	After = 2 * time.Second
	// Latest takes the place of After while a program may be about to answer, perhaps with a modal.
	Latest = 2600 * time.Millisecond
)

// Earliest is the lowest age at which an interaction is deferred, however far away Discord is. Without this bound, a
// few slow responses would get every interaction deferred.
const Earliest = time.Second

// margin is the time that is left for a commit, and for a request that is slower than the last ones.
const margin = 300 * time.Millisecond

// Distance is what a node's last requests have shown about the time to Discord, and about Discord's clock.
type Distance struct {
	// Measured is false before the first response. Until then the node's clock may be wrong, so the time in an
	// interaction's id doesn't tell its age.
	Measured bool
	// RoundTrip is the time from a request to its response. Nothing tells how much of that the request alone takes, so
	// all of it counts.
	RoundTrip time.Duration
	// ClockLead is 0 unless a response has proved that the node's clock differs from Discord's. It is then the most
	// that the clock can be ahead, which is negative if it is behind. An age that is computed from an id is too high by
	// that much.
	ClockLead time.Duration
	// Uncertainty is how much older than its Age an interaction may be when a request for it reaches Discord. It is at
	// most a round trip and a second, since Discord tells its time in whole seconds.
	Uncertainty time.Duration
}

// Age returns how old the interaction with this id was at a time of the node's clock, or 0 if that isn't known.
func (d Distance) Age(id discord.Snowflake, at time.Time) time.Duration {
	if !d.Measured {
		return 0
	}
	return max(at.Sub(id.Time())-d.ClockLead, 0)
}

// IsSurelyOpen reports whether a first answer that is sent at a time of the node's clock arrives in time, however wrong
// that clock is.
func (d Distance) IsSurelyOpen(id discord.Snowflake, at time.Time) bool {
	mostAge := d.mostAge(id, at)
	// An id from the future shows that the measurement is outdated, as after the machine was suspended.
	return d.Measured && mostAge > -margin && mostAge < AnswerWindow-margin
}

// SurelyOpenFor returns for how long after a time of the node's clock IsSurelyOpen stays true. The result may be
// negative.
func (d Distance) SurelyOpenFor(id discord.Snowflake, at time.Time) time.Duration {
	return AnswerWindow - margin - d.mostAge(id, at)
}

// mostAge returns how old the interaction may be when a request reaches Discord that is sent at a time of the node's
// clock.
func (d Distance) mostAge(id discord.Snowflake, at time.Time) time.Duration {
	return at.Sub(id.Time()) - d.ClockLead + d.Uncertainty
}

// IsProbablyOpen is IsSurelyOpen, but trusts a clock that no response has proved wrong.
func (d Distance) IsProbablyOpen(id discord.Snowflake, at time.Time) bool {
	trusted := Distance{Measured: true}
	return d.IsSurelyOpen(id, at) || (d.ClockLead == 0 && trusted.IsSurelyOpen(id, at))
}

// UntilClosed returns how long after a time of the node's clock Discord surely accepts no first answer any more.
func (d Distance) UntilClosed(id discord.Snowflake, at time.Time) time.Duration {
	leastAge := d.Age(id, at) - d.RoundTrip - time.Second
	return AnswerWindow - max(leastAge, 0)
}

// IsSurelyClosed reports whether Discord accepts no first answer any more, however wrong the node's clock is.
func (d Distance) IsSurelyClosed(id discord.Snowflake, at time.Time) bool {
	return d.UntilClosed(id, at) <= 0
}

// Wait returns how long to wait before deferring the interaction with this id, counted from read, the time at which the
// node has read it. The deferral is due at the age limit, or earlier if it would otherwise reach Discord too late. The
// result may be negative.
func (d Distance) Wait(limit time.Duration, id discord.Snowflake, read time.Time) time.Duration {
	inTime := max(AnswerWindow-margin-d.RoundTrip, Earliest)
	ageWhenRead := d.Age(id, read)
	// An age above twice the window isn't trusted: either no deferral can arrive in time anyway, or the node's clock
	// has jumped and the interaction is really new.
	if ageWhenRead > 2*AnswerWindow {
		ageWhenRead = 0
	}
	return min(limit, inTime) - ageWhenRead
}
