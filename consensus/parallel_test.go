package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
)

// hangs makes the writes wait until the returned function is called.
func (f *faultyLog) hangs() (release func()) {
	hang := make(chan struct{})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hang = hang
	return func() { close(hang) }
}

// TestLeaderSyncsBesideItsFollowers: the others store an entry while the leader's disk works, and nothing commits
// before that is done. With one voter the leader's disk alone decides.
func TestLeaderSyncsBesideItsFollowers(t *testing.T) {
	t.Parallel()
	for _, voters := range []int{1, 3} {
		faults := map[string]*faultyLog{}
		c := newCluster(t, voters, func(o *Options) {
			o.Timeouts, o.StoreTimeout = slow(), time.Hour
			o.wrapLog = func(inner raft.LogStore) raft.LogStore {
				faults[o.ID] = &faultyLog{Memory: inner.(*store.Memory)}
				return faults[o.ID]
			}
		})
		c.commit("a 1")
		l := c.Leader()
		index, disk := l.LastIndex()+1, faults[l.id]
		release, writes := disk.hangs(), disk.calls.Load()
		proposal := l.Propose([]byte("a 2"))
		c.eventually("the leader writes", func() bool { return disk.calls.Load() > writes })
		for _, n := range c.live() {
			if n != l {
				c.eventually("a follower has the entry", func() bool { return n.LastIndex() >= index })
			}
		}
		select {
		case <-proposal.Done():
			t.Errorf("%d voters: the proposal has ended before the leader's sync", voters)
		case <-time.After(100 * time.Millisecond):
		}
		release()
		if _, _, err := proposal.Result(); err != nil {
			t.Errorf("%d voters: %v", voters, err)
		}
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
