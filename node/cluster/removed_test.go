package cluster_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestARemovedNodeIsTold: without TLS nobody refuses a node that was removed while it was
// down, and its own log doesn't say so.
func TestARemovedNodeIsTold(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert", "anna")
		l.Kill("anna")
		wait.Until(t, "anna is removed", func() bool {
			return l.Node("joe").Admin().Nodes.RemoveNode(ctx, "anna", false) == nil
		})
		anna := startAlone(ctx, l, "anna")
		wait.Until(t, "anna knows", func() bool {
			st := labtest.Status(ctx, t, anna)
			return slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
				return p.Code == "removed" && strings.Contains(p.Hint, "join")
			})
		})
		l.Kill("mike") // a leader less, and members are not told that they were removed
		must(t, l.WaitServing(ctx))
		for _, id := range []string{"joe", "robert"} {
			st := labtest.Status(ctx, t, l.Node(id))
			if slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == "removed" }) {
				t.Errorf("%s believes that it was removed: %v", id, st.Problems)
			}
		}
	})
}

// TestNoLinkOutlastsARemoval: a link that nobody watches any more would show the node as running for good.
func TestNoLinkOutlastsARemoval(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		joe, robert := l.Node("joe"), l.Node("robert").Self()
		if !joe.Linked(robert) {
			t.Fatal("there is no link to begin with")
		}
		must(t, joe.Admin().Nodes.RemoveNode(ctx, "robert", true))
		wait.Until(t, "the link has ended", func() bool { return !joe.Linked(robert) })
	})
}

// TestWhoCatchesUpIsNotCounted: a node that has just started again says, and others say of
// it, that it isn't one yet which an upgrade may rely on.
func TestWhoCatchesUpIsNotCounted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		l.Kill("joe")
		l.Kill("mike")
		joe := startAlone(ctx, l, "joe") // two of three: a leader is soon there
		counted := func(at string) (n int) {
			st := labtest.Status(ctx, t, l.Node(at))
			for _, node := range st.Nodes {
				if node.Alive && !node.CatchingUp && node.State != "unknown" {
					n++
				}
			}
			return n
		}
		if !joe.Registered() && counted("joe") > 1 {
			t.Error("joe counts himself before the cluster does")
		}
		wait.Until(t, "joe is counted", func() bool { return counted("robert") == 2 })
		if !joe.Registered() {
			t.Error("joe is counted before he is registered")
		}
	})
}

// TestInterruptedRemovalCanBeRepeated begins with what is left if the leader dies in the middle of a removal, or if a
// restore overtakes it: the node is out of Raft's configuration, and still has its certificate.
func TestInterruptedRemovalCanBeRepeated(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := withTLS(t, 3, nil)
		_, leader := labtest.Leader(ctx, t, l)
		gone, _ := labtest.Follower(ctx, t, l)
		l.Kill(gone)
		must(t, memberOf(leader).RemoveFromRaft(ctx, gone))

		must(t, leader.Admin().Nodes.RemoveNode(ctx, gone, false))
		if members := leader.Keys().TLS().Members; len(members) != 2 {
			t.Errorf("holders of certificates: %+v", members)
		}
		if err := leader.Admin().Nodes.RemoveNode(ctx, gone, false); !errors.Is(err, errs.ErrUnknownNode) {
			t.Errorf("a removal after the complete one: %v", err)
		}
	})
}
