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
var ErrStale = errors.New("botnode: what this handler read from the store has changed; it runs again")

// Thresholds for a handler's cheap runs: those whose reads went stale before its first request to Discord.
const (
	privateRuns = 1  // after which the handler takes its place before it begins
	sharedRuns  = 2  // after which it runs alone with the keys of its last run
	politeRuns  = 10 // after which it makes others rerun rather than itself
	freeRuns    = 20 // after which it sends its requests whatever it has read
)

// errReturned is returned by a handler's Turn once the handler has returned.
var errReturned = errors.New("botnode: the store of a handler that has returned")

// Handle runs a handler at an entry, and returns what commits with its acknowledgement. f is one run, and is repeated
// if its reads go stale before its first request to Discord. An outcome that is late or has an error commits nothing.
// done is false if the handler failed or has to run again.
func (d *Drafts) Handle(ctx context.Context, e *fsm.Entry, handler string, f func(*Turn) shard.Outcome) (out shard.Outcome, done bool) {
	var keys []string
	r := run{entry: e, handler: handler}
	r.wasted = d.wasted(r.id())
	for n, again := 1, true; again; n++ {
		r.yields, r.lenient = n <= politeRuns, n > freeRuns
		t := newTurn(d, r)
		if n > privateRuns {
			t.begin(keys)
		}
		out, done, again = t.handle(ctx, f)
		r.wasted = max(r.wasted, t.took)
		if n >= sharedRuns {
			keys = t.used()
		}
	}
	return out, done
}

// handle runs a handler once. again means that the run was stale and can be repeated at once.
func (t *Turn) handle(ctx context.Context, f func(*Turn) shard.Outcome) (out shard.Outcome, done, again bool) {
	over := true
	defer func() {
		if over {
			t.fail() // also if the handler panics
		}
	}()
	if out = f(t); out.Late {
		return out, false, false
	}
	if !t.finish() && ctx.Err() == nil {
		over = false
		t.leave()
		return shard.Outcome{Settle: t.rerun, End: t.end}, false, !t.sent
	}
	if out.Err != nil {
		return out, false, false
	}
	over = false
	return t.outcome(), true, false
}

// Request is called before each request to Discord. With the first request, the handler's writes become visible to
// the handlers after it.
func (t *Turn) Request() error {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.running {
		if t.stale {
			return ErrStale
		}
		return nil // a request from a goroutine that the handler left behind
	}
	if !t.stands() {
		t.spoil()
		return ErrStale
	}
	t.sent = true
	t.outOfAll()
	return nil
}

// Gate wraps next so that Request is checked again right before a write to Discord, since the write may have waited
// for a rate limit.
func (t *Turn) Gate(next func() error) func() error {
	return func() error {
		if err := t.Request(); err != nil || next == nil {
			return err
		}
		return next()
	}
}

// begin gives the turn its place before the handler starts. The turn holds the gates of the keys in alone until its
// first request.
func (t *Turn) begin(alone []string) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	for _, key := range alone { // sorted, so that no two turns wait for each other
		t.pass(key)
	}
	t.d.place(t)
}

// stands reports whether the run is still valid, and gives the turn a place.
func (t *Turn) stands() bool {
	switch {
	case t.stale:
		return false
	case t.lenient, t.idle():
		return true
	}
	for key := range t.lines {
		t.d.sync(key)
	}
	if t.placed || t.d.place(t) {
		return true
	}
	// Stale updates can be recomputed at the end. But while nothing has been sent a rerun is cheaper, and tells the
	// user the values that will be committed.
	return t.sent && t.holds()
}

// finish ends the handler's run, and reports whether the run was valid.
func (t *Turn) finish() bool {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.returned()
	t.stale = t.stale || !t.lenient && !t.stands() && !t.holds()
	if t.idle() && !t.stale { // no commit will follow to clean up
		t.d.drop(t)
		t.d.release(t)
	}
	return !t.stale
}

// returned records that the handler does nothing more in this run.
func (t *Turn) returned() {
	if t.running {
		t.running, t.took = false, t.d.now().Sub(t.begun)
	}
	t.outOfAll()
}

// leave withdraws the turn's writes.
func (t *Turn) leave() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.returned()
	t.d.drop(t)
}

// fail ends a turn that commits nothing.
func (t *Turn) fail() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.returned()
	t.d.drop(t)
	t.d.release(t)
}

// outcome returns the turn's provisional outcome, whose Settle decides what commits.
func (t *Turn) outcome() shard.Outcome {
	if t.idle() {
		return shard.Outcome{}
	}
	return shard.Outcome{Settle: t.settle, End: t.end}
}

func (t *Turn) end(committed bool) {
	t.d.end(t, committed)
	if committed && t.Committed != nil {
		t.Committed()
	}
}
