package story

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
)

// Limits say what a store keeps.
type Limits struct {
	// Keep is how long a record is kept if a handler acted or failed at its event.
	Keep time.Duration
	// KeepSeen is how long all other records are kept, at most Keep. With 0 they aren't stored at all.
	KeepSeen time.Duration
	// Bytes bounds the files.
	Bytes int64
	// Text keeps Event.Text.
	Text bool
}

// DefaultLimits returns the limits of a node whose operator has set none.
func DefaultLimits() Limits { return Limits{Keep: 24 * time.Hour, KeepSeen: time.Hour, Bytes: 2 << 30} }

// Off reports whether the limits leave room for nothing.
func (l Limits) Off() bool { return l.Keep <= 0 || l.Bytes <= 0 }

// class says how long a record stays. Each class has its own segments.
type class int

const (
	// acted is the class of a timer, of an interaction, and of an event for which a handler has acted or failed.
	acted class = iota
	// seen is the class of an event that handlers only looked at, or that no handler wanted.
	seen
	// classes is the number of classes.
	classes
)

func (c class) String() string { return [...]string{acted: "acted", seen: "seen"}[c] }

func (l Limits) keep(c class) time.Duration {
	if c == seen {
		return min(l.KeepSeen, l.Keep)
	}
	return l.Keep
}

// segmentTime is how long records are added to one segment. A segment expires as a whole, so a record may be kept up to
// this much longer than its limit.
func (l Limits) segmentTime(c class) time.Duration { return min(l.keep(c)/24, time.Hour) }

// segmentBytes is the size at which a segment is finished. It bounds the memory of its index and of a rewrite.
func (l Limits) segmentBytes() int64 { return min(l.Bytes/16, 8<<20) }

func classOf(r *Record) class {
	timer := r.Event.Session == ""
	if timer || r.Event.Type == discord.EventInteractionCreate {
		return acted
	}
	if r.Arrival != nil && slices.ContainsFunc(r.Arrival.Skipped, Skip.failed) {
		return acted
	}
	for i := range r.Runs {
		if r.Runs[i].acted(r.Event.At) {
			return acted
		}
	}
	return seen
}

func (s Skip) failed() bool {
	return s.Reason != NoHandler && s.Reason != Filtered && !s.Reason.IsSuperseded()
}

// slow is the time after which an unfinished run is recorded as Running or Queued. Such a record has the class acted.
// The record of a slow run's end gets the same class, because if it expired first, the run would seem never to have
// ended.
const slow = time.Second

func (r *Run) acted(event time.Time) bool {
	hasErrors := r.Err != "" || len(r.Caught) > 0
	trouble := r.End != Done || hasErrors || r.Attempt > 1 || r.Began.Add(r.Took).Sub(event) >= slow
	return trouble || len(r.Requests) > 0 || r.Writes > 0 || len(r.Timers) > 0
}
