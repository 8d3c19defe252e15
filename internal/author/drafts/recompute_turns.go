package drafts

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A commit of another node makes all of this node's updates of a key stale. If they were all recomputed at once, that
// node's next commit would make them stale again, and the work for each commit would grow with the backlog. So stale
// transactions take turns. One begins, and each that commits lets two more begin. Thus only as many recomputations can
// be wasted as there have been commits. Where commits form chains, a transaction passes its turn to the next one as
// soon as it is queued again, unless its chain is known to be refused.

// longestTurnPause is how long transactions wait for their turn while no turn ends. The holders may be waiting for a
// slow handler, or their update's function may hang.
const longestTurnPause = time.Second

// recomputeTurns are the transactions whose update of one key has become stale. The drafts' mutex guards it.
type recomputeTurns struct {
	key       string
	holders   int    // transactions that have a turn: they are recomputing, or waiting for their commit
	waiting   []*Txn // the oldest first
	changedAt time.Time
}

// turn is a transaction's place among the recomputeTurns of a key.
type turn struct {
	turns   *recomputeTurns // nil unless the transaction has a turn, or waits for one
	granted chan struct{}   // closed when it gets the turn
}

// awaitTurn waits until a stale transaction may recompute its updates. A turn that it has had ends.
func (t *Txn) awaitTurn(ctx context.Context) error {
	d := t.d
	d.mu.Lock()
	defer d.mu.Unlock()
	t.endTurn(false)
	key, isStale := t.staleUpdate()
	// A stale transaction is in no queue. If it waited, others could change what its handler has read and acted on.
	hasRead := len(t.reads) > 0 || len(t.ranges) > 0
	if !isStale || hasRead {
		return nil
	}
	turns := d.turns[key]
	if turns == nil {
		turns = &recomputeTurns{key: key, changedAt: d.now()}
		d.turns[key] = turns
	}
	t.turn = turn{turns: turns, granted: make(chan struct{})}
	turns.waiting = append(turns.waiting, t)
	for slices.Contains(turns.waiting, t) {
		left := longestTurnPause - d.now().Sub(turns.changedAt)
		if turns.holders == 0 || left <= 0 || ctx.Err() != nil {
			turns.grant(slices.Index(turns.waiting, t))
			return context.Cause(ctx)
		}
		t.unlocked(func() {
			timer := time.NewTimer(left)
			defer timer.Stop()
			select {
			case <-t.turn.granted:
			case <-timer.C:
			case <-ctx.Done():
			}
		})
	}
	return nil
}

// staleUpdate returns a key whose value is no longer the one from which the transaction has computed its update.
func (t *Txn) staleUpdate() (key string, found bool) {
	for _, key := range slices.Sorted(maps.Keys(t.updateReads)) {
		if !t.d.same(t.updateReads[key], t.d.tail(key)) {
			return key, true
		}
	}
	return "", false
}

// grant gives the i-th waiting transaction its turn.
func (r *recomputeTurns) grant(i int) {
	close(r.waiting[i].turn.granted)
	r.waiting = slices.Delete(r.waiting, i, i+1)
	r.holders++
}

// endTurn ends the transaction's turn, if it has one.
func (t *Txn) endTurn(committed bool) {
	turns := t.turn.turns
	if turns == nil {
		return
	}
	t.turn = turn{}
	turns.holders--
	turns.changedAt = t.d.now()
	next := 0
	if committed {
		next = 2
	} else if turns.holders == 0 {
		next = 1
	}
	for range min(next, len(turns.waiting)) {
		turns.grant(0)
	}
	if turns.holders == 0 {
		delete(t.d.turns, turns.key)
	}
}
