package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/urgency"
)

// An entry of the log costs far more than an event in it, so events wait for each other and are proposed in batches.
// The wait loses nothing: as long as the session lasts, Discord keeps the events that RESUME and the heartbeats haven't
// confirmed.
//
// o.view.Delay is the usual wait, and o.buf has the events that wait. An event is wanted if some handler or client gets
// it (o.view.Audience). With o.view.Guesses, an event that a person seems to be waiting for waits less, or not at all.

const (
	// quietAfter is how long a shard must have had no wanted event to count as quiet. On a quiet shard the next event
	// doesn't wait.
	quietAfter = 250 * time.Millisecond
	// ignoredDelay is how long an event waits that nobody wants.
	ignoredDelay = time.Second
	// flushBytes is the size at which the buffered events are worth a log entry of their own, and stop waiting.
	flushBytes = fsm.MaxBatch / 2
)

// Flush ends the wait of the events that have been read.
type Flush struct{}

func (Flush) step(o *Owner, _ Time) {
	for i := range o.buf {
		o.buf[i].due = 0
	}
	o.bufDueAt = 0
}

// dueAt returns when an event that has just been read is to be proposed; 0 for at once.
func (o *Owner) dueAt(now Time, in *EventRead) Time {
	delay := o.view.Delay
	now -= min(max(in.Queued, 0), delay) // the time that the event has spent in a queue counts as part of its wait
	switch e := &in.Event; {
	case delay <= 0, e.Type == discord.EventInteractionCreate, isReply(e.Type):
		return 0
	case o.view.Audience.Ignores(e):
		return now + ignoredDelay
	}
	quiet := now >= o.quietAt
	o.quietAt = now + quietAfter
	urgent := o.view.Guesses && in.Urgency == urgency.Now
	if quiet || urgent {
		return 0
	}
	if o.view.Guesses && in.Urgency == urgency.Soon {
		delay /= 4
	}
	// Round down to a multiple of the delay on the wall clock. So all shards of all nodes propose at the same moments,
	// and share writes to the disks. A wrong clock costs only that sharing.
	return now + delay - time.Duration(uint64(in.At)%uint64(delay.Milliseconds()))*time.Millisecond
}

// waitsUntil returns until when the buffered events wait, or 0 if they don't. No event waits while a new session
// replaces the old one, because the two sessions are compared by what is committed.
func (o *Owner) waitsUntil() Time {
	// The last two cases are a change of sessions: the new one runs beside the old one, or may still repeat its events.
	if len(o.buf) == 0 || o.bufBytes >= flushBytes || o.view.Delay <= 0 || o.next.phase != Idle || o.view.Owes > 0 {
		return 0
	}
	return o.bufDueAt
}

// Collects reports whether the owner is collecting a batch that will be proposed within View.Delay. Until then, one
// more event changes nothing unless it is urgent.
func (o *Owner) Collects(now Time) bool {
	until := o.waitsUntil()
	// The last two comparisons say that the batch is due within the usual delay, and before the shard turns quiet. On a
	// quiet shard, one more event would be proposed at once.
	return o.conn.phase == Live && o.inflight == nil && !o.backlogFull && until > now && until <= o.quietAt &&
		until <= now+o.view.Delay
}

// flushBeforeClose proposes the waiting events before a connection is given up. They would be lost if Discord refused
// the RESUME.
func (o *Owner) flushBeforeClose(now Time) {
	if o.conn.phase == Live && !o.backlogFull && o.waitsUntil() > 0 {
		Flush{}.step(o, 0)
		o.proposeEvents(now, o.conn.sid, o.conn.epoch)
	}
}

// readAt returns the time that a batch carries for all its events: that of the first interaction, or else of the first
// wanted event. The time of the batch's first event would make those seem older than they are.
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

// Holds reports whether the event with the sequence number s waits to be committed.
func (o *Owner) Holds(s int64) bool {
	return slices.ContainsFunc(o.buf, func(e bufEvent) bool { return e.S == s })
}
