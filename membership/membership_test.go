package membership

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/leak"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/transport"
)

func TestMain(m *testing.M) { os.Exit(leak.Check(m.Run())) }

type testNode struct {
	*Membership
	t         *transport.Transport
	conflicts chan Conflict
}

// startNode starts a node with production's timers. Its gossip is encrypted if there are keys.
func startNode(t *testing.T, on *memnet.Net, id string, incarnation uint64, keys ...[]byte) *testNode {
	t.Helper()
	tr, err := transport.Listen(transport.Options{
		Bind: "127.0.0.1:0", ID: id, Incarnation: incarnation, Network: on.Host(),
	})
	if err != nil {
		t.Fatal(err)
	}
	tr.Start()
	n := &testNode{t: tr, conflicts: make(chan Conflict, 10)}
	n.Membership, err = New(Options{
		Meta:    Meta{ID: id, Incarnation: incarnation, ClusterAddr: tr.Addr(), Version: "v0"},
		Packets: tr.PacketConn(), Streams: tr.GossipStreams(), Dial: tr.DialGossip,
		Probe: func(ctx context.Context, addr string) (string, uint64, error) {
			p, err := tr.Probe(ctx, addr)
			return p.ID, p.Incarnation, err
		},
		OnConflict: func(c Conflict) { n.conflicts <- c },
		Encrypt:    keys != nil,
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(keys) > 0 {
		if err := n.SetKeys(keys); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.kill)
	return n
}

// kill ends the node as a crash would: without a word.
func (n *testNode) kill() {
	_ = n.Close()
	_ = n.t.Close()
}

// until waits for a condition on n's view. Unlike wait.Until it looks only when Changed says so.
func (n *testNode) until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	timeout := time.After(wait.Patience)
	for !ok() {
		select {
		case <-n.Changed():
		case <-timeout:
			t.Fatalf("%s never saw %s; it sees %+v", n.Self().ID, what, n.Members())
		}
	}
}

func (n *testNode) sees(id string, s Status) func() bool {
	return func() bool {
		m, ok := n.Lookup(id)
		return ok && m.Status == s
	}
}

func cluster3(t *testing.T, on *memnet.Net) (a, b, c *testNode) {
	t.Helper()
	a, b, c = startNode(t, on, "a", 1), startNode(t, on, "b", 1), startNode(t, on, "c", 1)
	for _, n := range []*testNode{b, c} {
		if got, err := n.Join([]string{a.t.Addr()}); got != 1 || err != nil {
			t.Fatalf("join: %d, %v", got, err)
		}
	}
	for _, n := range []*testNode{a, b, c} {
		n.until(t, "three members", func() bool {
			return n.sees("a", Alive)() && n.sees("b", Alive)() && n.sees("c", Alive)()
		})
	}
	return a, b, c
}

func TestMetaTravels(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		a, b, c := cluster3(t, memnet.New())
		meta := b.Self()
		meta.Flags |= Draining
		meta.Tags = map[string]string{"zone": "x"}
		if err := b.Update(meta, 5*time.Second); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*testNode{a, c} {
			n.until(t, "b draining", func() bool {
				m, _ := n.Lookup("b")
				return m.Flags.Has(Draining) && m.Tags["zone"] == "x"
			})
		}
		meta.ID = "other"
		if err := b.Update(meta, time.Second); !errors.Is(err, ErrFixedMeta) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDeathAndRestartElsewhere(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		on := memnet.New()
		a, b, c := cluster3(t, on)
		c.kill()
		began := time.Now()
		for _, n := range []*testNode{a, b} {
			n.until(t, "c dead", n.sees("c", Dead))
		}
		// At most three intervals until its turn, one for the probe, and two of suspicion.
		if took := time.Since(began); took > 6*a.o.ProbeInterval {
			t.Errorf("dead after %v", took)
		}
		if a.Forget("b") {
			t.Error("forgot a living member")
		}
		again := startNode(t, on, "c", 2)
		if _, err := again.Join([]string{b.t.Addr()}); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*testNode{a, b} {
			n.until(t, "c at its new address", func() bool {
				m, _ := n.Lookup("c")
				return m.Status == Alive && m.ClusterAddr == again.t.Addr()
			})
		}
	})
}

func TestRestartBeforeAnyoneNoticed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		on := memnet.New()
		a, b, c := cluster3(t, on)
		c.kill()
		again := startNode(t, on, "c", 2)
		if _, err := again.Join([]string{a.t.Addr()}); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*testNode{a, b} {
			n.until(t, "c at its new address", func() bool {
				m, _ := n.Lookup("c")
				return m.Status == Alive && m.Incarnation == 2 && m.ClusterAddr == again.t.Addr()
			})
		}
		select {
		case x := <-a.conflicts:
			t.Errorf("a restart was called a conflict: %+v", x)
		default:
		}
	})
}

func TestLeaveIsNotDeath(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		a, b, c := cluster3(t, memnet.New())
		if err := c.Leave(5 * time.Second); err != nil {
			t.Fatal(err)
		}
		c.kill()
		for _, n := range []*testNode{a, b} {
			n.until(t, "c left", n.sees("c", Left))
		}
		if !a.Forget("c") {
			t.Error("a didn't forget c")
		}
	})
}

// TestTwoLiveNodesWithOneID: while the newer one is connected, the transport refuses the older one.
func TestTwoLiveNodesWithOneID(t *testing.T) {
	for _, connected := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprint("connected=", connected), func(t *testing.T) {
			on := memnet.New()
			a, _, c := cluster3(t, on)
			twin := startNode(t, on, "c", 2)
			synctest.Wait()
			if connected {
				a.t.Watch(twin.t.Addr(), "c")
				synctest.Wait()
			}
			if _, err := twin.Join([]string{a.t.Addr()}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if len(a.conflicts) == 0 {
				t.Fatal("no conflict reported")
			}
			x := <-a.conflicts
			if x.ID != "c" || x.Older.ClusterAddr != c.t.Addr() || x.Newer.ClusterAddr != twin.t.Addr() {
				t.Errorf("got %+v", x)
			}
		})
	}
}

func TestUseBeforeStartAndAfterClose(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := startNode(t, memnet.New(), "a", 1)
		n.kill()
		if _, err := n.Join([]string{n.t.Addr()}); !errors.Is(err, ErrNotStarted) {
			t.Errorf("join: %v", err)
		}
		if err := n.Leave(time.Second); !errors.Is(err, ErrNotStarted) {
			t.Errorf("leave: %v", err)
		}
		if err := n.Start(); !errors.Is(err, ErrNotStarted) {
			t.Errorf("start: %v", err)
		}
		if err := n.Close(); err != nil {
			t.Errorf("close again: %v", err)
		}
	})
}
