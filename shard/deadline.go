package shard

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
)

// longestPause bounds the sum of a run's pauses. Otherwise a handler that always has a request waiting would never end.
const longestPause = 15 * time.Minute

// deadlineContext is the context of a handler's invocation. It is like context.WithDeadline, but its deadline can be
// put off, and its time can be paused while the handler waits for Discord's rate limits.
type deadlineContext struct {
	parent context.Context //nolint:containedctx // this type is itself a context

	mu     sync.Mutex // guards what follows
	timer  *time.Timer
	at     time.Time     // the deadline, not counting the present pause
	pauses int           // calls of pause without resume
	since  time.Time     // when pauses rose above 0
	paused time.Duration // the sum of the finished pauses
	err    error         // why the context has ended, unless only its parent has
	// inner is made on first use. Most runs never use their context.
	inner  context.Context //nolint:containedctx // this type is itself a context
	cancel context.CancelCauseFunc
}

// newDeadlineContext returns a context that ends at the time at. If end hasn't been called within grace after the
// deadline, hangs is called.
func newDeadlineContext(parent context.Context, at time.Time, grace time.Duration, hangs func()) *deadlineContext {
	c := &deadlineContext{parent: parent, at: at}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer = time.AfterFunc(time.Until(at), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.err != nil {
			return
		}
		switch now := time.Now(); {
		case c.pauses > 0 && now.Before(c.latest()):
			c.timer.Reset(c.latest().Sub(now))
		case !now.Before(c.at): // otherwise the deadline was put off, and the timer has been set anew
			c.finish(context.DeadlineExceeded)
			c.timer = time.AfterFunc(grace, hangs)
		}
	})
	return c
}

// latest returns the deadline if the time stays paused. The caller holds mu.
func (c *deadlineContext) latest() time.Time { return c.at.Add(longestPause - c.paused) }

// pausedNow returns how much of the present pause counts. The caller holds mu.
func (c *deadlineContext) pausedNow() time.Duration {
	return min(time.Since(c.since), longestPause-c.paused)
}

// finish ends the context with err, or with its parent's error if the parent has already ended. The caller holds mu.
func (c *deadlineContext) finish(err error) {
	if c.err != nil {
		return
	}
	if c.err = c.parent.Err(); c.err == nil {
		c.err = err
	}
	if c.cancel != nil {
		c.cancel(c.err)
	}
}

// extend puts the deadline off until at, unless the deadline is later already or the context has ended. It reports
// whether it has moved the deadline.
func (c *deadlineContext) extend(at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || !at.After(c.at) {
		return false
	}
	c.at = at
	c.timer.Reset(time.Until(at))
	return true
}

// pause stops the time until resume is called. Pauses may overlap.
func (c *deadlineContext) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pauses++
	if c.pauses == 1 {
		c.since = time.Now()
	}
}

// resume ends one pause. After the last one, the deadline is put off by the time that was paused.
func (c *deadlineContext) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pauses--
	if c.pauses > 0 || c.err != nil {
		return
	}
	d := c.pausedNow()
	c.at = c.at.Add(d)
	c.paused += d
	c.timer.Reset(time.Until(c.at))
}

// end cancels the context, and returns for how long its time was paused.
func (c *deadlineContext) end() (paused time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer.Stop()
	c.finish(context.Canceled)
	return c.paused
}

// pausedSoFar returns the sum of the finished pauses.
func (c *deadlineContext) pausedSoFar() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.paused
}

// context returns inner, and makes it if need be.
func (c *deadlineContext) context() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inner == nil {
		c.inner, c.cancel = context.WithCancelCause(c.parent)
		if c.err != nil {
			c.cancel(c.err)
		}
	}
	return c.inner
}

// Deadline implements context.Context.
func (c *deadlineContext) Deadline() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pauses > 0 && c.err == nil {
		return c.at.Add(c.pausedNow()), true
	}
	return c.at, true
}

// Done implements context.Context.
func (c *deadlineContext) Done() <-chan struct{} { return c.context().Done() }

// Err implements context.Context.
func (c *deadlineContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return c.err
	}
	return c.parent.Err()
}

// Value implements context.Context. It asks the parent, so that derived contexts take their error from Err, and
// not from inner.
func (c *deadlineContext) Value(key any) any { return c.parent.Value(key) }

// AfterFunc lets package context derive a context from this one without starting a goroutine.
func (c *deadlineContext) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.context(), f)
}

// extender returns Delivery.Extend for a run.
func (x *execution) extender(ctx *deadlineContext) func(time.Duration) {
	if x.run.Entry.Type != discord.EventInteractionCreate || x.policy().Timeout != 0 {
		return nil
	}
	return func(d time.Duration) {
		if at := time.Now().Add(d); ctx.extend(at) {
			x.extended.Store(&at)
		}
	}
}

// outOfTime reports whether the handler's invocations so far leave no time for another one after a conflict. There is
// one exception: if IsFinal has told the handler that its failure is final, the handler always gets another invocation.
// It may have acted on that answer, for instance by writing a refund, and the conflict has discarded that write.
func (x *execution) outOfTime() bool {
	if x.promisedEnd.Load() {
		return false
	}
	until := x.extended.Load()
	if x.timeSpent < x.timeout() {
		return false
	}
	return until == nil || time.Now().After(*until)
}
