package drafts

import (
	"context"
	"time"
)

const (
	// maxBlockLimit bounds how long the rerun of a slow handler may hold up the commits behind it.
	maxBlockLimit = time.Minute
	// minDelay keeps a transaction that doesn't wait at all from being reported as delayed.
	minDelay = 20 * time.Millisecond
)

// delayHook is what OnDelay has registered.
type delayHook struct {
	due     time.Time
	delayed func(context.Context)
}

// OnDelay calls delayed on a new goroutine if the commit still waits for other transactions after d. It is for handlers
// whose user sees no answer before the commit.
func (t *Txn) OnDelay(d time.Duration, delayed func(context.Context)) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.onDelay = &delayHook{due: t.d.now().Add(d), delayed: delayed}
}

// startDelayTimer starts the timer of OnDelay, if any, and returns the function that stops it.
func (t *Txn) startDelayTimer(ctx context.Context) (stop func()) {
	u := t.onDelay
	if u == nil {
		return func() {}
	}
	timer := time.AfterFunc(max(minDelay, u.due.Sub(t.d.now())), func() { u.delayed(ctx) })
	return func() { timer.Stop() }
}

// blockLimit returns how long a running transaction may hold up the commits behind it. A handler whose earlier run was
// discarded gets twice as long as that run took, up to maxBlockLimit, so that it can finish this time.
func (t *Txn) blockLimit() time.Duration { return max(t.d.blockLimit, min(2*t.wasted, maxBlockLimit)) }
