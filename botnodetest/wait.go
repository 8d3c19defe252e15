package botnodetest

import (
	"context"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// timeoutTick is the unit in which a step's timeout is counted. A stall of the process, however long, uses up at most
// one tick.
const timeoutTick = 50 * time.Millisecond

// deadline returns the context of one step of a test, which ends after the cluster's timeout. That time is counted in
// ticks, not read from the clock, so that a stalled machine doesn't fail the test.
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

// Err returns context.DeadlineExceeded after the timeout, where the embedded context would return context.Canceled.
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

// grace is how many milliseconds to keep waiting after everything has been handled, because a goroutine that a handler
// left running may still answer. The milliseconds are counted as polls, not read from the clock, so that a stall
// doesn't use them up.
const grace = 250

// await waits for cond like within, but gives up once the bot has nothing left to do. It returns true if it gave up for
// that reason.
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
