package consensus

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// encrypted gives each node a directory, and a key of its own.
func encrypted(t *testing.T) func(*Options) {
	t.Helper()
	dir, keys := simtest.Dir(t), map[string]*datakey.Key{"n1": datakey.New(), "n2": datakey.New(), "n3": datakey.New()}
	return func(o *Options) {
		o.Memory, o.Dir, o.SegmentBytes, o.Key, o.Encrypt = nil, dir, 64<<10, keys[o.ID], true
	}
}

// purge purges a node, and checks that it has one snapshot and no entry that was applied before.
func (c *cluster) purge(n *testNode) {
	c.t.Helper()
	ctx := c.Context()
	time.Sleep(time.Millisecond) // a snapshot's name has its index and the millisecond
	applied := n.AppliedIndex()
	must(c.t, n.Purge(ctx))
	first, err := n.store.Log.FirstIndex()
	list, bad := n.store.Snapshots.List()
	if err != nil || bad != nil || first != 0 && first <= applied || len(list) != 1 {
		c.t.Fatalf("%s had applied %d, and has %d snapshots and a log from %d: %v, %v",
			n.id, applied, len(list), first, err, bad)
	}
}

// agree waits until all live nodes have applied an entry, and no other than want.
func (c *cluster) agree(want ...string) {
	c.t.Helper()
	for _, n := range c.Live() {
		wait.Until(c.t, fmt.Sprint(want, " at ", n.id), func() bool { return slices.Equal(n.toy.read().Applied, want) })
	}
}

// TestPurgeAndADeposedLeader: a node whose log goes on with entries that were never committed comes back. Either it has
// nothing below them, or the others have only a snapshot that ends among them.
func TestPurgeAndADeposedLeader(t *testing.T) {
	for _, who := range []string{"it", "the others"} {
		simtest.Sub(t, who, func(t *testing.T) {
			c := newCluster(t, 3, encrypted(t))
			c.commit("a 1")
			c.agree("a")
			old := c.Leader()
			c.Close(old)
			appendUncommitted(t, old, who == "it")
			c.commit("b 2")
			c.agree("a", "b")
			if who != "it" {
				for _, n := range c.Live() {
					c.purge(n)
					c.Restart(n) // or a request from before the purge would still be on its way
				}
			}
			c.Restart(old)
			c.commit("c 3")
			c.agree("a", "b", "c")
		})
	}
}

// appendUncommitted gives a stopped node many entries of its last term, and with cut removes all that it had applied.
func appendUncommitted(t *testing.T, n *testNode, cut bool) {
	t.Helper()
	s, err := n.opts.openStore(nil)
	must(t, err)
	var last raft.Log
	must(t, s.Log.GetLog(n.LastIndex(), &last))
	var never []*raft.Log
	for i := range uint64(500) {
		never = append(never, &raft.Log{Index: last.Index + 1 + i, Term: last.Term, Data: []byte("never 1")})
	}
	must(t, s.Log.StoreLogs(never))
	if cut {
		must(t, snapshotAt(n, s, n.AppliedIndex()))
		must(t, s.Log.DeleteRange(1, n.AppliedIndex()))
	}
	must(t, s.Close())
}

// snapshotAt writes the state of a stopped node as a snapshot.
func snapshotAt(n *testNode, s *store.Store, index uint64) error {
	var e raft.Log
	if err := s.Log.GetLog(index, &e); err != nil {
		return err
	}
	_, trans := raft.NewInmemTransport("")
	members := n.raft.GetConfiguration().Configuration()
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, index, e.Term, members, 1, trans)
	if err != nil {
		return err
	}
	state, _ := n.toy.Capture()
	return fsmSnapshot{state}.Persist(sink)
}

// TestPurgeTwiceAndAfterARestart: a purge needs no new entry, and leaves a directory that opens.
func TestPurgeTwiceAndAfterARestart(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, encrypted(t))
		c.commit("a 1")
		n := c.Leader()
		c.purge(n)
		c.purge(n)
		n = c.Restart(n)
		c.purge(n)
		c.commit("b 2")
		c.agree("a", "b")
	})
}

// TestPurgeWithoutRoom: it fails before it deletes anything.
func TestPurgeWithoutRoom(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, encrypted(t))
		c.commit("a 1")
		n := c.Leader()
		n.snapshots.limit.Store(1 << 61) // or a snapshot would cover the bytes that are added here
		n.sizes.mu.Lock()
		n.sizes.offsets[n.sizes.count()] += 1 << 60
		n.sizes.mu.Unlock()
		if err := n.purgeTo(n.AppliedIndex() - 1); err == nil || !strings.Contains(err.Error(), "free up disk space") {
			t.Errorf("the purge ended with %v", err)
		}
		if first, err := n.store.Log.FirstIndex(); err != nil || first != 1 {
			t.Errorf("the log begins at %d: %v", first, err)
		}
		c.commit("b 2")
	})
}
