package drafts

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// maxRecomputes bounds how often a transaction's updates are recomputed before its handler runs again.
const maxRecomputes = 100

// settle waits until t can follow the transactions that must commit before it, and returns the outcome that t commits.
// It returns false if the handler has to run again.
func (t *Txn) settle(ctx context.Context) (shard.Outcome, bool) {
	var wait longWait
	defer wait.end()
	for tries := 0; ; {
		keyToClaim, err := t.awaitClaims(ctx)
		if err != nil {
			t.withdraw()
			return shard.Outcome{Err: err}, true
		}
		if keyToClaim != "" {
			return t.claimOutcome(keyToClaim), true
		}
		changed := t.d.changed()
		out, first, ok := t.prepareCommit() // first is a transaction that t has to wait for
		if ok {
			return out, true
		}
		if first != nil {
			wait.begin(t, t.awaitedCommit)
			err = t.d.await(ctx, first, changed, wait.overdue)
		} else {
			err = t.awaitTurn(ctx)
		}
		switch {
		case err != nil:
			t.withdraw()
			return shard.Outcome{Err: err}, true
		case first != nil: // it may be able to commit now
		case tries == maxRecomputes || !t.recompute():
			wait.end()
			return t.rerun(ctx)
		default:
			tries++
		}
	}
}

// rerun is the Settle function of a transaction whose handler has to run again.
func (t *Txn) rerun(ctx context.Context) (shard.Outcome, bool) {
	t.withdraw()
	t.reportRerun()
	if err := t.d.awaitRerun(ctx, t); err != nil {
		return shard.Outcome{Err: err}, true
	}
	return shard.Outcome{}, false
}

// prepareCommit returns the outcome to commit, or a transaction that has to commit first. It returns neither if the
// transaction's reads are stale.
func (t *Txn) prepareCommit() (out shard.Outcome, first *predecessor, ok bool) {
	d := t.d
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forgetRestored()
	d.dropApplied()
	for key := range t.queues {
		d.sync(key)
	}
	if !t.queued && !d.enqueue(t) {
		return out, nil, false
	}
	t.awaits = d.blocker(t)
	isBehindRefusal := t.awaits != nil && t.awaits.txn.isBroken
	if t.mayChain() && !isBehindRefusal {
		t.letOthersRecompute() // they can follow t in its chain
	}
	if t.awaits != nil {
		t.awaits.txn.markAwaited()
		return out, t.awaits, false
	}
	out = shard.Outcome{Again: t.afterConflict, End: t.end, Proposed: t.markProposed}
	out.Link.After = t.unfinishedPredecessors()
	d.state(func(b *fsm.Bot) {
		out.Ranges = t.rangeChecksums(b)
		ok = d.unchanged(b, t, func(string) bool { return false })
		for _, key := range t.keys() {
			was, depends := t.readOf(key)
			if !depends {
				continue
			}
			if it, isDraft := t.expectedItem(key); isDraft {
				ok = ok && d.same(was, it) // an update may be queued with a stale read: see maxUpdateTries
				sum := fsm.ContentSum(it.exists, it.value, it.expires)
				out.Link.Reads = append(out.Link.Reads, fsm.KVContent{Key: key, Sum: sum})
				continue
			}
			it, version := itemOf(b, key)
			ok = ok && d.same(was, it)
			out.Reads = append(out.Reads, fsm.KVRead{Key: key, Version: version})
		}
	})
	if !ok {
		d.drop(t)
		return shard.Outcome{}, nil, false
	}
	for _, prefix := range t.deletedPrefixes {
		out.Writes = append(out.Writes, fsm.KVChange{Key: prefix, DeletePrefix: true})
	}
	for _, key := range t.order {
		out.Writes = append(out.Writes, t.writes[key])
	}
	t.markCommitting()
	return out, nil, true
}

// afterConflict rebuilds the outcome after the state has refused the commit. A link that has only come too early is
// still queued.
func (t *Txn) afterConflict() (shard.Outcome, bool) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if t.queued {
		t.markBroken()
	} else if !t.readsValid() {
		return shard.Outcome{Settle: t.rerun, End: t.end}, true
	}
	return t.outcome(), true
}

// recompute recomputes the writes from the current values, by rerunning the functions of the handler's updates. It
// returns false if the handler's own reads are stale, so that the handler has to run again.
func (t *Txn) recompute() (ok bool) {
	defer func() {
		if recover() != nil {
			ok = false // the handler's rerun will panic again, where the dispatcher reports it
		}
	}()
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.d.drop(t)
	restored := t.generation != t.d.current
	mixesUpdatesAndRanges := len(t.updateReads) > 0 && len(t.ranges) > 0
	if restored || !t.readsValid() || mixesUpdatesAndRanges {
		return false
	}
	if len(t.updateReads) == 0 {
		return true // no updates to recompute, and the reads are valid again
	}
	t.writeSet = writeSet{}
	for _, op := range t.log {
		if err := t.apply(op); err != nil {
			return false
		}
	}
	return true
}
