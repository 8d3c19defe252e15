package drafts

import (
	"context"
	"errors"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// ErrStale is returned for a request to Discord if another handler has changed what this handler read from the store.
// The request isn't sent. Once the handler has returned, it runs again from its start, whatever it returns.
var ErrStale = errors.New("botnode: stale read: a key changed after the handler read it; the handler will run again")

// A run whose reads go stale before its first request to Discord is cheap, and is repeated at once. The more often that
// happens to a handler, the more it is favored. Each constant is a number of such runs, and its comment says what holds
// for the runs after them.
const (
	enqueueEarlyAfter = 1  // the run is enqueued before it starts
	lockKeysAfter     = 2  // the run locks the keys that the last run used
	stopYieldingAfter = 10 // the run makes other handlers rerun, instead of rerunning itself
	allowStaleAfter   = 20 // the run sends its requests even if its reads are stale
)

// errReturned is returned by a handler's Txn once the handler has returned.
var errReturned = errors.New("botnode: a handler's KV store was used after the handler returned")

// Handle runs a handler for an entry, and returns the outcome that commits with its acknowledgement. f is one run, and
// is repeated if its reads go stale before its first request to Discord. An outcome that is late or has an error
// commits nothing. done is false if the handler failed or has to run again.
func (d *Drafts) Handle(
	ctx context.Context, e *fsm.Entry, handler string, f func(*Txn) shard.Outcome,
) (out shard.Outcome, done bool) {
	var keys []string
	r := d.prepareRun(e, handler)
	again := true
	for n := 1; again; n++ {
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
	// Otherwise the handler of a retried dead letter might read what its earlier run wrote.
	d.dropApplied()
	r := runState{entry: e, handler: handler}
	r.wasted = d.reruns.conflicts[r.id()].wasted
	return r
}

// handle runs a handler once. again means that the run was stale and can be repeated at once.
func (t *Txn) handle(ctx context.Context, f func(*Txn) shard.Outcome) (out shard.Outcome, done, again bool) {
	mustAbort := true
	defer func() {
		if mustAbort {
			t.abort() // also if the handler panics
		}
	}()
	out = f(t)
	if out.Late {
		return out, false, false
	}
	if !t.finish() && ctx.Err() == nil {
		mustAbort = false
		t.withdraw()
		return shard.Outcome{Settle: t.rerun, End: t.end}, false, !t.sent
	}
	if out.Err != nil {
		return out, false, false
	}
	mustAbort = false
	return t.outcome(), true, false
}

// BeforeRequest is called before each request to Discord, and returns ErrStale if the run's reads are stale. With the
// first request, the handler's writes become visible to the handlers after it.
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

// AllowRequests lets requests pass even if the run's reads go stale, until end is called. It is for a step: the step's
// result stays valid for later runs, and would be lost if one of its requests were refused.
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
	// Only the reads of updates may be stale, and those could be recomputed at the end. But as long as nothing has been
	// sent, a rerun is cheaper, and shows the user the values that will be committed.
	return t.sent && t.readsValid()
}

// finish ends the handler's run, and reports whether the run was valid.
func (t *Txn) finish() bool {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.markReturned()
	if !t.stale && !t.allowStale {
		valid := t.validate() || t.readsValid()
		t.stale = !valid
	}
	if t.empty() && !t.stale { // no commit will follow to clean up
		t.d.drop(t)
		t.d.release(t)
	}
	return !t.stale
}

// markReturned records that the handler does nothing more in this run.
func (t *Txn) markReturned() {
	if t.running {
		t.running = false
		t.took = t.d.now().Sub(t.begun)
	}
	t.unlockAll()
}

// withdraw takes the transaction out of the order, so that other handlers no longer see its writes.
func (t *Txn) withdraw() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.markReturned()
	t.d.drop(t)
	t.endTurn(false)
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
