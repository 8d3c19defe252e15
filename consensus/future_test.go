package consensus

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestFutureEndsWhenRaftNeverAnswers puts an entry into the queue of a raft that has stopped.
func TestFutureEndsWhenRaftNeverAnswers(t *testing.T) {
	t.Parallel()
	c, store := raft.DefaultConfig(), raft.NewInmemStore()
	c.LocalID, c.BatchApplyCh, c.LogLevel = "a", true, "off"
	_, network := raft.NewInmemTransport("")
	r, err := raft.NewRaft(c, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), network)
	if err == nil {
		err = r.Shutdown().Error()
	}
	must(t, err)
	stop := make(chan struct{})
	close(stop)
	for range 40 { // raft picks at random between its queue and an error
		f := r.ApplyLog(raft.Log{}, 0)
		endWith(f, stop)
		if err := classify(f.Error()); !errors.Is(err, ErrUnknownOutcome) {
			t.Fatalf("the future ends with %v", err)
		}
	}
}

// More entries are proposed than raft's queues hold, so that one caller waits with the lock and another waits for it.
// With a sync.Mutex the virtual clock would stand still, and the test would hang.
func TestProposalsWaitWhileTheQueueIsFull(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		leader := c.Leader()
		time.AfterFunc(100*time.Millisecond, leader.disk.hangs())
		const each = 2 * inRaftMax
		var callers sync.WaitGroup
		for caller := range 2 {
			callers.Go(func() {
				futures := make([]*Future, each)
				for i := range futures {
					futures[i] = leader.Propose(fmt.Appendf(nil, "%d-%d", caller, i))
				}
				var last uint64
				for i, f := range futures {
					index, _, err := f.Result()
					if err != nil || index <= last {
						t.Errorf("entry %d of caller %d has index %d after %d: %v", i, caller, index, last, err)
						return
					}
					last = index
				}
			})
		}
		callers.Wait()
	})
}
