package transport

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The test binary re-executes itself as a peer process when peerEnv is set.
const peerEnv = "BOTNODE_TRANSPORT_TEST_PEER"

func TestMain(m *testing.M) {
	if spec := os.Getenv(peerEnv); spec != "" {
		os.Exit(peerProcess(spec))
	}
	goleak.VerifyTestMain(m)
}

// network is where a test's nodes listen: in memory, or with a nil Net on the kernel's loopback.
type network struct {
	*memnet.Net
	t *testing.T
}

// simulate runs a test on the virtual clock and a network in memory.
func simulate(t *testing.T, test func(*testing.T, *network)) {
	t.Helper()
	simtest.Run(t, func(t *testing.T) { test(t, &network{memnet.New(), t}) })
}

// dial opens a stream that has said nothing yet.
func (n *network) dial(addr string) net.Conn {
	n.t.Helper()
	c, err := n.Host().DialContext(n.t.Context(), "tcp", addr)
	must(n.t, err)
	n.t.Cleanup(func() { _ = c.Close() })
	return c
}

// listener returns a port that is no node's.
func (n *network) listener() net.Listener {
	n.t.Helper()
	l, err := n.Host().Listen("tcp", "127.0.0.1:0")
	must(n.t, err)
	n.t.Cleanup(func() { _ = l.Close() })
	return l
}

// node starts a transport and closes it with the test.
func (n *network) node(id string, change func(*Options)) *Transport {
	n.t.Helper()
	tr := n.listen(id, change)
	tr.Start()
	return tr
}

func (n *network) listen(id string, change func(*Options)) *Transport {
	t := n.t
	t.Helper()
	o := Options{Bind: "127.0.0.1:0", ID: id, Incarnation: 1, ClusterID: func() string { return "c1" }}
	if n.Net != nil {
		o.Network = n.Host()
	} else {
		o.Bind = testproc.FreeAddr(t)
	}
	if change != nil {
		change(&o)
	}
	tr, err := Listen(o)
	must(t, err)
	t.Cleanup(func() {
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	})
	return tr
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func incarnation(n uint64) func(*Options) {
	return func(o *Options) { o.Incarnation = n }
}

// testContext ends with the test or after a time that only a hung test reaches.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	t.Cleanup(cancel)
	return ctx
}

func echo(_ context.Context, from Peer, req []byte) ([]byte, error) {
	return append([]byte(from.ID+"#"+strconv.FormatUint(from.Incarnation, 10)+":"), req...), nil
}

// peerProcess is the re-executed test binary: a node "peer" that lives until it
// is killed. spec is "addr incarnation".
func peerProcess(spec string) int {
	addr, inc, _ := strings.Cut(spec, " ")
	n, _ := strconv.ParseUint(inc, 10, 64)
	tr, err := Listen(Options{Bind: addr, ID: "peer", Incarnation: n, ClusterID: func() string { return "c1" }})
	if err != nil {
		fmt.Println("error:", err)
		return 1
	}
	tr.Handle(mEcho, echo)
	tr.Start()
	fmt.Println(tr.Addr())
	_, _ = io.Copy(io.Discard, os.Stdin) // ends with the test process at the latest
	return 0
}
