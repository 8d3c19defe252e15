package rest

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Waits is told when the requests of an [Attempt] wait for limits.
type Waits interface {
	// BeginRequest is called before a request, and end after all its waits and retries.
	BeginRequest() (end func())
	// BeginWait is called before a request waits, and end after that. The time in between must not count against the
	// attempt's deadline.
	//
	// urgent says that a person waits for the attempt. If a person begins to wait before end is called, the
	// implementation has to call hurry.
	BeginWait(hurry func()) (urgent bool, end func())
}

// requestPermit asks the limiter for a permit. The request of an attempt that no person waits for is a background
// request. If a person begins to wait, it leaves the queue, and asks again as an ordinary request.
func (c *call) requestPermit(ctx context.Context) (permit Permit, err error) {
	if c.attempt == nil || c.attempt.waits == nil || ctx.Err() != nil {
		return c.acquireUnbanned(ctx, c.limit)
	}
	begun := time.Now()
	unhurried, hurry := context.WithCancel(ctx)
	defer hurry()
	urgent, end := c.attempt.waits.BeginWait(hurry)
	defer end()
	r := c.limit
	r.Patient = true
	r.Background = !urgent
	if r.Background {
		permit, err = c.acquireUnbanned(unhurried, r)
		urgent = errors.Is(err, context.Canceled) && ctx.Err() == nil
	}
	if urgent {
		r.Background = false
		permit, err = c.acquireUnbanned(ctx, r)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		// The handler has set a deadline of its own. It has passed because of the rate limit, so the error says that.
		limited := &RateLimitError{RetryAfter: max(time.Since(begun), time.Second), Route: r.Template, Scope: ScopeUser}
		return nil, fmt.Errorf("%w: %w", limited, err)
	}
	return permit, err
}
