package botnodetest

import (
	"context"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// timeoutTick is the most that one stall of the process takes from a step's time.
const timeoutTick = 50 * time.Millisecond

// deadline returns the context of a step. Its time is counted in ticks, not read from the clock.
func (c *Cluster) deadline() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.Background())
	go func() {
		defer cancel(context.DeadlineExceeded)
		for left := c.o.timeout; left > 0; left -= timeoutTick {
			if pause.For(ctx, min(left, timeoutTick)) != nil {
				return
			}
		}
	}()
	return stepContext{ctx}, func() { cancel(nil) }
}

type stepContext struct{ context.Context }

// Err tells a timeout from a cancellation.
func (c stepContext) Err() error { return context.Cause(c.Context) }

// Wait waits until cond returns true. what describes the condition in the failure message.
func (c *Cluster) Wait(what string, cond func() bool) {
	c.t.Helper()
	if !c.within(cond) {
		c.fail("waiting until %s: timed out after %v", what, c.o.timeout)
	}
}

// within reports whether cond becomes true before the timeout.
func (c *Cluster) within(cond func() bool) bool {
	ctx, cancel := c.deadline()
	defer cancel()
	for !cond() {
		if pause.For(ctx, time.Millisecond) != nil {
			return false
		}
	}
	return true
}

// grace is how many milliseconds to keep waiting after everything has been handled: a goroutine that a handler left
// running may still answer. They are counted, not read from the clock, so that a stall doesn't use them up.
const grace = 250

// await waits for cond like within, but gives up once the bot has nothing left to do. It reports whether it did.
func (c *Cluster) await(cond func() bool) (idle bool) {
	settled := 0
	c.within(func() bool {
		settled++
		if c.lab.Settled() != nil {
			settled = 0
		}
		met := cond()
		idle = !met && settled > grace
		return met || idle
	})
	return idle
}
