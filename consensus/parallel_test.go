package consensus

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestLeaderSyncsBesideItsFollowers: the others store an entry while the leader's disk works, and nothing commits
// before that is done. With one voter the leader's disk alone decides.
func TestLeaderSyncsBesideItsFollowers(t *testing.T) {
	for _, voters := range []int{1, 3} {
		simtest.Sub(t, fmt.Sprint(voters, " voters"), func(t *testing.T) {
			c := newCluster(t, voters, nil)
			l := c.Leader()
			index := c.commit("a 1") + 1
			release := l.disk.hangs()
			proposal := l.Propose([]byte("a 2"))
			synctest.Wait()
			for _, n := range c.Others(l) {
				if n.LastIndex() < index {
					t.Errorf("%s waits for the leader's sync", n.id)
				}
			}
			select {
			case <-proposal.Done():
				t.Error("the proposal has ended before the leader's sync")
			case <-time.After(time.Second):
			}
			release()
			if _, _, err := proposal.Result(); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestParallelLogKeepsOrder: whatever depends on an append in the background waits for it, and gets its error.
func TestParallelLogKeepsOrder(t *testing.T) {
	t.Parallel()
	broken := errors.New("fsync: input/output error")
	configuration := &raft.Log{Index: 3, Term: 1, Type: raft.LogConfiguration}
	for name, next := range map[string]func(*parallelLog) error{
		"append":        func(l *parallelLog) error { return l.StoreLogs(entries(3, 3)) },
		"configuration": func(l *parallelLog) error { return l.StoreLog(configuration) },
		"read":          func(l *parallelLog) error { return l.GetLog(1, new(raft.Log)) },
		"delete":        func(l *parallelLog) error { return l.DeleteRange(2, 2) },
		"response":      func(l *parallelLog) error { return l.durable(1) },
		"last index": func(l *parallelLog) error {
			_, err := l.LastIndex()
			return err
		},
	} {
		l := &parallelLog{
			LogStore:      &faultyLog{Memory: store.NewMemory(), err: broken},
			needsFollower: func() bool { return true },
		}
		if err := l.StoreLogs(entries(1, 2)); err != nil {
			t.Fatalf("the append was waited for: %v", err)
		}
		if err := next(l); !errors.Is(err, broken) {
			t.Errorf("%s: %v", name, err)
		}
	}
	l := &parallelLog{
		LogStore:      &faultyLog{Memory: store.NewMemory(), err: broken},
		needsFollower: func() bool { return true },
	}
	if err := l.StoreLog(configuration); !errors.Is(err, broken) {
		t.Errorf("a configuration wasn't waited for: %v", err)
	}
}
