package forward

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/testkit/cutnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience bounds every wait of a test. It is only used up by a failure.
const patience = 10 * time.Second

// register is a machine: a value, and the ids of the commands that set it, each of which counts once. A command is
// "id value", an entry a list of them.
type register struct {
	mu      sync.Mutex
	Value   string
	Applied []string
}

// encode is an Options.Encode.
func encode(cmds [][]byte) []byte { return slices.Concat([]byte("\n"), joined(cmds)) }

func joined(parts [][]byte) []byte {
	var out []string
	for _, p := range parts {
		out = append(out, string(p))
	}
	return []byte(strings.Join(out, "\n"))
}

// Apply implements consensus.Machine.
func (r *register) Apply(_ uint64, entry []byte) any {
	r.mu.Lock()
	defer r.mu.Unlock()
	var results [][]byte
	for cmd := range strings.SplitSeq(string(entry[1:]), "\n") {
		id, value, _ := strings.Cut(cmd, " ")
		if !slices.Contains(r.Applied, id) {
			r.Value, r.Applied = value, append(r.Applied, id)
		}
		results = append(results, []byte("ok "+id))
	}
	return results
}

func encodeResult(res any) []byte { return joined(res.([][]byte)) }

func splitResults(res []byte, _ int) (out [][]byte, _ error) {
	for part := range strings.SplitSeq(string(res), "\n") {
		out = append(out, []byte(part))
	}
	return out, nil
}

// Capture implements consensus.Machine.
func (r *register) Capture() (consensus.Snapshot, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, err := json.Marshal(r)
	return captured(b), err
}

// Restore implements consensus.Machine.
func (r *register) Restore(from io.Reader) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return json.NewDecoder(from).Decode(r)
}

func (r *register) read() (value string, applied []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Value, slices.Clone(r.Applied)
}

type captured []byte

func (c captured) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(c)
	return int64(n), err
}
func (captured) Release() {}

// testNode is a node of a cluster in one process.
type testNode struct {
	*consensus.Raft
	addr   string
	state  *register
	accept *Acceptor
	down   chan struct{} // closed when the node is killed
}

// cluster is a group of nodes over loopback.
type cluster struct {
	t        testing.TB
	net      *cutnet.Net
	listen   func(id string) (consensus.StreamLayer, error)
	maxEntry int
	timeouts consensus.Timeouts

	mu    sync.Mutex
	nodes map[string]*testNode // those that run
}

func emptyCluster(t testing.TB) *cluster {
	c := &cluster{t: t, net: cutnet.New(), nodes: map[string]*testNode{}}
	c.timeouts = consensus.Timeouts{
		Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond, Lease: 250 * time.Millisecond,
		Commit: 10 * time.Millisecond,
	}
	c.listen = func(id string) (consensus.StreamLayer, error) { return c.net.Listen(id, "127.0.0.1:0") }
	return c
}

// newCluster starts n voters that keep their leader, however starved the machine is. An entry has at most maxEntry
// bytes, 0 for the default.
func newCluster(t testing.TB, n, maxEntry int) *cluster {
	t.Helper()
	c := emptyCluster(t)
	c.maxEntry = maxEntry
	c.timeouts.Heartbeat, c.timeouts.Election, c.timeouts.Lease = time.Minute, time.Minute, time.Minute
	return c.grow(n)
}

