package node_test

import (
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/transport"
)

// TestStatusWithoutAMajority names the cause first, offers only cures that work, and shows no shard as served.
func TestStatusWithoutAMajority(t *testing.T) {
	t.Parallel()
	l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
	left, err := l.Owner(0)
	must(t, err)
	gone := slices.DeleteFunc(l.Living(), func(id string) bool { return id == left })
	for _, id := range gone {
		l.Kill(id)
	}
	var st api.Status
	until(ctx, t, "the node has no leader", func() bool {
		st, err = l.Node(left).Status(ctx)
		must(t, err)
		return st.Leader == nil && st.Stale
	})
	first := st.Problems[0]
	if first.Code != "no_leader" || !strings.Contains(first.Message, strings.Join(gone, ", ")) ||
		!strings.Contains(first.Hint, "botnode recover") {
		t.Errorf("the first problem: %+v", first)
	}
	for _, p := range st.Problems[1:] {
		if p.Code != "node_down" || strings.Contains(p.Hint, "node remove") {
			t.Errorf("a problem that leads astray: %+v", p)
		}
	}
	if by := st.Bots[0].ShardsByState; by["stalled"] != 2 || len(by) != 1 || st.Shards[0].State != "stalled" {
		t.Errorf("shards: %v, %+v", by, st.Shards)
	}

	must(t, l.Restart(ctx, gone[0]))
	until(ctx, t, "the cure has worked", func() bool {
		st, err = l.Node(left).Status(ctx)
		must(t, err)
		return st.Bots[0].ShardsByState["ready"] == 2
	})
}

// thinLine is a node's network, whose incoming connections each carry 20 KB a second while slow is set.
type thinLine struct {
	transport.Network
	slow atomic.Bool
}

func (n *thinLine) Listen(network, addr string) (net.Listener, error) {
	ln, err := n.Network.Listen(network, addr)
	return thinListener{ln, n}, err
}

type thinListener struct {
	net.Listener
	line *thinLine
}

func (l thinListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return thinConn{c, l.line}, err
}

type thinConn struct {
	net.Conn
	line *thinLine
}

func (c thinConn) Read(b []byte) (int, error) {
	if !c.line.slow.Load() {
		return c.Conn.Read(b)
	}
	n, err := c.Conn.Read(b[:min(len(b), 1000)])
	<-time.After(time.Duration(n) * 50 * time.Microsecond)
	return n, err
}

// TestAVoterOnAThinLineIsNoReserve: the status says so while the voter lags, and tells when the leader last heard from
// a node that is dead.
func TestAVoterOnAThinLineIsNoReserve(t *testing.T) {
	t.Parallel()
	lines := make(map[string]*thinLine)
	l, ctx := tuned(t, "", func(id string, o *node.Options) {
		lines[id] = &thinLine{Network: o.Network}
		o.Network = lines[id]
	}, "joe", "mike", "robert")
	slow := someFollower(t, ctx, l).Self().ID
	_, leader, _ := l.Leader()
	other := slices.DeleteFunc(l.Living(), func(id string) bool { return id == slow || id == leader.Self().ID })[0]
	var st api.Status
	look := func() api.Node {
		var err error
		st, err = l.Node(other).Status(ctx)
		must(t, err)
		return st.Nodes[slices.IndexFunc(st.Nodes, func(n api.Node) bool { return n.ID == slow })]
	}
	lines[slow].slow.Store(true)
	for i := range 40 {
		value := make([]byte, 20_000)
		_, _ = rand.Read(value) // it never fails
		_, err := leader.WriteKV(ctx, &fsm.KVWrite{Bot: "default",
			Change: fsm.KVChange{Key: fmt.Sprint(i), Value: value}})
		must(t, err)
	}
	until(ctx, t, "the voter lags", func() bool { return look().Lagging })
	told := slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
		return p.Code == "node_behind" && strings.Contains(p.Message, slow+" is lagging")
	})
	if !told || st.Health == "ok" {
		t.Errorf("health %s, problems %+v", st.Health, st.Problems)
	}
	lines[slow].slow.Store(false)
	until(ctx, t, "it has caught up", func() bool { return !look().Lagging && st.Health == "ok" })

	l.Kill(slow)
	killed := time.Now()
	var n api.Node
	until(ctx, t, "the last contact is two seconds ago", func() bool {
		n = look()
		return n.LastContactMS > 2000
	})
	if since := time.Since(killed); n.Alive ||
		(since-time.Duration(n.LastContactMS)*time.Millisecond).Abs() > time.Second {
		t.Errorf("%v after its death: %+v", since, n)
	}
}

// TestFirstStatusHasTheRate: the rate of events doesn't depend on when the status was last asked for.
func TestFirstStatusHasTheRate(t *testing.T) {
	t.Parallel()
	// If the machine stalls, a second has no events indeed. Only a new node has another first status.
	var rates []float64
	for range 3 {
		got := firstRate(t, 20)
		if got >= 5 && got <= 60 {
			return
		}
		rates = append(rates, got)
	}
	t.Errorf("%v events a second, of 20", rates)
}

// firstRate returns the rate in the first status of a node that has had three seconds of load.
func firstRate(t *testing.T, rate int) float64 {
	t.Helper()
	l, ctx := tuned(t, "", nil, "joe")
	load := l.Discord().StartLoad(sim.Load{Kind: "message", Rate: float64(rate)})
	defer func() { must(t, load.Stop()) }()
	before := l.Discord().Ledger().Summary().Events
	until(ctx, t, "three seconds of events have come", func() bool {
		return l.Discord().Ledger().Summary().Events > before+3*rate
	})
	st, err := l.Node("joe").Status(ctx)
	must(t, err)
	return st.Nodes[0].EventsPerS
}
