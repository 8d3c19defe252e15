package consensus

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/datakey"
)

// encrypted gives each node a directory, and a key of its own.
func encrypted(t *testing.T) func(*Options) {
	t.Helper()
	dir, keys := t.TempDir(), map[string]*datakey.Key{"n1": datakey.New(), "n2": datakey.New(), "n3": datakey.New()}
	return func(o *Options) {
		o.Memory, o.Dir, o.segment, o.Key, o.Encrypt = nil, dir, 64<<10, keys[o.ID], true
		o.StoreTimeout = 6 * patience
	}
}

// purge purges a node, and checks that it has one snapshot and no entry that was applied before.
func (c *cluster) purge(n *testNode) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 6*patience)
	defer cancel()
	applied := n.AppliedIndex()
	if err := n.Purge(ctx); err != nil {
		c.t.Fatal(err)
	}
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
	for _, n := range c.live() {
		c.eventually(fmt.Sprint(want, " at ", n.id), func() bool { return slices.Equal(n.toy.read().Applied, want) })
	}
}

// TestPurgeAndADeposedLeader: a node whose log goes on with entries that were never committed comes back. Either it has
// nothing below them, or the others have only a snapshot that ends among them.
func TestPurgeAndADeposedLeader(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"it", "the others"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, encrypted(t))
			c.commit("a 1")
			c.agree("a")
			old := c.Leader()
			term, leads := old.Established()
			c.Partition(old)
			c.Kill(old, false)
			c.close(old)
			if !leads || old.Term() != term {
				t.Skip("the leader has changed by itself, and the entries would be of its successor's term")
			}
			appendUncommitted(t, old, who == "it")
			c.commit("b 2")
			c.agree("a", "b")
			if who != "it" {
				for _, n := range c.live() {
					c.purge(n)
					c.restart(n) // or a request from before the purge would still be on its way
				}
			}
			c.restart(old)
			c.Heal(old)
			c.commit("c 3")
			c.agree("a", "b", "c")
		})
	}
}

// appendUncommitted gives a stopped node many entries of its last term, and with cut removes all that it had applied.
func appendUncommitted(t *testing.T, n *testNode, cut bool) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := n.opts.openStore(nil)
	must(err)
	var last raft.Log
	must(s.Log.GetLog(n.LastIndex(), &last))
	var never []*raft.Log
	for i := range uint64(500) {
		never = append(never, &raft.Log{Index: last.Index + 1 + i, Term: last.Term, Data: []byte("never 1")})
	}
	must(s.Log.StoreLogs(never))
	if cut {
		must(snapshotAt(n, s, n.AppliedIndex()))
		must(s.Log.DeleteRange(1, n.AppliedIndex()))
	}
	must(s.Close())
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
	t.Parallel()
	c := newCluster(t, 1, encrypted(t))
	c.commit("a 1")
	n := c.Leader()
	c.purge(n)
	c.purge(n)
	n = c.restart(n)
	c.purge(n)
	c.commit("b 2")
	c.agree("a", "b")
}

// TestPurgeWithoutRoom: it fails before it deletes anything.
func TestPurgeWithoutRoom(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, encrypted(t))
	c.commit("a 1")
	n := c.Leader()
	n.sizes.setLimit(1 << 61) // or a snapshot would cover those bytes
	n.sizes.notSnapshotted(1 << 60)
	if err := n.purgeTo(n.AppliedIndex()); err == nil || !strings.Contains(err.Error(), "free up disk space") {
		t.Errorf("the purge ended with %v", err)
	}
	if first, err := n.store.Log.FirstIndex(); err != nil || first != 1 {
		t.Errorf("the log begins at %d: %v", first, err)
	}
	c.commit("b 2")
}
