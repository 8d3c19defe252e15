package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/transport"
)

func isVoter(st api.Status, id string) bool {
	return slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.ID == id && n.Voter })
}

// TestLateJoinRequestCostsNoVote: a request that was held up on its way arrives when a later one has succeeded.
func TestLateJoinRequestCostsNoVote(t *testing.T) {
	const notWaiting, unreached = "is not waiting to join", "can't reach the joining node"
	for name, tt := range map[string]struct {
		registers bool
		meanwhile func(context.Context, *lab.Lab) error
		want      error
		words     string
	}{
		"registered":     {registers: true, want: errs.ErrRefused, words: notWaiting},
		"not registered": {want: errs.ErrRefused, words: notWaiting},
		"under another leader": {want: errs.ErrRefused, words: notWaiting,
			meanwhile: func(ctx context.Context, l *lab.Lab) error {
				return l.Node("node1").Admin().Nodes.TransferLeadership(ctx, "node2")
			}},
		"down": {want: errs.ErrNotReady, words: unreached,
			meanwhile: func(_ context.Context, l *lab.Lab) error {
				l.Kill("late")
				return nil
			}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			l, ctx := withTLS(t, 2, func(id string, o *node.Options) {
				if id == "late" && !tt.registers {
					o.Bots[0].Token = "" // it waits for the cluster's
				}
			})
			must(t, l.Add(ctx, "late"))
			time.Sleep(time.Second) // on the virtual clock
			if got := l.Node("late").Registered(); got != tt.registers {
				t.Fatalf("registered: %v", got)
			}
			request := memberOf(l.Node("late")).JoinRequest()
			if tt.meanwhile != nil {
				must(t, tt.meanwhile(ctx, l))
			}
			time.Sleep(time.Second) // on the virtual clock: a new leader is established
			leader, _, _ := l.Leader()
			asker := l.Node("node1")
			if leader == "node1" {
				asker = l.Node("node2")
			}
			err := memberOf(asker).AskLeader(ctx, request)
			if !errors.Is(err, tt.want) || !strings.Contains(err.Error(), tt.words) {
				t.Errorf("the answer is %v, want %q", err, tt.words)
			}
			if st := labtest.Status(ctx, t, l.Node(leader)); !isVoter(st, "late") {
				t.Errorf("it has lost its vote: %+v", st.Nodes)
			}
		})
	}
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
		if err := <-failed; !errors.Is(err, transport.ErrUnknownOutcome) {
			t.Fatalf("a join without an answer: %v", err)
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

func TestAJoinOutlivesACallerWhoLeavesBeforeTheAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike")
		joe := l.Node("joe")
		robert, end, err := l.Outside("robert")
		must(t, err)
		defer end()
		l.Net().Break(memnet.Fault{From: []int{0}, To: []int{1}, Link: memnet.Link{Delay: 50 * time.Millisecond}})
		hasty, leave := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() {
			_, err := robert.Join(hasty, l.Node("mike").Addr(), "", nil)
			ended <- err
		}()
		wait.Until(t, "the leader adds robert", func() bool { return memberOf(joe).Lists("robert") })
		leave()
		must(t, <-ended)
		if st := labtest.Status(ctx, t, joe); !isVoter(st, "robert") {
			t.Errorf("robert has no vote: %+v", st.Nodes)
		}
	})
}
