package shard

import (
	"slices"
	"testing"
)

// countedQueue is a run queue that only counts whom it wakes.
type countedQueue struct {
	runQueue
	calls, wakes int
}

// newCountedQueue returns a queue with the turns of two entries, which have two handlers each.
func newCountedQueue() (*countedQueue, []*execution) {
	q := new(countedQueue)
	q.callWorker = func() { q.calls++ }
	q.wakeLoop = func() { q.wakes++ }
	turns := []*execution{{}, {}, {}, {}}
	turns[0].sibling, turns[2].sibling = turns[1], turns[3]
	q.add(turns)
	return q, turns
}

func TestOneWorkerRunsTurnsThatReturnAtOnce(t *testing.T) {
	t.Parallel()
	q, turns := newCountedQueue()
	var ran []*execution
	for x := q.take(nil); x != nil; x = q.take(x) {
		if ran = append(ran, x); len(ran) < len(turns) && q.wakes > 0 {
			t.Errorf("the loop was woken after %d turns", len(ran))
		}
		q.reported()
	}
	if !slices.Equal(ran, turns) || q.calls != 2 {
		t.Errorf("%d turns ran, or not in their order; %d workers were called, want one and a spare", len(ran), q.calls)
	}
	if q.wakes != 2 {
		t.Errorf("the loop was woken %d times, want once before the last turn and once after it", q.wakes)
	}
}

func TestNoTurnWaitsForAHandlerThatBlocks(t *testing.T) {
	t.Parallel()
	q, turns := newCountedQueue()
	var ran []*execution
	for len(ran) < q.calls { // each worker that is called stays in its first turn
		ran = append(ran, q.take(nil))
	}
	if want := []*execution{turns[0], turns[2], turns[1], turns[3]}; !slices.Equal(ran, want) {
		t.Errorf("%d of %d turns got a worker, or not the first of each entry first", len(ran), len(want))
	}
}
