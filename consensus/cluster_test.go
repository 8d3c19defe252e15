package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/cutnet"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// patience bounds every wait of a test. It is only used up by a failure.
const patience = 10 * time.Second

// testNode is a node with its machine.
type testNode struct {
	*Raft
	id, addr string
	toy      *toyMachine
	dead     bool // guarded by the cluster's mu
	opts     Options
}

// cluster is a group of nodes in one process, over loopback TCP.
type cluster struct {
	t    testing.TB
	net  *cutnet.Net
	tune func(*Options)

	mu    sync.Mutex
	nodes map[string]*testNode
}

func quick() Timeouts {
	return Timeouts{
		Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond,
		Lease: 250 * time.Millisecond, Commit: 10 * time.Millisecond,
	}
}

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

// slow are timeouts for tests whose elections must wait for none: the busiest machine has elected in half of one.
func slow() Timeouts {
	t := Safe()
	t.Heartbeat, t.Election = 4*time.Second, 4*time.Second
	return t
}

// newCluster starts n voters. tune may be nil.
func newCluster(t testing.TB, n int, tune func(*Options)) *cluster {
	t.Helper()
	c := emptyCluster(t, tune)
	first := c.start("n1")
	if err := first.Bootstrap(); err != nil {
		t.Fatal(err)
	}
	c.Leader()
	for i := 2; i <= n; i++ {
		node := c.start(fmt.Sprintf("n%d", i))
		c.add(node)
	}
	return c
}

func emptyCluster(t testing.TB, tune func(*Options)) *cluster {
	t.Helper()
	return &cluster{t: t, tune: tune, net: cutnet.New(), nodes: map[string]*testNode{}}
}

// start opens a node; a node of the same id that ran before keeps its directory and gets a new address.
func (c *cluster) start(id string) *testNode {
	return c.open(id, testproc.FreeAddr(c.t), store.NewMemory())
}

// restart opens a node that was killed again, at its address.
func (c *cluster) restart(n *testNode) *testNode {
	c.t.Helper()
	c.close(n)
	return c.open(n.id, n.addr, n.opts.Memory)
}

func (c *cluster) open(id, addr string, m *store.Memory) *testNode {
	c.t.Helper()
	ln, err := c.net.Listen(id, addr)
	if err != nil {
		c.t.Fatal(err)
	}
	n := &testNode{id: id, addr: ln.Addr().String(), toy: newToy()}
	n.opts = Options{
		ID: id, Addr: n.addr, Layer: ln, Machine: n.toy, Timeouts: quick(), Memory: m,
		Caller: CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
			return c.call(id, addr, func(to *testNode) ([]byte, error) { return to.HandleElection(id, req) })
		}),
		Resolve: c.resolve, Peer: cutnet.Dialler,
		Logger: zaptest.NewLogger(c.t, zaptest.Level(zap.FatalLevel)),
		Fatal:  func(err error) { c.t.Errorf("%s: fatal: %v", id, err) },
	}
	if c.tune != nil {
		c.tune(&n.opts)
	}
	if n.opts.Memory == nil {
		n.opts.Dir = filepath.Join(n.opts.Dir, id)
	}
	if n.Raft, err = Open(n.opts); err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	c.nodes[id] = n
	c.mu.Unlock()
	c.t.Cleanup(func() { c.close(n) })
	return n
}

func (c *cluster) close(n *testNode) {
	if err := n.Close(); err != nil {
		c.t.Errorf("close %s: %v", n.id, err)
	}
}

// node returns a node by its id, nil if there is none.
func (c *cluster) node(id string) *testNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

func (c *cluster) resolve(id string) (string, bool) {
	if n := c.node(id); n != nil {
		return n.addr, true
	}
	return "", false
}

// call runs f on the node at addr, if it can be reached.
func (c *cluster) call(from, addr string, f func(*testNode) ([]byte, error)) ([]byte, error) {
	to := c.node(c.net.Owner(addr))
	if to == nil || c.isDead(to) || !c.net.Connected(from, to.id) {
		return nil, errors.New("unreachable")
	}
	return f(to)
}

func (c *cluster) isDead(n *testNode) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return n.dead
}

