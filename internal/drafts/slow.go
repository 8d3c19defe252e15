package drafts

import (
	"context"
	"time"
)

const (
	// longestHold bounds how long the rerun of a slow handler may hold up the commits behind it.
	longestHold = time.Minute
	// leastWait keeps a turn that doesn't wait at all from being reported as delayed.
	leastWait = 20 * time.Millisecond
)

// urgency is set for a turn whose user hears nothing before its commit.
type urgency struct {
	due     time.Time
	delayed func(context.Context)
}

// Urge says that a user waits for the turn's commit. If it still waits for other turns after d, delayed is called on
// a goroutine of its own.
func (t *Turn) Urge(d time.Duration, delayed func(context.Context)) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.urgent = &urgency{due: t.d.now().Add(d), delayed: delayed}
}

// waiting starts the timer of an urgent turn that may have to wait, and returns the function that stops it.
func (t *Turn) waiting(ctx context.Context) (stop func()) {
	u := t.urgent
	if u == nil {
		return func() {}
	}
	timer := time.AfterFunc(max(leastWait, u.due.Sub(t.d.now())), func() { u.delayed(ctx) })
	return func() { timer.Stop() }
}

// hold returns how long a running turn may hold up the commits behind it. A rerun gets time enough to finish.
func (t *Turn) hold() time.Duration { return max(t.d.time, min(2*t.wasted, longestHold)) }
