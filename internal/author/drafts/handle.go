package drafts

import (
	"context"
	"errors"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// ErrStale is what a request to Discord fails with, unsent, if another handler
// has changed what this one read from the store. The handler runs again from its
// start once it has returned, whatever it returns.
var ErrStale = errors.New("botnode: stale read: a key changed after the handler read it; the handler will run again")

// Thresholds for a handler's cheap runs: those whose reads went stale before its first request to Discord.
const (
	enqueueEarlyAfter = 1  // then it is enqueued before it starts
	lockKeysAfter     = 2  // then it runs alone with the keys of its last run
	stopYieldingAfter = 10 // then it makes others rerun rather than itself
	allowStaleAfter   = 20 // then it sends its requests whatever it has read
)

// errReturned is returned by a handler's Txn once the handler has returned.
var errReturned = errors.New("botnode: a handler's KV store was used after the handler returned")

// Handle runs a handler at an entry, and returns what commits with its acknowledgement. f is one run, and is repeated
// if its reads go stale before its first request to Discord. An outcome that is late or has an error commits nothing.
// done is false if the handler failed or has to run again.
func (d *Drafts) Handle(
	ctx context.Context, e *fsm.Entry, handler string, f func(*Txn) shard.Outcome,
) (out shard.Outcome, done bool) {
	var keys []string
	r := d.prepareRun(e, handler)
	for n, again := 1, true; again; n++ {
		r.yields = n <= stopYieldingAfter
		r.allowStale = n > allowStaleAfter
		t := newTxn(d, r)
		if n > enqueueEarlyAfter {
			t.begin(keys)
		}
		out, done, again = t.handle(ctx, f)
		if again {
			t.reportRerun()
		}
		r.wasted = max(r.wasted, t.took)
		if n >= lockKeysAfter {
			keys = t.usedKeys()
		}
	}
	return out, done
}

// prepareRun returns the state with which a handler begins at an entry.
func (d *Drafts) prepareRun(e *fsm.Entry, handler string) runState {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropApplied() // or the handler of a retried dead letter might read what its earlier run wrote
	r := runState{entry: e, handler: handler}
	r.wasted = d.reruns.conflicts[r.id()].wasted
	return r
}

// handle runs a handler once. again means that the run was stale and can be repeated at once.
func (t *Txn) handle(ctx context.Context, f func(*Txn) shard.Outcome) (out shard.Outcome, done, again bool) {
	over := true
	defer func() {
		if over {
			t.abort() // also if the handler panics
		}
	}()
	out = f(t)
	if out.Late {
		return out, false, false
	}
	if !t.finish() && ctx.Err() == nil {
		over = false
		t.withdraw()
		return shard.Outcome{Settle: t.rerun, End: t.end}, false, !t.sent
	}
	if out.Err != nil {
		return out, false, false
	}
	over = false
	return t.outcome(), true, false
}

// BeforeRequest is called before each request to Discord. With the first request, the handler's writes become visible
// to the handlers after it.
func (t *Txn) BeforeRequest() error {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.running {
		if t.stale {
			return ErrStale
		}
		return nil // a request from a goroutine that the handler left behind
	}
	if t.allowed == 0 && !t.validate() {
		t.markStale()
		return ErrStale
	}
	t.sent = true
	t.unlockAll()
	return nil
}

// AllowRequests lets requests pass even if the run's reads go stale, until end is called. It is for a step, whose
// result outlasts the run, and would be lost with a request that fails.
func (t *Txn) AllowRequests() (end func()) {
	add := func(n int) {
		t.d.mu.Lock()
		defer t.d.mu.Unlock()
		t.allowed += n
	}
	add(1)
	return func() { add(-1) }
}

// Gate wraps next so that BeforeRequest is checked again right before a write to Discord, since the write may have
// waited for a rate limit.
func (t *Txn) Gate(next func() error) func() error {
	return func() error {
		if err := t.BeforeRequest(); err != nil || next == nil {
			return err
		}
		return next()
	}
}

// begin enqueues the transaction before the handler starts. The transaction holds the locks of the keys in alone until
// its first request.
func (t *Txn) begin(alone []string) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	for _, key := range alone { // sorted, so that no two transactions wait for each other
		t.lockKey(key)
	}
	t.d.enqueue(t)
}

// validate reports whether the run is still valid, and enqueues the transaction.
func (t *Txn) validate() bool {
	switch {
	case t.stale:
		return false
	case t.allowStale, t.empty():
		return true
	}
	for key := range t.queues {
		t.d.sync(key)
	}
	if t.queued || t.d.enqueue(t) {
		return true
	}
	// Stale updates can be recomputed at the end. But while nothing has been sent a rerun is cheaper, and tells the
	// user the values that will be committed.
	return t.sent && t.readsValid()
}

// finish ends the handler's run, and reports whether the run was valid.
func (t *Txn) finish() bool {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.markReturned()
	t.stale = t.stale || !t.allowStale && !t.validate() && !t.readsValid()
	if t.empty() && !t.stale { // no commit will follow to clean up
		t.d.drop(t)
		t.d.release(t)
	}
	return !t.stale
}

// markReturned records that the handler does nothing more in this run.
func (t *Txn) markReturned() {
	if t.running {
		t.running, t.took = false, t.d.now().Sub(t.begun)
	}
	t.unlockAll()
}

// withdraw withdraws the transaction's writes.
func (t *Txn) withdraw() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.markReturned()
	t.d.drop(t)
}

// abort ends a transaction that commits nothing.
func (t *Txn) abort() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.markReturned()
	t.d.drop(t)
	t.d.release(t)
}

// outcome returns the transaction's provisional outcome, whose Settle decides what commits.
func (t *Txn) outcome() shard.Outcome {
	if t.empty() {
		return shard.Outcome{}
	}
	return shard.Outcome{Settle: t.settle, End: t.end}
}

func (t *Txn) end(committed bool) {
	t.d.end(t, committed)
	if committed && t.OnCommit != nil {
		t.OnCommit()
	}
}