// add makes a node a non-voter, waits until it has caught up, and makes it a voter.
func (c *cluster) add(n *testNode) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	c.leaderDoes("add non-voter "+n.id, func(l *testNode) error { return l.AddNonvoter(ctx, n.id, n.addr) })
	if err := n.WaitApplied(ctx, c.Leader().CommitIndex()); err != nil {
		c.t.Fatal(err)
	}
	c.leaderDoes("add voter "+n.id, func(l *testNode) error { return l.AddVoter(ctx, n.id, n.addr) })
	// Every voter must know the new one before the leader may die: one that doesn't refuses to vote for it.
	c.WaitApplied(c.Leader().CommitIndex())
}

// leaderDoes has whoever leads do something that may be repeated, until one has done it. On a machine where goroutines
// wait for longer than raft's timeouts, leadership changes without any failure.
func (c *cluster) leaderDoes(what string, f func(l *testNode) error) {
	c.t.Helper()
	var last error
	for end := time.Now().Add(patience); time.Now().Before(end); {
		if last = f(c.Leader()); last == nil {
			return
		}
		if !NotAppended(last) && !errors.Is(last, ErrUnknownOutcome) {
			break
		}
	}
	c.t.Fatalf("%s: %v", what, last)
}

// commit has whoever leads propose an entry, until it has an answer.
func (c *cluster) commit(entry string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	c.leaderDoes("propose "+entry, func(l *testNode) error {
		_, _, err := l.Propose([]byte(entry)).Wait(ctx)
		return err
	})
}

// live returns the nodes that run and aren't partitioned.
func (c *cluster) live() []*testNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*testNode
	for id, n := range c.nodes {
		if !n.dead && c.net.Connected(id) {
			out = append(out, n)
		}
	}
	return out
}

// Leader waits until a live node is an established leader.
func (c *cluster) Leader() *testNode {
	c.t.Helper()
	var leader *testNode
	c.eventually("an established leader", func() bool {
		for _, n := range c.live() {
			if _, ok := n.Established(); ok {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// Kill closes a node without any farewell. Its peers learn of it if tell is true.
func (c *cluster) Kill(n *testNode, tell bool) {
	c.t.Helper()
	c.mu.Lock()
	n.dead = true
	c.mu.Unlock()
	_ = n.wire.Close() // the network goes first, as it does when a process dies
	if tell {
		for _, other := range c.live() {
			other.LeaderLinkDead(n.id)
		}
	}
	go func() { _ = n.Close() }()
	c.t.Cleanup(func() { c.close(n) })
}

// Partition cuts a node off, both ways.
func (c *cluster) Partition(n *testNode) { c.net.Cut(n.id) }

// Heal reconnects a node.
func (c *cluster) Heal(n *testNode) { c.net.Heal(n.id) }

// follower waits until a live node follows the leader.
func (c *cluster) follower() *testNode {
	c.t.Helper()
	l := c.Leader()
	for _, n := range c.live() {
		if n != l {
			c.eventually("the leader, on "+n.id, func() bool { return n.Leader().ID == l.id })
			return n
		}
	}
	c.t.Fatal("no follower")
	return nil
}

// WaitApplied waits until all live nodes cover index.
func (c *cluster) WaitApplied(index uint64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for _, n := range c.live() {
		if err := n.WaitApplied(ctx, index); err != nil {
			c.t.Fatalf("%s: %v", n.id, err)
		}
	}
}

// EnsureSame waits until all live nodes applied what the leader did, and compares their states.
func (c *cluster) EnsureSame() {
	c.t.Helper()
	l := c.Leader()
	c.WaitApplied(l.CommitIndex())
	want := fmt.Sprint(l.toy.read())
	for _, n := range c.live() {
		if got := fmt.Sprint(n.toy.read()); got != want {
			c.t.Errorf("%s differs from the leader %s:\n%.300s\n%.300s", n.id, l.id, got, want)
		}
	}
}

// propose appends an entry on the leader and waits.
func (c *cluster) propose(n *testNode, entry string) uint64 {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	index, res, err := n.Propose([]byte(entry)).Wait(ctx)
	if err != nil {
		c.t.Fatalf("propose %q: %v", entry, err)
	}
	var id string
	_, _ = fmt.Sscan(entry, &id)
	if string(res.([]byte)) != "ok "+id {
		c.t.Fatalf("propose %q: result %q", entry, res)
	}
	return index
}

func (c *cluster) eventually(what string, ok func() bool) {
	c.t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	limit := time.After(patience)
	for !ok() {
		select {
		case <-tick.C:
		case <-limit:
			c.t.Fatalf("never saw %s", what)
		}
	}
}
