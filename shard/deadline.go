package shard

import (
	"context"
	"sync"
	"time"
)

// lazyDeadline is like context.WithDeadline, but creates its timer on first use. Most handler runs never use their
// context.
type lazyDeadline struct {
	parent context.Context //nolint:containedctx // it is one
	at     time.Time

	mu     sync.Mutex      // guards what follows
	made   context.Context //nolint:containedctx // it is one
	cancel context.CancelFunc
	ended  bool
}

func (c *lazyDeadline) context() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.made == nil {
		parent := c.parent
		if c.ended { // it stays cancelled, even if the deadline has passed since
			parent, c.cancel = context.WithCancel(parent)
			c.cancel()
		}
		c.made, c.cancel = context.WithDeadline(parent, c.at)
	}
	return c.made
}

// end cancels the context.
func (c *lazyDeadline) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended = true; c.cancel != nil {
		c.cancel()
	}
}

// Deadline implements context.Context.
func (c *lazyDeadline) Deadline() (time.Time, bool) { return c.context().Deadline() }

// Done implements context.Context.
func (c *lazyDeadline) Done() <-chan struct{} { return c.context().Done() }

// Err implements context.Context.
func (c *lazyDeadline) Err() error { return c.context().Err() }

// Value implements context.Context.
func (c *lazyDeadline) Value(key any) any { return c.context().Value(key) }
