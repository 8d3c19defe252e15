package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// The owner of a shard keeps the events that it has read from Discord in o.buf, until they are committed. It proposes
// them in batches, usually one batch at a time: o.inflight is the proposal that is under way. Events are known by
// Discord's sequence numbers: S is an event's own, and prev that of the event before it. o.view is what the applied
// state says of the shard.

// covers reports whether the buffer holds all events after c.
func (o *Owner) covers(c int64) bool { return len(o.buf) > 0 && o.buf[0].prev <= c }

// trim forgets events that are committed.
func (o *Owner) trim(c int64) {
	i := 0
	for i < len(o.buf) && o.buf[i].S <= c {
		i++
	}
	o.repair.follow(o.buf[:i])
	o.discard(i)
	if o.inflight.events() != nil && o.inflight.lastSeq <= c {
		o.inflight = nil
	}
}

// discard removes the first n events from the buffer.
func (o *Owner) discard(n int) {
	if n == 0 {
		return
	}
	for i := range n {
		o.bufBytes -= o.buf[i].size()
	}
	// Copy to the front: a window that slides through its array would need a new array every few batches. Clearing
	// the tail frees the payloads.
	left := copy(o.buf, o.buf[n:])
	clear(o.buf[left:])
	o.buf = o.buf[:left]
	for i := range o.buf {
		if i == 0 || o.buf[i].due < o.bufDueAt {
			o.bufDueAt = o.buf[i].due
		}
	}
}

// events returns the batch that f proposes, or nil if f is nil or proposes another command.
func (f *proposal) events() *fsm.Events {
	if f == nil {
		return nil
	}
	cmd, _ := f.cmd.(*fsm.Events)
	return cmd
}

// proposeEvents proposes the buffered events as one batch. It does so if no proposal is in flight, or if an interaction
// may overtake the batch in flight. Otherwise the events accumulate for the next batch.
func (o *Owner) proposeEvents(sid string, epoch uint64) {
	overtakes := o.mayOvertake()
	mustWait := o.inflight != nil && !overtakes
	// Events can be committed only for the session that the state has, and so only after its READY is applied.
	if mustWait || len(o.buf) == 0 || o.conn.readyPending || o.view.SID != sid {
		return
	}
	n := o.batchLength()
	first := &o.buf[0]
	cmd := &fsm.Events{
		Bot: o.Bot, Shard: o.Shard, Epoch: epoch, SID: sid,
		Prev: first.prev, At: o.readAt(o.buf[:n]), Jump: first.jump, Evs: make([]fsm.Event, n), Session: o.view.Session,
	}
	// The audience says which events somebody wants. Blank strips a presence update of its data if nobody needs that.
	audience := o.view.Audience
	if o.view.Owes > 0 {
		// After a change of sessions, the new one may repeat events that are applied already (Owes counts them). Such
		// repeats are recognized by their data, so no event may be stripped.
		audience = fsm.Audience{}
	}
	for i := range n {
		cmd.Evs[i] = audience.Blank(&o.buf[i].Event)
	}
	// The second argument says that nobody is in a hurry for the batch, and that other shards propose at this moment
	// too.
	o.inflight = o.proposeShared(cmd, o.waitsUntil() > 0 && o.Shard.Layout > 1)
	o.inflight.lastSeq = cmd.Evs[n-1].S
	o.inflight.overtakes = overtakes
}

// batchLength returns how many events of the buffer, which isn't empty, go into the next batch. The first event always
// does, however large it is. The batch ends when it is full, before an event that is marked as a jump, or before an
// interaction that would seem too old in it.
func (o *Owner) batchLength() int {
	size := o.buf[0].size()
	batchAt := o.readAt(o.buf)
	for n := 1; n < len(o.buf); n++ {
		size += o.buf[n].size()
		if o.buf[n].jump || size > fsm.MaxBatch || o.wouldSeemOld(&o.buf[n], batchAt) {
			return n
		}
	}
	return len(o.buf)
}

// wouldSeemOld reports whether an event is an interaction that may still be answered, and that was read well after the
// time that its batch carries. After a wait for a leader, such an interaction would pass for one that has expired.
// Interactions that really have expired share a batch, so that a long wait doesn't cost many commits.
func (o *Owner) wouldSeemOld(e *bufEvent, batchAt int64) bool {
	if e.Type != discord.EventInteractionCreate {
		return false
	}
	newestAt := o.buf[len(o.buf)-1].at
	mayBeAnswered := newestAt-e.at < deferral.AnswerWindow.Milliseconds()
	return mayBeAnswered && e.at-batchAt > seemOlderMS
}

const (
	// overtakeBytes bounds the size of the events that are proposed twice so that an interaction needn't wait.
	overtakeBytes = 32 << 10
	// seemOlderMS bounds how much older an interaction may seem than it is. It seems older if its batch has an earlier
	// interaction, because all events of a batch carry the time of the first one.
	seemOlderMS = 100
)

// mayOvertake reports whether an interaction waits behind the batch in flight, and a longer batch that includes the
// interaction should replace that batch. The state skips the events that it already has, so either batch may be
// applied, or both. A batch that has replaced another isn't replaced itself, which bounds the repeats under a flood of
// commands.
func (o *Owner) mayOvertake() bool {
	f := o.inflight
	if f.events() == nil || f.awaitsRetry || f.overtakes || o.bufBytes > overtakeBytes {
		return false
	}
	i := slices.IndexFunc(o.buf, func(e bufEvent) bool {
		return e.S > f.lastSeq && e.Type == discord.EventInteractionCreate
	})
	return i >= 0 && o.buf[i].at-o.readAt(o.buf) <= seemOlderMS
}
