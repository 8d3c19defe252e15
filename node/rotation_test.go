package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestRotationsUnderDeaths kills one node at each step of a rotation, the leader
// and others in turn, from a snapshot of before it or of its middle.
func TestRotationsUnderDeaths(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		epoch := uint64(1)
		for _, victim := range []string{"leader", "follower"} {
			for step, reached := range []func(s *fsm.Trust, next uint64) bool{
				func(s *fsm.Trust, next uint64) bool { return s.Next == next || s.Epoch == next },
				func(s *fsm.Trust, next uint64) bool { return labtest.Holders(s, next) > 0 || s.Epoch == next },
				func(s *fsm.Trust, next uint64) bool { return s.Epoch == next },
				func(s *fsm.Trust, next uint64) bool { return certified(s, next) > 0 },
				func(s *fsm.Trust, next uint64) bool { return certified(s, next) > 1 },
			} {
				what := fmt.Sprintf("%s at step %d", victim, step)
				next := epoch + 1
				_, n := labtest.Leader(ctx, t, l)
				if err := n.TakeSnapshot(ctx); err != nil {
					t.Fatal(what, err)
				}
				wait.Until(t, what+" begins", func() bool {
					return n.Keys().RotateTLS(ctx) == nil || n.Keys().TLS().Next == next || n.Keys().TLS().Epoch == next
				})
				wait.Until(t, what, func() (ok bool) {
					n.View(func(s *fsm.State) { ok = reached(s.Trust(), next) })
					return ok
				})
				id := n.Self().ID
				if victim == "follower" {
					id = name((slices.Index(l.Nodes(), id) + 1) % 3)
					_ = l.Node(id).TakeSnapshot(ctx) // there may be nothing new
				}
				l.Kill(id)
				if err := l.Restart(ctx, id); err != nil {
					t.Fatalf("%s: %v", what, err)
				}
				awaitEpoch(t, l, next)
				labtest.Put(ctx, t, l, what)
				epoch = next
			}
		}
	})
}

func certified(s *fsm.Trust, epoch uint64) (n int) {
	for _, id := range s.Members() {
		if m, _ := s.Member(id); m.Cert >= epoch {
			n++
		}
	}
	return n
}

// TestARotationWithComersAndGoers has a node down through a rotation, one that
// joins in its middle, and the removal of the one that is down: only then it ends.
// The removed one joins again on an empty disk.
func TestARotationWithComersAndGoers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		old := labtest.JoinToken(ctx, t, l.Node("node1"), time.Hour).Token
		l.Kill("node3")
		_, n := labtest.Leader(ctx, t, l)
		wait.Until(t, "the rotation begins", func() bool { return n.Keys().RotateTLS(ctx) == nil })
		must(t, l.Add(ctx, "node4"))
		wait.Until(t, "all but one hold the next secret", func() (ok bool) {
			n.View(func(s *fsm.State) { ok = labtest.Holders(s.Trust(), 2) == 3 && s.Trust().Epoch == 1 })
			return ok
		})
		labtest.Put(ctx, t, l, "a")
		wait.Until(t, "the removal", func() bool { return n.Admin().Nodes.RemoveNode(ctx, "node3", true) == nil })
		awaitEpoch(t, l, 2)
		if err := l.TryJoin(ctx, "node5", old); err == nil ||
			!strings.Contains(err.Error(), "created before `botnode tls rotate`") {
			t.Errorf("a token of before the rotation: %v", err)
		}
		made := labtest.JoinToken(ctx, t, l.Node("node1"), time.Hour)
		tokens, err := apiOf(t, l.Node("node1")).JoinTokens(ctx)
		must(t, err)
		for _, k := range tokens {
			if k.Outdated != (k.ID != made.ID) {
				t.Errorf("made after the rotation is %s alone: %+v", made.ID, k)
			}
		}
		// Gossip takes a moment to find out that its process is dead.
		wait.Until(t, "the removed node joins on an empty disk", func() bool {
			return l.TryJoin(ctx, "node3", made.Token) == nil
		})
		labtest.Put(ctx, t, l, "b")
	})
}
