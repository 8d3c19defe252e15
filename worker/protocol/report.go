package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// ackAfter is how long progress is collected. The report then goes with the next entry of the log.
const ackAfter = 20 * time.Millisecond

// reports is what a copy has yet to tell the cluster.
type reports struct {
	dirty  bool // its progress has changed
	ackAt  Time // 0 unless progress is being collected
	urgent bool // another copy waits for its progress
	want   fsm.CopyState

	lazyAck, urgentAck, update *Call
}

// reportProgress proposes the copy's progress, one report at a time.
func (c *Copy) reportProgress() {
	h := c.host
	if c.lazyAck.pending() {
		return
	}
	c.dirty = c.dirty || c.lazyAck.failed()
	c.lazyAck = nil
	if c.dirty && c.ackAt == 0 {
		c.ackAt = h.at.Now + ackAfter
	}
	if c.dirty && h.due(c.ackAt) {
		c.dirty = false
		c.ackAt = 0
		c.lazyAck = &Call{}
		h.emit(Propose{Call: c.lazyAck, Cmd: c.ack(), Lazy: true})
	}
}

// propose has the copy's state raised. Later steps see the outcome in the state.
func (c *Copy) propose(state fsm.CopyState) {
	if c.want < state && c.phase == serving {
		c.host.cancel(c.update)
		c.want = state
		c.urgent = true
		c.update = c.host.propose(&fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: state})
	}
}

// reportUrgent proposes the progress that another copy waits for, after the state that it belongs to.
func (c *Copy) reportUrgent() {
	if !c.host.committed(c.update) || c.urgentAck.pending() {
		return
	}
	c.dirty = c.dirty || c.urgentAck.failed()
	c.urgentAck = nil
	if c.urgent {
		c.urgent, c.urgentAck = false, c.host.propose(c.ack())
	}
}

// ack returns the copy's progress.
func (c *Copy) ack() *fsm.Ack {
	ack := &fsm.Ack{ConsumerRef: c.Ref, ID: c.ID, Counters: c.counters, CaughtUp: c.caughtUp, Last: c.last}
	ack.Read = c.ownRead()
	for _, e := range c.open {
		if e.Pos <= ack.Read && !c.isLastRun(e) && !c.leavesToDelegate(e) {
			ack.Open = append(ack.Open, fsm.OpenEvent{Pos: e.Pos, Answered: e.answered})
		}
	}
	return ack
}
