package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/urgency"
)

// An entry of the log costs far more than an event, so events wait for each other. Discord keeps what RESUME and
// the heartbeats haven't confirmed, as long as the session lasts.

const (
	// quietAfter is the time without a wanted event after which the next one doesn't wait.
	quietAfter = 250 * time.Millisecond
	// ignoredDelay is how long an event waits that nobody wants.
	ignoredDelay = time.Second
	// flushBytes of events are worth an entry of their own.
	flushBytes = fsm.MaxBatch / 2
)

// Flush ends the wait of the events that have been read.
type Flush struct{}

func (Flush) step(o *Owner, _ Time) {
	for i := range o.buf {
		o.buf[i].due = 0
	}
	o.due = 0
}

// dueAt returns when an event that has just been read is to be proposed; 0 for at once.
func (o *Owner) dueAt(now Time, in *EventRead) Time {
	delay := o.view.Delay
	now -= min(max(in.Queued, 0), delay)
	switch e := &in.Event; {
	case delay <= 0, e.Type == discord.EventInteractionCreate, isReply(e.Type):
		return 0
	case o.view.Audience.Ignores(e):
		return now + ignoredDelay
	}
	quiet := now >= o.quietAt
	o.quietAt = now + quietAfter
	if quiet || o.view.Guesses && in.Urgency == urgency.Now {
		return 0
	}
	if o.view.Guesses && in.Urgency == urgency.Soon {
		delay /= 4
	}
	// By the wall clock all shards of all nodes propose at the same moments, and so share writes to the disks. A wrong
	// clock loses only that.
	return now + delay - time.Duration(uint64(in.At)%uint64(delay.Milliseconds()))*time.Millisecond
}

// waitsUntil returns until when the buffered events wait. Two sessions are compared by what is committed, so nothing
// waits while one replaces another.
func (o *Owner) waitsUntil() Time {
	if len(o.buf) == 0 || o.bufBytes >= flushBytes || o.view.Delay <= 0 || o.next.phase != Idle || o.view.Owes > 0 {
		return 0
	}
	return o.due
}

// Collects reports whether the next batch leaves within the delay. An event that isn't urgent then changes nothing
// until it does.
func (o *Owner) Collects(now Time) bool {
	until := o.waitsUntil()
	return o.conn.phase == Live && o.inflight == nil && !o.full && until > now && until <= o.quietAt &&
		until <= now+o.view.Delay
}

// flushBeforeClose proposes what waits before a connection is given up, in case Discord refuses the RESUME.
func (o *Owner) flushBeforeClose() {
	if o.conn.phase == Live && !o.full && o.waitsUntil() > 0 {
		Flush{}.step(o, 0)
		o.proposeEvents(o.conn.sid, o.conn.epoch)
	}
}

// readAt returns the time that a batch carries for all its events: that of the first interaction, or else of the first
// wanted event. Neither may seem as old as the events that have waited for it.
func (o *Owner) readAt(batch []bufEvent) int64 {
	i := slices.IndexFunc(batch, func(e bufEvent) bool { return e.Type == discord.EventInteractionCreate })
	if i < 0 {
		i = slices.IndexFunc(batch, func(e bufEvent) bool { return !o.view.Audience.Ignores(&e.Event) })
	}
	return batch[max(i, 0)].at
}

// LastRead returns the number of the newest event that waits to be committed, or 0.
func (o *Owner) LastRead() int64 {
	if len(o.buf) == 0 {
		return 0
	}
	return o.buf[len(o.buf)-1].S
}

// Holds reports whether the event with a number waits to be committed.
func (o *Owner) Holds(s int64) bool {
	return slices.ContainsFunc(o.buf, func(e bufEvent) bool { return e.S == s })
}
