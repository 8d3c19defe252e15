// Package rafttest runs a group of Raft nodes on the cluster's real transport, over a network in memory. It doesn't
// import package consensus, whose own tests use it.
package rafttest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/transport"
)

// Node is a test's node: a consensus.Raft, and the state of its machine as text.
type Node interface {
	comparable
	State() string
	ID() string
	Term() uint64
	CommitIndex() uint64
	Established() (term uint64, ok bool)
	Bootstrap() error
	AddNonvoter(ctx context.Context, id, addr string) error
	AddVoter(ctx context.Context, id, addr string) error
	WaitApplied(ctx context.Context, index uint64) error
	HandleElection(from string, req []byte) ([]byte, error)
	LeaderLinkDead(id string)
	Close() error
}

// Election is the transport method that carries the reports of the fast election. A test may use all other methods.
const Election transport.Method = 1

// Peer is a consensus.Options.Peer.
func Peer(c net.Conn) string {
	return c.(*transport.Conn).Peer().ID //nolint:forcetypeassert // a RaftLayer accepts no others
}

// machines are the numbers of the machines of n1 to n9.
var machines = []int{1, 2, 3, 4, 5, 6, 7, 8, 9}

// Cluster is a group of nodes, whose ids are n1 to n9.
type Cluster[N Node] struct {
	t    testing.TB
	net  *memnet.Net
	open func(id string, port *transport.Transport) N

	mu    sync.Mutex   // guards what follows
	nodes map[string]N // the newest process of each id
	ports map[N]*transport.Transport
	dead  map[N]chan struct{} // closed once a killed node has closed its files
	cut   map[string]func()   // heals a node's partition
}

// New returns a cluster without nodes. open opens a node on its port.
func New[N Node](t testing.TB, open func(id string, port *transport.Transport) N) *Cluster[N] {
	return &Cluster[N]{
		t: t, net: memnet.New(), open: open,
		nodes: map[string]N{}, ports: map[N]*transport.Transport{},
		dead: map[N]chan struct{}{}, cut: map[string]func(){},
	}
}

func (c *Cluster[N]) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Context ends with the test, or after wait.Patience.
func (c *Cluster[N]) Context() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Patience)
	c.t.Cleanup(cancel)
	return ctx
}

// Listen returns a new port of a node. In a benchmark the port uses the kernel's sockets, whose cost is part of the
// figures.
func (c *Cluster[N]) Listen(id, addr string) *transport.Transport {
	c.t.Helper()
	o := transport.Options{Bind: addr, ID: id, Incarnation: uint64(len(c.ports) + 1)}
	if _, measures := c.t.(*testing.B); !measures {
		o.Network = c.net.HostOn(machineOf(id))
	}
	port, err := transport.Listen(o)
	c.must(err)
	c.t.Cleanup(func() { _ = port.Close() })
	return port
}

func machineOf(id string) int { return int(id[1] - '0') }

// Start opens a node at a new address.
func (c *Cluster[N]) Start(id string) N { return c.startAt(id, "127.0.0.1:0") }

// Restart closes a node, and opens it again at its address.
func (c *Cluster[N]) Restart(n N) N {
	c.t.Helper()
	c.Close(n)
	return c.startAt(n.ID(), c.Port(n).Addr())
}

func (c *Cluster[N]) startAt(id, addr string) N {
	c.t.Helper()
	port := c.Listen(id, addr)
	n := c.open(id, port)
	port.Handle(Election, func(_ context.Context, from transport.Peer, req []byte) ([]byte, error) {
		return n.HandleElection(from.ID, req)
	})
	port.Start()
	c.t.Cleanup(func() { c.Close(n) })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[id] = n
	c.ports[n] = port
	return n
}

// Found starts voters: n1 founds the cluster, and the others join.
func (c *Cluster[N]) Found(voters int) {
	c.t.Helper()
	c.must(c.Start("n1").Bootstrap())
	c.Leader()
	for i := 2; i <= voters; i++ {
		c.Add(c.Start(fmt.Sprintf("n%d", i)))
	}
}

// Add makes a node a non-voter, waits until it has caught up, and makes it a voter.
func (c *Cluster[N]) Add(n N) {
	c.t.Helper()
	ctx := c.Context()
	l := c.Leader()
	addr := c.Port(n).Addr()
	c.must(l.AddNonvoter(ctx, n.ID(), addr))
	c.must(n.WaitApplied(ctx, l.CommitIndex()))
	c.must(l.AddVoter(ctx, n.ID(), addr))
	// Every voter must know the new voter before the leader may die, since a node refuses to vote for a stranger.
	c.WaitApplied(l.CommitIndex())
}

