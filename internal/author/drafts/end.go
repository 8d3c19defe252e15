package drafts

import (
	"context"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// end removes a transaction whose outcome is known. A committed transaction stays until this node has applied it,
// since the state doesn't show its writes before that.
func (d *Drafts) end(t *Txn, committed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t.endTurn(committed)
	if committed {
		d.release(t)
	}
	if committed && t.queued {
		t.committed = true
		close(t.left) // waiters now wait for the state to change instead
		t.left = make(chan struct{})
		d.ended = append(d.ended, t)
		d.dropApplied()
		return
	}
	d.drop(t)
}

// dropApplied removes the transactions that this node has applied.
func (d *Drafts) dropApplied() {
	if len(d.ended) == 0 {
		return
	}
	var applied []*Txn
	d.state(func(b *fsm.Bot) {
		d.ended = slices.DeleteFunc(d.ended, func(t *Txn) bool {
			done := !t.queued || t.applied(b)
			if done {
				applied = append(applied, t)
			}
			return done
		})
	})
	for _, t := range applied {
		d.drop(t)
	}
}

// maxBlockLimit bounds how long the rerun of a slow handler may hold up the commits behind it.
const maxBlockLimit = time.Minute

// blockLimit returns how long a running transaction may hold up the commits behind it. A handler whose earlier run was
// discarded gets twice as long as that run took, up to maxBlockLimit, so that it can finish this time.
func (t *Txn) blockLimit() time.Duration { return max(t.d.blockLimit, min(2*t.wasted, maxBlockLimit)) }

// predecessor is a transaction that has to commit before another one.
type predecessor struct {
	txn *Txn
	key string // the key on which the two conflict
	// left is txn.left as it was when txn was found. It is copied because txn may be enqueued again before the wait
	// begins, behind the waiter. With the new channel, the two would wait for each other.
	left <-chan struct{}

	chains        bool // the waiter may be proposed as soon as txn is
	proposalsSeen int  // txn's proposals before the waiter's last one
}

// isInPlace reports whether a predecessor still has the position in which it was found. p may be nil.
func (p *predecessor) isInPlace() bool { return p != nil && p.txn.queued && p.txn.left == p.left }

// await waits until first commits or leaves the order, or is proposed if the two form a chain. If first has committed
// already, it also returns at the next change of the state. It drops first from the order if first's handler has
// blocked others for too long, or if the wait is overdue.
func (d *Drafts) await(ctx context.Context, first *predecessor, changed, overdue <-chan struct{}) error {
	t := first.txn
	d.mu.Lock()
	if !t.committed {
		changed = nil // changes of the state don't concern an uncommitted transaction
	}
	var limit <-chan time.Time
	if t.running {
		timer := time.NewTimer(t.since.Add(t.blockLimit()).Sub(d.now()))
		defer timer.Stop()
		limit = timer.C
	}
	proposed := first.proposed()
	d.mu.Unlock()
	select {
	case <-first.left:
	case <-proposed:
	case <-changed:
	case <-limit:
		d.mu.Lock()
		defer d.mu.Unlock()
		if t.running && first.isInPlace() {
			d.dropSlow(first)
		}
	case <-overdue:
		d.mu.Lock()
		defer d.mu.Unlock()
		if first.isInPlace() {
			d.drop(t)
		}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// dropSlow drops a predecessor whose handler has blocked others for too long, and all such handlers before it in the
// key's queue. If they were dropped one by one, all waiters would wake and search the queue for each of them.
func (d *Drafts) dropSlow(last *predecessor) {
	q := d.queues[last.key]
	slow := []*Txn{last.txn}
	now := d.now()
	for _, earlier := range q.items[:q.index(last.txn)] {
		if t := earlier.txn; t.running && now.Sub(t.since) >= t.blockLimit() {
			slow = append(slow, t)
		}
	}
	for _, t := range slow {
		d.drop(t)
	}
}
