package consensus

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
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
