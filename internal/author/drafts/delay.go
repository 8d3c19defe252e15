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
	// minCommitDelay does the same for a commit that takes its usual time, also on nodes that are far apart.
	minCommitDelay = 250 * time.Millisecond
)

// delayHook is what OnDelay has registered.
type delayHook struct {
	due     time.Time
	delayed func(context.Context)
	unwatch func() // stops the timer of watchCommit, or is nil
}

// OnDelay calls delayed on a new goroutine if the commit still waits for other transactions, or for the log, after d.
// It is for handlers whose user sees no answer before the commit.
func (t *Txn) OnDelay(d time.Duration, delayed func(context.Context)) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.onDelay = &delayHook{due: t.d.now().Add(d), delayed: delayed}
}

// startDelayTimer starts the timer of OnDelay, if any, and returns the function that stops it.
func (t *Txn) startDelayTimer(ctx context.Context, least time.Duration) (stop func()) {
	u := t.onDelay
	if u == nil {
		return func() {}
	}
	timer := time.AfterFunc(max(least, u.due.Sub(t.d.now())), func() { u.delayed(ctx) })
	return func() { timer.Stop() }
}

// watchCommit runs the timer of OnDelay while a proposal is on its way, which may take seconds with slow disks.
func (t *Txn) watchCommit(ctx context.Context) {
	if t.onDelay != nil {
		t.onDelay.unwatch = t.startDelayTimer(ctx, minCommitDelay)
	}
}

// unwatchCommit stops the timer of watchCommit, if there is one.
func (t *Txn) unwatchCommit() {
	if t.onDelay != nil && t.onDelay.unwatch != nil {
		t.onDelay.unwatch()
	}
}

// blockLimit returns how long a running transaction may hold up the commits behind it. A handler whose earlier run was
// discarded gets twice as long as that run took, up to maxBlockLimit, so that it can finish this time.
func (t *Txn) blockLimit() time.Duration { return max(t.d.blockLimit, min(2*t.wasted, maxBlockLimit)) }
