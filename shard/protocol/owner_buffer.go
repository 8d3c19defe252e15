package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// covers reports whether the buffer holds all events after c.
func (o *Owner) covers(c int64) bool { return len(o.buf) > 0 && o.buf[0].prev <= c }

// trim forgets events that are committed.
func (o *Owner) trim(c int64) {
	i := 0
	for i < len(o.buf) && o.buf[i].S <= c {
		i++
	}
	o.discard(i)
	if o.inflight.events() != nil && o.inflight.last <= c {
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
		if i == 0 || o.buf[i].due < o.due {
			o.due = o.buf[i].due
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

// proposeEvents proposes buffered events if nothing is in flight, or an interaction may overtake it. The next batch
// accumulates meanwhile.
func (o *Owner) proposeEvents(sid string, epoch uint64) {
	overtakes := o.mayOvertake()
	if o.inflight != nil && !overtakes || len(o.buf) == 0 || o.conn.readying || o.view.SID != sid {
		return
	}
	n, size := 0, 0
	for n < len(o.buf) && (n == 0 || size+o.buf[n].size() <= fsm.MaxBatch) {
		size += o.buf[n].size()
		n++
		if n < len(o.buf) && o.buf[n].jump {
			break
		}
	}
	first := &o.buf[0]
	cmd := &fsm.Events{
		Bot: o.Bot, Shard: o.Shard, Epoch: epoch, SID: sid,
		Prev: first.prev, At: o.readAt(o.buf[:n]), Jump: first.jump, Evs: make([]fsm.Event, n), Session: o.view.Session,
	}
	audience := o.view.Audience
	if o.view.Owes > 0 {
		audience = fsm.Audience{} // repeats are recognized by their data
	}
	for i := range n {
		cmd.Evs[i] = audience.Blank(&o.buf[i].Event)
	}
	o.inflight = o.proposeShared(cmd, o.waitsUntil() > 0 && o.Shard.Layout > 1)
	o.inflight.last = cmd.Evs[n-1].S
	o.inflight.overtakes = overtakes
}

const (
	// overtakeBytes bounds the events that the log may get twice for an interaction's sake.
	overtakeBytes = 32 << 10
	// overtakeMS bounds how much older it may seem for that: a batch carries the time of its first interaction.
	overtakeMS = 100
)

// mayOvertake reports whether an interaction waits for the batch in flight, and a longer batch should replace that. The
// state skips the events that it has, so either may be applied, or both. A replacement isn't replaced, which bounds the
// repeats under a flood of commands.
func (o *Owner) mayOvertake() bool {
	f := o.inflight
	if f.events() == nil || f.waiting || f.overtakes || o.bufBytes > overtakeBytes {
		return false
	}
	i := slices.IndexFunc(o.buf, func(e bufEvent) bool {
		return e.S > f.last && e.Type == discord.EventInteractionCreate
	})
	return i >= 0 && o.buf[i].at-o.readAt(o.buf) <= overtakeMS
}
