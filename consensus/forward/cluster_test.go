package forward

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/rafttest"
	"github.com/botnode/botnode/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// register is a machine: a value, and the ids of the commands that set it, each of which counts once. A command is
// "id value", an entry a list of them.
type register struct {
	consensus.Machine // nil: no test takes a snapshot

	mu      sync.Mutex
	value   string
	applied []string
}

// encode is an Options.Encode.
func encode(cmds [][]byte) []byte { return append([]byte("\n"), bytes.Join(cmds, newline)...) }

var newline = []byte("\n")

// Apply implements consensus.Machine.
func (r *register) Apply(_ uint64, entry []byte) any {
	r.mu.Lock()
	defer r.mu.Unlock()
	var results [][]byte
	for cmd := range strings.SplitSeq(string(entry[1:]), "\n") {
		id, value, _ := strings.Cut(cmd, " ")
		if !slices.Contains(r.applied, id) {
			r.value, r.applied = value, append(r.applied, id)
		}
		results = append(results, []byte("ok "+id))
	}
	return results
}

func encodeResult(res any) []byte { return bytes.Join(res.([][]byte), newline) }

func splitResults(res []byte, _ int) ([][]byte, error) { return bytes.Split(res, newline), nil }

func (r *register) read() (value string, applied []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value, slices.Clone(r.applied)
}

// testNode is a node with its machine.
type testNode struct {
	*consensus.Raft
	state *register
}

func (n *testNode) State() string { return fmt.Sprint(n.state.read()) }

// forwarding is the method that carries a proposer's calls.
const forwarding = rafttest.Election + 1

// cluster is a group of nodes with production's timeouts.
type cluster struct {
	*rafttest.Cluster[*testNode]
	t testing.TB
}

// newCluster starts some voters, or none. An entry has at most maxEntry bytes, 0 for the default.
func newCluster(t testing.TB, voters, maxEntry int) *cluster {
	t.Helper()
	c := rafttest.New(t, func(id string, port *transport.Transport) *testNode {
		state := new(register)
		r, err := consensus.Open(consensus.Options{
			ID: id, Addr: port.Addr(), Layer: port.RaftLayer(), Peer: rafttest.Peer, Timeouts: consensus.Fast(),
			Machine: state, Memory: store.NewMemory(), MaxEntryBytes: maxEntry,
			Caller: consensus.CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
				return port.Call(ctx, addr, rafttest.Election, req)
			}),
			Fatal: func(err error) { t.Errorf("%s: %v", id, err) },
		})
		if err != nil {
			t.Fatal(err)
		}
		acceptor := NewAcceptor(r, encodeResult)
		port.HandleOrdered(forwarding, func(from transport.Peer, req []byte, reply func([]byte, error)) {
			acceptor.Handle(from.ID, req, reply)
		})
		return &testNode{r, state}
	})
	if voters > 0 {
		c.Found(voters)
	}
	return &cluster{c, t}
}

// proposer starts a proposer on n. Its calls to the leader overtake each other at random.
func (c *cluster) proposer(n *testNode, tune func(*Options)) *Proposer {
	o := Options{
		Raft: n.Raft, Encode: encode, EncodeResult: encodeResult, SplitResults: splitResults,
		Caller: consensus.CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
			if pause.For(ctx, rand.N(2*time.Millisecond)) != nil {
				return nil, ctx.Err()
			}
			return c.Port(n).Call(ctx, addr, forwarding, req)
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
