package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/shard"
)

// stuck is a bot whose handlers don't return before they are told to.
type stuck struct{ end chan struct{} }

func (s stuck) Handle(ctx context.Context, _ shard.Delivery) shard.Outcome {
	select {
	case <-s.end:
		return shard.Outcome{}
	case <-ctx.Done():
		return shard.Outcome{Err: ctx.Err()}
	}
}

func (stuck) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{Timeout: time.Hour} }

// handling returns the program of a bot with one handler of messages.
func handling(handler string, h shard.Handlers) func(string) node.Program {
	interests := []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{handler}}}
	program := node.Program{Intents: discord.IntentsDefault, Handlers: h, Interests: interests}
	return func(string) node.Program { return program }
}

// soonGivesUp has a node leave that can't, and wants to be told soon.
func soonGivesUp(ctx context.Context, t *testing.T, n *node.Node, leaving func(), words string) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- n.Leave(ctx) }()
	leaving()
	begun := time.Now()
	err := <-done
	if !errors.Is(err, errs.ErrNoQuorum) || !strings.Contains(err.Error(), words) || errs.Hint(err) == "" {
		t.Errorf("%v, hint %q", err, errs.Hint(err))
	}
	if took := time.Since(begun); took > 7*time.Second { // five of them after it has lost its leader
		t.Errorf("it took %v", took)
	}
	if err := n.Serving(); errors.Is(err, proxy.ErrLeaving) {
		t.Errorf("it still thinks so: %v", err)
	}
}

// stuckLab is a cluster of two in which a handler runs on n until end is closed.
func stuckLab(t *testing.T) (l *lab.Lab, ctx context.Context, n *node.Node, other string, end chan struct{}) {
	t.Helper()
	end = make(chan struct{})
	l, ctx = launch(t, lab.Options{Program: handling("stuck", stuck{end})}, labtest.Names(2)...)
	id, err := l.Owner(0)
	must(t, err)
	n, other = l.Node(id), labtest.Others(l, id)[0]
	_, err = l.Discord().Say(sim.Say{Content: "x"})
	must(t, err)
	wait.Until(t, "a handler runs", func() (ok bool) {
		n.View(func(s *fsm.State) {
			sh := s.Bot("default").Shards()[0]
			ok = sh.RunBy(n.Self()) > 0
		})
		return ok
	})
	return l, ctx, n, other, end
}

// TestLeavingWithoutAQuorum ends soon and says what was done, whether the quorum is
// missing from the beginning or is lost in the middle.
func TestLeavingWithoutAQuorum(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx, n, other, _ := stuckLab(t)
		soonGivesUp(ctx, t, n, func() {
			wait.Until(t, "it is leaving", func() bool { return errors.Is(n.Serving(), proxy.ErrLeaving) })
			l.Kill(other)
		}, "shards may already have moved")
		soonGivesUp(ctx, t, n, func() {}, "nothing was done")
		must(t, l.Restart(ctx, other))
		must(t, l.WaitServing(ctx))
	})
}

// TestTheOnlyVoterStays: a node that nobody else could lead after is told so, rather
// than hand its shards over and wait for ever.
func TestTheOnlyVoterStays(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike")
		_, n := labtest.Leader(ctx, t, l)
		id, other := labtest.Follower(ctx, t, l)
		must(t, n.Admin().Nodes.SetVoter(ctx, id, false))
		if err := n.Leave(ctx); !errors.Is(err, errs.ErrRefused) || errs.Hint(err) == "" {
			t.Errorf("the only voter leaves: %v", err)
		}
		if err := n.Serving(); errors.Is(err, proxy.ErrLeaving) {
			t.Error("it thinks that it leaves")
		}
		must(t, n.Admin().Nodes.SetVoter(ctx, id, true))
		must(t, n.Leave(ctx))
		must(t, other.Sync(ctx))
	})
}

// TestWhoIsNeededStays: with one of three down, the second doesn't take the majority along
// when it leaves, or when its vote is taken away.
func TestWhoIsNeededStays(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		l.Kill("joe")
		_, err := l.WaitLeader(ctx)
		must(t, err)
		mike, robert := l.Node("mike"), l.Node("robert")
		for what, err := range map[string]error{"leave": mike.Leave(ctx), "demote": robert.Admin().Nodes.SetVoter(ctx,
			"mike", false), "remove": robert.Admin().Nodes.RemoveNode(ctx, "mike", true)} {
			if !errors.Is(err, errs.ErrRefused) || !strings.Contains(err.Error(), "(unavailable voters: joe)") ||
				errs.Hint(err) == "" {
				t.Errorf("%s: %v", what, err)
			}
		}
		must(t, robert.Admin().Nodes.RemoveNode(ctx, "joe", false))
		must(t, mike.Leave(ctx))
		must(t, robert.Sync(ctx))
	})
}

// TestALeaveBesideAnother: one that is given up, as by its time, doesn't have the node
// take back what another, begun later, is handing over.
func TestALeaveBesideAnother(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		_, ctx, n, _, end := stuckLab(t)
		first, giveUp := context.WithCancel(ctx)
		leaves := make(chan error, 2)
		leave := func(ctx context.Context, of int32) {
			go func() { leaves <- n.Leave(ctx) }()
			wait.Until(t, "it is leaving", func() bool { return memberOf(n).HandOvers() == of })
		}
		leave(first, 1)
		leave(ctx, 2)
		giveUp()
		if err := <-leaves; err == nil {
			t.Error("the leave that was given up has left")
		}
		if err := n.Serving(); !errors.Is(err, proxy.ErrLeaving) {
			t.Errorf("it leaves no more: %v", err)
		}
		close(end)
		if err := <-leaves; err != nil {
			t.Errorf("the other: %v", err)
		}
	})
}