// grow starts n voters.
func (c *cluster) grow(n int) *cluster {
	t := c.t
	t.Helper()
	if err := c.start("n1").Bootstrap(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for i := 2; i <= n; i++ {
		next := c.start(fmt.Sprintf("n%d", i))
		c.eventually("a new voter", func() bool {
			l := c.leader()
			if l.AddNonvoter(ctx, next.ID(), next.addr) != nil || next.WaitApplied(ctx, l.CommitIndex()) != nil {
				return false
			}
			return l.AddVoter(ctx, next.ID(), next.addr) == nil
		})
		c.same() // a voter that doesn't know the new one refuses to vote for it
	}
	return c
}

func (c *cluster) start(id string) *testNode {
	c.t.Helper()
	layer, err := c.listen(id)
	if err != nil {
		c.t.Fatal(err)
	}
	n := &testNode{addr: layer.Addr().String(), state: new(register), down: make(chan struct{})}
	n.Raft, err = consensus.Open(consensus.Options{
		ID: id, Addr: n.addr, Layer: layer, Peer: cutnet.Dialler, Machine: n.state, Memory: store.NewMemory(), MaxEntryBytes: c.maxEntry,
		Timeouts: c.timeouts,
		Caller: c.caller(id, func(_ context.Context, to *testNode, req []byte) ([]byte, error) {
			return to.HandleElection(id, req)
		}),
		Fatal: func(err error) { c.t.Errorf("%s: %v", id, err) },
	})
	if err != nil {
		c.t.Fatal(err)
	}
	n.accept = NewAcceptor(n.Raft, encodeResult)
	c.mu.Lock()
	c.nodes[id] = n
	c.mu.Unlock()
	c.t.Cleanup(func() {
		if err := n.Close(); err != nil {
			c.t.Errorf("close %s: %v", id, err)
		}
	})
	return n
}

// caller has f answer for a node that runs and can be reached.
func (c *cluster) caller(from string, f func(ctx context.Context, to *testNode, req []byte) ([]byte, error)) consensus.Caller {
	return consensus.CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
		c.mu.Lock()
		to := c.nodes[c.net.Owner(addr)]
		c.mu.Unlock()
		if to == nil || !c.net.Connected(from, to.ID()) {
			return nil, cutnet.ErrCut
		}
		return f(ctx, to, req)
	})
}

// proposer starts a proposer on n. Its calls to the leader overtake each other at random.
func (c *cluster) proposer(n *testNode, tune func(*Options)) *Proposer {
	c.t.Helper()
	o := Options{
		Raft: n.Raft, Encode: encode, EncodeResult: encodeResult, SplitResults: splitResults,
		Caller: c.caller(n.ID(), func(ctx context.Context, to *testNode, req []byte) ([]byte, error) {
			if pause.For(ctx, rand.N(2*time.Millisecond)) != nil {
				return nil, ctx.Err()
			}
			return ask(ctx, to, n.ID(), req)
		}),
	}
	if tune != nil {
		tune(&o)
	}
	p := New(o)
	p.Start()
	c.t.Cleanup(func() { _ = p.Close() })
	return p
}

// ask waits for an acceptor's reply as a transport does.
func ask(ctx context.Context, to *testNode, from string, req []byte) ([]byte, error) {
	type answer struct {
		b   []byte
		err error
	}
	got := make(chan answer, 1)
	to.accept.Handle(from, req, func(b []byte, err error) { got <- answer{b, err} })
	select {
	case a := <-got:
		return a.b, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-to.down:
		return nil, errors.New("connection lost")
	}
}

// live returns the nodes that run and aren't cut off.
func (c *cluster) live() (out []*testNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, n := range c.nodes {
		if c.net.Connected(id) {
			out = append(out, n)
		}
	}
	return out
}

// leader waits until a live node is an established leader.
func (c *cluster) leader() (leader *testNode) {
	c.t.Helper()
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

// follower waits until a live node follows the leader.
func (c *cluster) follower() *testNode {
	c.t.Helper()
	l := c.leader()
	for _, n := range c.live() {
		if n != l {
			c.eventually("the leader, on "+n.ID(), func() bool { return n.Leader().ID == l.ID() })
			return n
		}
	}
	c.t.Fatal("no follower")
	return nil
}

// kill ends a node, as others notice at once.
func (c *cluster) kill(n *testNode) {
	c.mu.Lock()
	delete(c.nodes, n.ID())
	c.mu.Unlock()
	c.net.Cut(n.ID())
	close(n.down)
	for _, other := range c.live() {
		other.LeaderLinkDead(n.ID())
	}
}

// same waits until all live nodes have applied what the leader has committed, and compares them.
func (c *cluster) same() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	at := c.leader().CommitIndex()
	want := ""
	for _, n := range c.live() {
		if err := n.WaitApplied(ctx, at); err != nil {
			c.t.Fatalf("%s: %v", n.ID(), err)
		}
		value, applied := n.state.read()
		if got := fmt.Sprint(value, applied); want == "" {
			want = got
		} else if got != want {
			c.t.Errorf("%s differs:\n%.300s\n%.300s", n.ID(), got, want)
		}
	}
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