// Kill ends a node without any farewell. Its peers learn of it if tell is true.
func (c *Cluster[N]) Kill(n N, tell bool) {
	c.end(n)
	if tell {
		for _, other := range c.Live() {
			other.LeaderLinkDead(n.ID())
		}
	}
}

// Close kills a node, and waits until it has closed its files.
func (c *Cluster[N]) Close(n N) { <-c.end(n) }

// end begins to close a node, only at the first call: a second call of the node's Close would wait for a mutex, and
// stop the virtual clock. The channel is closed when the node has closed its files.
func (c *Cluster[N]) end(n N) <-chan struct{} {
	c.mu.Lock()
	closed, again := c.dead[n]
	if !again {
		closed = make(chan struct{})
		c.dead[n] = closed
	}
	c.mu.Unlock()
	if again {
		return closed
	}
	_ = c.Port(n).Close() // the network goes first, as it does when a process dies
	go func() {
		defer close(closed)
		if err := n.Close(); err != nil {
			c.t.Errorf("close %s: %v", n.ID(), err)
		}
	}()
	return closed
}

// Break applies a fault to the packets from some nodes to others. Nil stands for all.
func (c *Cluster[N]) Break(from, to []N, link memnet.Link) (heal func()) {
	numbers := func(nodes []N) (out []int) {
		if nodes == nil {
			return machines
		}
		for _, n := range nodes {
			out = append(out, machineOf(n.ID()))
		}
		return out
	}
	return c.net.Break(memnet.Fault{From: numbers(from), To: numbers(to), Link: link})
}

// Partition cuts a node off, both ways. What is sent meanwhile arrives after Heal, unless its receiver has ended.
func (c *Cluster[N]) Partition(n N) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[n.ID()] = c.net.Partition([]int{machineOf(n.ID())}, machines)
}

// Heal ends a node's partition, if it has one.
func (c *Cluster[N]) Heal(n N) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if heal := c.cut[n.ID()]; heal != nil {
		heal()
		delete(c.cut, n.ID())
	}
}

// Node returns the newest process of a node, or the zero value.
func (c *Cluster[N]) Node(id string) N {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

// Port returns a node's transport.
func (c *Cluster[N]) Port(n N) *transport.Transport {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ports[n]
}

// Dead reports whether a node was killed or closed.
func (c *Cluster[N]) Dead(n N) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead[n] != nil
}

// Live returns the nodes that run and aren't partitioned, in any order.
func (c *Cluster[N]) Live() (out []N) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, n := range c.nodes {
		if c.dead[n] == nil && c.cut[id] == nil {
			out = append(out, n)
		}
	}
	return out
}

// Others returns the live nodes but one.
func (c *Cluster[N]) Others(but N) []N {
	return slices.DeleteFunc(c.Live(), func(n N) bool { return n == but })
}

// Leader waits until a live node is the established leader of the newest term that any of them knows.
func (c *Cluster[N]) Leader() (leader N) {
	c.t.Helper()
	wait.Until(c.t, "an established leader", func() bool {
		live := c.Live()
		for _, leader = range live {
			if term, ok := leader.Established(); ok {
				return !slices.ContainsFunc(live, func(n N) bool { return n.Term() > term })
			}
		}
		return false
	})
	return leader
}

// Follower returns a live node that has applied what the leader has committed.
func (c *Cluster[N]) Follower() N {
	c.t.Helper()
	l := c.Leader()
	n := c.Others(l)[0]
	c.must(n.WaitApplied(c.Context(), l.CommitIndex()))
	return n
}

// WaitApplied waits until all live nodes cover index.
func (c *Cluster[N]) WaitApplied(index uint64) {
	c.t.Helper()
	for _, n := range c.Live() {
		if err := n.WaitApplied(c.Context(), index); err != nil {
			c.t.Fatalf("%s: %v", n.ID(), err)
		}
	}
}

// EnsureSame waits until all live nodes have applied what the leader has committed, and compares their states.
func (c *Cluster[N]) EnsureSame() {
	c.t.Helper()
	l := c.Leader()
	c.WaitApplied(l.CommitIndex())
	for _, n := range c.Others(l) {
		if got, want := n.State(), l.State(); got != want {
			c.t.Errorf("%s differs from the leader %s:\n%.300s\n%.300s", n.ID(), l.ID(), got, want)
		}
	}
}
