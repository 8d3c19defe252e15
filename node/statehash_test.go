package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestANodeThatDiffersTakesItselfOut damages the state of one node in memory,
// once of a follower and once of the leader: it stops, its directory can't be
// opened again, and the others go on.
func TestANodeThatDiffersTakesItselfOut(t *testing.T) {
	for victim, pick := range map[string]func(context.Context, testing.TB, *lab.Lab) (string, *node.Node){
		"follower": labtest.Follower, "leader": labtest.Leader,
	} {
		simtest.Sub(t, victim, func(t *testing.T) {
			var fatal sync.Map // by node
			l, ctx := labtest.Settled(t, lab.Options{
				Discord: sim.Options{Latency: -1, GlobalLimit: -1, NoRouteLimits: true},
				Tune:    func(_ string, o *node.Options) { o.HashEvery = 20 },
				Fatal:   func(id string, err error) { fatal.Store(id, err) },
			}, labtest.Names(3)...)
			bad, n := pick(ctx, t, l)
			n.View(func(s *fsm.State) { s.Bot("default").GapCount++ }) // as a bit of its memory might flip
			stopped := func() error {
				v, _ := fatal.Load(bad)
				err, _ := v.(error)
				return err
			}
			writer := l.Node(l.Living()[0])
			wait.Until(t, "it stops", func() bool {
				_, _ = writer.WriteKV(ctx, &fsm.KVWrite{Bot: "default", Change: fsm.KVChange{Key: "k"}}) // it may stop
				return stopped() != nil
			})
			if _, ok := errors.AsType[*fsm.DivergedError](stopped()); !ok {
				t.Fatalf("it stopped for another reason: %v", stopped())
			}
			l.Kill(bad) // as its process would
			labtest.Put(ctx, t, l, "after")
			for id, err := range fatal.Range {
				if id != bad {
					t.Errorf("%s stopped, too: %v", id, err)
				}
			}
			if err := l.Restart(ctx, bad); !errors.Is(err, membership.ErrDiverged) {
				t.Errorf("its directory was opened again: %v", err)
			}
			st, err := l.Node(l.Living()[0]).Status(ctx)
			if err != nil || st.StateHash.AppliedIndex == 0 || len(st.StateHash.Digest) != 32 {
				t.Errorf("the status shows %+v, %v", st.StateHash, err)
			}
		})
	}
}

// TestHealthyNodesAreNeverDeclaredToDiffer restarts nodes from snapshots at and
// around hash points, and has nodes join: all of them go on, and they do compare.
func TestHealthyNodesAreNeverDeclaredToDiffer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, func(_ string, o *node.Options) { o.HashEvery = 7 })
		agreed := func(n *node.Node) (at uint64) {
			n.View(func(s *fsm.State) { at = s.Agreed().Index })
			return at
		}
		for i := range 12 {
			for j := range i % 7 {
				labtest.Put(ctx, t, l, fmt.Sprintf("k%d-%d", i, j))
			}
			id := l.Nodes()[i%3]
			_ = l.Node(id).TakeSnapshot(ctx) // there may be nothing new
			restart(ctx, t, l, id)
			if i == 6 {
				must(t, l.Add(ctx, "node4"))
			}
		}
		n := l.Node("node1")
		before := agreed(n)
		wait.Until(t, "they agree anew", func() bool {
			labtest.Put(ctx, t, l, "more")
			return agreed(n) > before
		})
	})
}
