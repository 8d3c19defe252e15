package consumer

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// ackEvery is how long progress is collected for one entry of the log.
const ackEvery = 50 * time.Millisecond

// report proposes the copy's progress and states until it begins to stop.
func (c *Copy) report() {
	var proposed fsm.CopyState
	for c.awaitNews() {
		c.mu.Lock()
		want := c.want
		c.mu.Unlock()
		if want > proposed {
			proposed = want
			// The loop sees the outcome in the state.
			_, _ = c.host.commit(c.serving, &fsm.UpdateCopy{ConsumerRef: c.ref, ID: c.id, State: want})
		}
		if _, err := c.host.apply(c.serving, c.ack()); err != nil {
			c.dirty.raise()
		}
	}
}

// awaitNews waits until a report is due. It reports false when the copy begins to stop.
func (c *Copy) awaitNews() bool {
	var due <-chan time.Time
	for {
		select {
		case <-c.dirty:
			if due == nil {
				due = time.After(ackEvery)
			}
		case <-due:
			return true
		case <-c.urgent:
			return true
		case <-c.serving.Done():
			return false
		}
	}
}

// ack returns the copy's progress.
func (c *Copy) ack() *fsm.Ack {
	c.mu.Lock()
	defer c.mu.Unlock()
	ack := &fsm.Ack{ConsumerRef: c.ref, ID: c.id, Counters: c.counters, CaughtUp: c.caughtUp, Last: c.last}
	ack.Read = c.read
	for _, e := range c.open {
		ack.Open = append(ack.Open, fsm.OpenEvent{Pos: e.Pos, Answered: e.answered})
	}
	return ack
}
