package drafts

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// reruns tracks the handlers that must run again although they have already sent requests. A handler's first rerun is
// concurrent with others. If it conflicts again, it is probably one of several handlers that use the same keys across
// several requests, and keep invalidating each other. Such handlers then run one at a time. The drafts' mutex guards
// it.
type reruns struct {
	conflicts map[fsm.RunID]conflictRecord
	owners    map[string]fsm.RunID // the transaction that holds each key, among those that run one at a time
	freed     chan struct{}        // closed and replaced when keys are free again
}

type conflictRecord struct {
	runs  int       // number of discarded runs
	until time.Time // when the record expires; by then the handler may run elsewhere, or hang

	wasted time.Duration // how long the longest discarded run took
}

func newReruns() reruns {
	return reruns{
		conflicts: make(map[fsm.RunID]conflictRecord), owners: make(map[string]fsm.RunID), freed: make(chan struct{}),
	}
}

// id identifies the handler and the event, across all runs.
func (r *runState) id() fsm.RunID {
	return fsm.RunID{Shard: r.entry.Shard, Pos: r.entry.Pos, Handler: r.handler}
}

// awaitRerun records a discarded run, and waits until the transaction's handler may run again.
func (d *Drafts) awaitRerun(ctx context.Context, t *Txn) error {
	d.mu.Lock()
	runs := d.reruns.conflicts[t.id()].runs + 1
	d.reruns.conflicts[t.id()] = conflictRecord{
		runs: runs, until: d.now().Add(d.blockLimit), wasted: max(t.wasted, t.took),
	}
	d.mu.Unlock()
	var long longWait
	defer long.end()
	for {
		d.mu.Lock()
		wait := d.reserveKeys(t)
		freed := d.reruns.freed
		d.mu.Unlock()
		if wait <= 0 {
			return nil
		}
		long.begin(t, t.awaitedRerun)
		timer := time.NewTimer(wait)
		select {
		case <-long.overdue:
			timer.Stop()
			return nil
		case <-freed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return context.Cause(ctx)
		}
		timer.Stop()
	}
}

// reportRerun calls OnRerun for a transaction that has been withdrawn.
func (t *Txn) reportRerun() {
	if t.OnRerun != nil {
		t.OnRerun(t.changedKey(), t.took)
	}
}

// changedKey returns a key whose value differs from what the transaction has read. There may be no such key, if a range
// has changed or a key has changed back. Then it returns the first range or key that was read.
func (t *Txn) changedKey() (first string) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if len(t.ranges) > 0 {
		first = t.ranges[0].Prefix + "*"
	}
	for _, key := range t.keys() {
		was, read := t.readOf(key)
		if read && !t.d.same(was, t.d.tail(key)) {
			return key
		}
		if read && first == "" {
			first = key
		}
	}
	return first
}

// reserveKeys reserves a transaction's keys for its next run, if the handler has to run alone. It takes all keys or
// none. If another transaction holds one of them, reserveKeys returns the longest time to wait.
func (d *Drafts) reserveKeys(t *Txn) (wait time.Duration) {
	q := &d.reruns
	now := d.now()
	id := t.id()
	mine := q.conflicts[id]
	if mine.runs < 2 {
		return 0
	}
	keys := t.keys()
	for _, key := range keys {
		if other, held := q.owners[key]; held && other != id {
			wait = max(wait, q.conflicts[other].until.Sub(now))
		}
	}
	if wait > 0 {
		return wait
	}
	mine.until = now.Add(d.blockLimit)
	q.conflicts[id] = mine
	for _, key := range keys {
		q.owners[key] = id
	}
	return 0
}

// release forgets a finished transaction's conflicts, and frees its keys.
func (d *Drafts) release(t *Txn) {
	q := &d.reruns
	now := d.now()
	if len(q.conflicts) == 0 {
		return
	}
	delete(q.conflicts, t.id())
	for id, l := range q.conflicts {
		if now.After(l.until) {
			delete(q.conflicts, id)
		}
	}
	q.freeKeys(t.id())
}

// freeKeys frees the keys that a handler has reserved, and those of handlers whose conflicts are forgotten.
func (q *reruns) freeKeys(finished fsm.RunID) {
	freed := false
	for key, id := range q.owners {
		if _, tracked := q.conflicts[id]; !tracked || id == finished {
			delete(q.owners, key)
			freed = true
		}
	}
	if freed {
		close(q.freed)
		q.freed = make(chan struct{})
	}
}
