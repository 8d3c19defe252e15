package controller

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// ackAfter is how long progress is collected. The report then goes with the next entry of the log.
const ackAfter = 20 * time.Millisecond

// reportProgress proposes the copy's progress until it begins to stop.
func (c *Copy) reportProgress() {
	for {
		select {
		case <-c.dirty:
		case <-c.serving.Done():
			return
		}
		if pause.For(c.serving, ackAfter) != nil {
			return
		}
		select {
		case <-c.dirty: // this report covers it
		default:
		}
		ctx, cancel := context.WithTimeout(c.serving, applyTimeout)
		if c.host.o.Backend.Report(ctx, c.ack()) != nil {
			c.dirty.raise()
		}
		cancel()
	}
}

// reportStates proposes what another copy waits for, until the copy begins to stop.
func (c *Copy) reportStates() {
	var proposed fsm.CopyState
	for {
		select {
		case <-c.urgent:
		case <-c.serving.Done():
			return
		}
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
