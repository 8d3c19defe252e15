package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/rafttest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/transport"
)

// testNode is a node with its machine.
type testNode struct {
	*Raft
	id, addr string
	toy      *toyMachine
	opts     Options
	// disk is the log of a node in memory, nil with a directory.
	disk *faultyLog
}

func (n *testNode) State() string { return fmt.Sprint(n.toy.read()) }

// snapshotIndex returns where the newest snapshot ends, 0 without one.
func (n *testNode) snapshotIndex() uint64 {
	list, err := n.store.Snapshots.List()
	if err != nil || len(list) == 0 {
		return 0
	}
	return list[0].Index
}

// save takes a snapshot, if there is anything new, and writes the newest one.
func (n *testNode) save(ctx context.Context, to io.Writer) error {
	if err := n.Snapshot(ctx); err != nil && !errors.Is(err, ErrNothingToSnapshot) {
		return err
	}
	list, err := n.store.Snapshots.List()
	if err != nil {
		return err
	}
	_, body, err := n.store.Snapshots.Open(list[0].ID)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, body)
	return errors.Join(err, body.Close())
}

// cluster is a group of nodes with production's timeouts. A node that starts again keeps its log.
type cluster struct {
	*rafttest.Cluster[*testNode]
	t    testing.TB
	tune func(*Options)
}

// newCluster starts some voters, or none. tune may be nil.
func newCluster(t testing.TB, voters int, tune func(*Options)) *cluster {
	t.Helper()
	c := &cluster{t: t, tune: tune}
	c.Cluster = rafttest.New(t, c.open)
	if voters > 0 {
		c.Found(voters)
	}
	return c
}

func (c *cluster) open(id string, port *transport.Transport) *testNode {
	c.t.Helper()
	n := &testNode{id: id, addr: port.Addr(), toy: newToy()}
	n.opts = Options{
		ID: id, Addr: n.addr, Layer: port.RaftLayer(), Peer: rafttest.Peer, Resolve: c.resolve,
		Machine: n.toy, Timeouts: Fast(), Memory: store.NewMemory(),
		Caller: CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
			return port.Call(ctx, addr, rafttest.Election, req)
		}),
		Fatal: func(err error) { c.t.Errorf("%s: fatal: %v", id, err) },
	}
	if before := c.Node(id); before != nil {
		n.opts.Memory = before.opts.Memory
	}
	if c.tune != nil {
		c.tune(&n.opts)
	}
	if n.opts.Memory == nil {
		n.opts.Dir = filepath.Join(n.opts.Dir, id)
	} else if n.opts.wrapLog == nil {
		n.disk = &faultyLog{Memory: n.opts.Memory}
		n.opts.wrapLog = func(raft.LogStore) raft.LogStore { return n.disk }
	}
	var err error
	n.Raft, err = Open(n.opts)
	must(c.t, err)
	return n
}

func (c *cluster) resolve(id string) (string, bool) {
	if n := c.Node(id); n != nil {
		return n.addr, true
	}
	return "", false
}

// onDisk gives the nodes directories. Their log's files are small: production's are allocated with 64 MiB.
func onDisk(dir string, fatal chan<- error) func(*Options) {
	return func(o *Options) {
		o.Memory, o.Dir, o.SegmentBytes = nil, dir, 256<<10
		if fatal != nil {
			o.Fatal = func(err error) { fatal <- err }
		}
	}
}

// propose appends an entry on a leader, and waits for its result.
func (c *cluster) propose(n *testNode, entry string) uint64 {
	c.t.Helper()
	index, res, err := n.Propose([]byte(entry)).Wait(c.Context())
	if err != nil {
		c.t.Fatalf("propose %.40q: %v", entry, err)
	}
	if id, _, _ := strings.Cut(entry, " "); string(res.([]byte)) != "ok "+id {
		c.t.Fatalf("propose %.40q: result %q", entry, res)
	}
	return index
}

// commit has whoever leads propose an entry.
func (c *cluster) commit(entry string) uint64 {
	c.t.Helper()
	return c.propose(c.Leader(), entry)
}

// failOver kills the leader, and returns the winner of the first election. That must have waited for no timer.
func (c *cluster) failOver(old *testNode) *testNode {
	c.t.Helper()
	c.Kill(old, true)
	return c.electedAtOnce(old)
}

// electedAtOnce returns the leader of the term after old's, which must be established before any time passes.
func (c *cluster) electedAtOnce(old *testNode) *testNode {
	c.t.Helper()
	synctest.Wait()
	start := time.Now()
	l := c.Leader()
	if took := time.Since(start); took > 0 || l.Term() != old.Term()+1 {
		c.t.Errorf("%s leads in term %d, %v after %s in %d", l.id, l.Term(), took, old.id, old.Term())
	}
	return l
}

// must ends a test, of package testing or of rapid, at an error.
func must(t rapid.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// receive returns the next value of a channel, and ends the test if none comes.
func receive[T any](t testing.TB, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(wait.Patience):
		t.Fatal("nothing has come")
	}
	return v
}
