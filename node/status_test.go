package node_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestStatusWithoutAMajority names the cause first, offers only cures that work, and shows no shard as served.
func TestStatusWithoutAMajority(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		left, err := l.Owner(0)
		must(t, err)
		gone := labtest.Others(l, left)
		for _, id := range gone {
			l.Kill(id)
		}
		var st api.Status
		wait.Until(t, "the node has no leader", func() bool {
			st = labtest.Status(ctx, t, l.Node(left))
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
		wait.Until(t, "the cure has worked", func() bool {
			return labtest.Status(ctx, t, l.Node(left)).Bots[0].ShardsByState["ready"] == 2
		})
	})
}

// TestAVoterOnAThinLineIsNoReserve: the status says so while the voter lags, and tells when the leader last heard from
// a node that is dead.
func TestAVoterOnAThinLineIsNoReserve(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe", "mike", "robert")
		id, leader := labtest.Leader(ctx, t, l)
		slow, other := labtest.Others(l, id)[0], labtest.Others(l, id)[1]
		var st api.Status
		look := func() api.Node {
			st = labtest.Status(ctx, t, l.Node(other))
			return st.Nodes[slices.IndexFunc(st.Nodes, func(n api.Node) bool { return n.ID == slow })]
		}
		widen := l.Net().Break(memnet.Fault{
			From: []int{slices.Index(l.Nodes(), id)}, To: []int{slices.Index(l.Nodes(), slow)},
			Link: memnet.Link{Rate: 20_000},
		})
		for i := range 40 {
			value := make([]byte, 20_000)
			_, _ = rand.Read(value) // it never fails
			_, err := leader.WriteKV(ctx, &fsm.KVWrite{Bot: "default",
				Change: fsm.KVChange{Key: fmt.Sprint(i), Value: value}})
			must(t, err)
		}
		wait.Until(t, "the voter lags", func() bool { return look().Lagging })
		if !hasProblem(st, "node_behind", slow+" is lagging") || st.Health == "ok" {
			t.Errorf("health %s, problems %+v", st.Health, st.Problems)
		}
		widen()
		wait.Until(t, "it has caught up", func() bool { return !look().Lagging && st.Health == "ok" })

		l.Kill(slow)
		killed := time.Now()
		var n api.Node
		wait.Until(t, "the last contact is two seconds ago", func() bool {
			n = look()
			return n.LastContactMS > 2000
		})
		if since := time.Since(killed); n.Alive ||
			(since-time.Duration(n.LastContactMS)*time.Millisecond).Abs() > 100*time.Millisecond {
			t.Errorf("%v after its death: %+v", since, n)
		}
	})
}

// TestFirstStatusHasTheRate: the rate of events doesn't depend on when the status was last asked for.
func TestFirstStatusHasTheRate(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe")
		must(t, l.Discord().RunLoad(ctx, sim.Load{Kind: "message", Rate: 20, N: 60}))
		if got := labtest.Status(ctx, t, l.Node("joe")).Nodes[0].EventsPerS; got < 19 || got > 21 {
			t.Errorf("%v events a second, of 20", got)
		}
	})
}
