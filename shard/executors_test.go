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

// newCountedQueue returns a queue with the runs of two entries, which have two handlers each.
func newCountedQueue() (*countedQueue, []*execution) {
	q := new(countedQueue)
	q.wakeExecutor = func() { q.calls++ }
	q.wakeLoop = func() { q.wakes++ }
	runs := []*execution{{}, {}, {}, {}}
	runs[0].sibling, runs[2].sibling = runs[1], runs[3]
	q.add(runs)
	return q, runs
}

func TestOneExecutorTakesRunsThatReturnAtOnce(t *testing.T) {
	t.Parallel()
	q, runs := newCountedQueue()
	var ran []*execution
	for x := q.take(nil); x != nil; x = q.take(x) {
		if ran = append(ran, x); len(ran) < len(runs) && q.wakes > 0 {
			t.Errorf("the loop was woken after %d runs", len(ran))
		}
		q.reported()
	}
	if !slices.Equal(ran, runs) || q.calls != 2 {
		t.Errorf("%d runs ran, or not in their order; %d executors were called, want one and a spare", len(ran), q.calls)
	}
	if q.wakes != 2 {
		t.Errorf("the loop was woken %d times, want once before the last run and once after it", q.wakes)
	}
}

func TestNoRunWaitsForAHandlerThatBlocks(t *testing.T) {
	t.Parallel()
	q, runs := newCountedQueue()
	var ran []*execution
	for len(ran) < q.calls { // each executor that is called stays in its first run
		ran = append(ran, q.take(nil))
	}
	if want := []*execution{runs[0], runs[2], runs[1], runs[3]}; !slices.Equal(ran, want) {
		t.Errorf("%d of %d runs got an executor, or not the first of each entry first", len(ran), len(want))
	}
}
