package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func isVoter(st api.Status, id string) bool {
	return slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.ID == id && n.Voter })
}

// TestLateJoinRequestCostsNoVote: a request that was held up on its way arrives when a later one has succeeded.
func TestLateJoinRequestCostsNoVote(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		must(t, memberOf(l.Node("robert")).AskAgain(ctx, l.Node("joe").Addr()))
		if st := labtest.Status(ctx, t, l.Node("joe")); !isVoter(st, "robert") {
			t.Errorf("%+v", st.Nodes)
		}
	})
}

// TestJoinAfterALostAnswer: the joiner is admitted, but doesn't hear that. So it can't tell whether an old entry with
// its id is gone, and must not take the log yet.
func TestJoinAfterALostAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike")
		joe, asked := l.Node("joe"), l.Node("mike").Addr()
		robert, end, err := l.Outside("robert")
		must(t, err)
		defer end()
		mike, outside := []int{1}, []int{memnet.Outside}
		l.Net().Break(memnet.Fault{From: []int{0}, To: mike, Link: memnet.Link{Delay: 50 * time.Millisecond}})
		failed := make(chan error, 1)
		go func() {
			_, err := robert.Join(ctx, asked, "", nil)
			failed <- err
		}()
		wait.Until(t, "the leader adds robert", func() bool { return memberOf(joe).Lists("robert") })
		heal := l.Net().Break(memnet.Fault{From: mike, To: outside, Link: memnet.Link{Cut: true}})
		if <-failed == nil {
			t.Fatal("the join has succeeded without an answer")
		}
		if memberOf(robert).Lists("joe") {
			t.Error("robert has taken the log")
		}
		heal()
		wait.For(t, "the next join", func() error {
			_, err := robert.Join(ctx, asked, "", nil)
			return err
		})
		if st := labtest.Status(ctx, t, joe); robert.ClusterID() != joe.ClusterID() || !isVoter(st, "robert") {
			t.Errorf("robert belongs to %q: %+v", robert.ClusterID(), st.Nodes)
		}
	})
}
