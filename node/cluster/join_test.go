package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func isVoter(st api.Status, id string) bool {
	return slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.ID == id && n.Voter })
}

// TestWipedVoterLosesItsVoteFirst: from the first answer on the joiner takes the log, and might vote a second time.
// A late repeat of that request must not remove the member that it has become.
func TestWipedVoterLosesItsVoteFirst(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		joe, mike := l.Node("joe"), memberOf(l.Node("mike"))
		robert, addr := l.Node("robert").Self(), l.Node("robert").Addr()
		must(t, mike.Prepare(ctx, joe.Addr(), robert, addr))
		if !isVoter(labtest.Status(ctx, t, joe), "robert") {
			t.Error("a late request has cost a running node its vote")
		}
		l.Kill("robert")
		must(t, mike.Prepare(ctx, joe.Addr(), fsm.NodeRef{ID: "robert", Inc: robert.Inc + 1}, addr))
		if isVoter(labtest.Status(ctx, t, joe), "robert") {
			t.Error("a node with an empty directory knows the cluster's id, and is a voter")
		}
	})
}

// TestJoinAfterALostAnswer: the joiner is admitted and gets the log, but doesn't hear that.
func TestJoinAfterALostAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike")
		joe, asked := l.Node("joe"), l.Node("mike").Addr()
		robert, end, err := l.Outside("robert")
		must(t, err)
		defer end()
		mike, outside := []int{1}, []int{memnet.Outside}
		l.Net().Break(memnet.Fault{From: outside, To: mike, Link: memnet.Link{Delay: 200 * time.Millisecond}})
		failed := make(chan error, 1)
		go func() {
			_, err := robert.Join(ctx, asked, "", nil)
			failed <- err
		}()
		wait.Until(t, "the first answer", func() bool { return robert.ClusterID() != "" })
		heal := l.Net().Break(memnet.Fault{From: mike, To: outside, Link: memnet.Link{Cut: true}})
		if <-failed == nil {
			t.Fatal("the join has succeeded without an answer")
		}
		heal()
		wait.For(t, "the next join", func() error {
			_, err := robert.Join(ctx, asked, "", nil)
			return err
		})
		if robert.ClusterID() != joe.ClusterID() || !isVoter(labtest.Status(ctx, t, joe), "robert") {
			t.Errorf("robert belongs to %q: %+v", robert.ClusterID(), labtest.Status(ctx, t, joe).Nodes)
		}
	})
}
