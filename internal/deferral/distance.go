package deferral

import (
	"time"

	"github.com/botnode/botnode/discord"
)

// AnswerWindow is how long Discord accepts the first answer, from the interaction's creation.
const AnswerWindow = 3 * time.Second

// The ages at which an interaction is deferred unasked, if Discord is near. They are late, since no modal can follow
// a deferral.
const (
	After = 2 * time.Second
	// Latest takes the place of After while a program may be about to answer, even with a modal.
	Latest = 2600 * time.Millisecond
)

// Earliest is that age however far Discord is, so that a few slow responses don't have every interaction deferred.
const Earliest = time.Second

// margin is left for a commit, and for a request that is slower than the last ones.
const margin = 300 * time.Millisecond

// Distance is what a node's last requests have shown of the way to Discord.
type Distance struct {
	// Measured is false before the first response. Then the clock may be wrong, so an id tells no age.
	Measured bool
	// RoundTrip is the time until a response. Nothing tells how much of it the request takes, so all of it counts.
	RoundTrip time.Duration
	// ClockLead is 0 unless a response has proved the node's clock to be ahead of Discord's. Then it is the most that
	// the lead can be. An id shows an age that is too high by the lead.
	ClockLead time.Duration
}

// Wait returns how long after its reading an interaction is to be deferred: at an age of limit, or earlier if the
// deferral would then arrive too late. It may be negative.
func (d Distance) Wait(limit time.Duration, id discord.Snowflake, read time.Time) time.Duration {
	inTime := max(AnswerWindow-margin-d.RoundTrip, Earliest)
	ageWhenRead := max(read.Sub(id.Time())-d.ClockLead, 0)
	// At such an age either no deferral can arrive in time, or the clock has jumped and the interaction is new.
	if !d.Measured || ageWhenRead > 2*AnswerWindow {
		ageWhenRead = 0
	}
	return min(limit, inTime) - ageWhenRead
}
