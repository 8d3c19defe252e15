package node_test

import (
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

func botNames(n *node.Node) (names []string) {
	n.View(func(s *fsm.State) { names = s.BotNames() })
	return names
}

// TestANodeThatHasJustStartedIsBehind starts one of two nodes again after both have
// died: without a quorum it can't know what there is, and doesn't claim to. It can
// once the other is back.
func TestANodeThatHasJustStartedIsBehind(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 2, nil)
		n := l.Node("node1")
		if !n.CaughtUp() || len(botNames(n)) != 1 {
			t.Errorf("a node of a cluster that runs: %v, %q", n.CaughtUp(), botNames(n))
		}
		l.Kill("node1")
		l.Kill("node2")
		must(t, l.Restart(ctx, "node1"))
		n = l.Node("node1")
		if n.CaughtUp() {
			t.Error("alone it claims to know what the cluster has")
		}
		must(t, l.Restart(ctx, "node2"))
		wait.Until(t, "both know", func() bool {
			return n.CaughtUp() && l.Node("node2").CaughtUp() && len(botNames(n)) == 1
		})
	})
}
