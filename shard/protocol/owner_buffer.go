package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// The owner of a shard keeps the events that it has read from Discord in o.buf, until they are committed. It proposes
// them in batches: o.inflight is the newest proposal that is under way. Events are known by Discord's sequence numbers:
// S is an event's own, and prev that of the event before it. o.view is what the applied state says of the shard.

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
	if o.inflight.events() == nil {
		return
	}
	isCommitted := func(f *proposal) bool { return f.lastSeq <= c }
	o.inflight.earlier = slices.DeleteFunc(o.inflight.earlier, isCommitted)
	if isCommitted(o.inflight) {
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
