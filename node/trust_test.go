package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/transport"
)

// awaitEpoch waits until all nodes that are up are through the rotation to an epoch.
func awaitEpoch(t *testing.T, l *lab.Lab, epoch uint64) {
	t.Helper()
	for _, id := range l.Living() {
		wait.Until(t, fmt.Sprintf("%s at epoch %d", id, epoch), labtest.Rotated(l.Node(id), epoch))
	}
}

func TestClusterWithTLSSurvivesItsLeaderAndARotation(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		labtest.Put(ctx, t, l, "a")
		for _, id := range l.Living() {
			s := l.Node(id).Keys().TLS()
			if !s.Enabled || s.Epoch != 1 || len(s.Members) != 3 || len(s.Authorities) != 1 {
				t.Errorf("%s: %+v", id, s)
			}
		}
		leader, _, _ := l.Leader()
		l.Kill(leader)
		wait.Until(t, "another leader", func() bool { id, _, ok := l.Leader(); return ok && id != leader })
		labtest.Put(ctx, t, l, "b")

		// A rotation waits for the node that is down.
		_, n, _ := l.Leader()
		must(t, n.Keys().RotateTLS(ctx))
		wait.Until(t, "those that are up have the new keys", func() bool {
			have := 0
			for _, m := range n.Keys().TLS().Members {
				if m.Holds == 2 {
					have++
				}
			}
			return have == 2
		})
		if s := n.Keys().TLS(); s.Epoch != 1 || s.Next != 2 {
			t.Errorf("it didn't wait: %+v", s)
		}
		if err := n.Keys().RotateTLS(ctx); !errors.Is(err, errs.ErrRefused) {
			t.Errorf("a second rotation: %v", err)
		}
		labtest.Put(ctx, t, l, "c")
		must(t, l.Restart(ctx, leader))
		awaitEpoch(t, l, 2)
		labtest.Put(ctx, t, l, "d")
		// Everything by the new keys alone, on every node: they dial each other anew.
		for i := range 3 {
			restart(ctx, t, l, name(i))
		}
		labtest.Put(ctx, t, l, "e")
		must(t, l.Add(ctx, "node4"))
		labtest.Put(ctx, t, l, "f")
	})
}

// TestRotationsOneAfterTheOther leaves nothing behind: each ends by itself.
func TestRotationsOneAfterTheOther(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 2, nil)
		for epoch := uint64(2); epoch <= 5; epoch++ {
			must(t, l.Node(name(int(epoch)%2)).Keys().RotateTLS(ctx))
			awaitEpoch(t, l, epoch)
			labtest.Put(ctx, t, l, fmt.Sprint(epoch))
		}
	})
}

// TestWhoMayJoin has machines without a token, with another cluster's, with a
// revoked one, and with a good one under the id of a node that is up.
func TestWhoMayJoin(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 2, nil)
		other, _ := secureLab(t, 1, nil)
		n := l.Node("node1")
		good := labtest.JoinToken(ctx, t, n, time.Minute).Token
		void := labtest.JoinToken(ctx, t, n, time.Minute)
		revoked := void.Token
		must(t, apiOf(t, n).RevokeJoinToken(ctx, void.ID))
		foreign := labtest.JoinToken(ctx, t, other.Node("node1"), time.Minute).Token
		parts := strings.Split(good, ".")
		forged := strings.Join([]string{parts[0], parts[1], parts[2], strings.Split(revoked, ".")[3]}, ".")
		for what, c := range map[string]struct {
			id, token string
			words     string
		}{
			"no token":                         {"a", "", "a join token is required"},
			"no token at all":                  {"a", "x", "not a join token"},
			"a revoked token":                  {"a", revoked, "invalid or has expired"},
			"another secret":                   {"a", forged, "invalid or has expired"},
			"another cluster's token":          {"a", foreign, "for another cluster"},
			"the id of a node that is up":      {"node2", good, "is up"},
			"the id of the node that is asked": {"node1", good, "already in use"},
		} {
			err := l.TryJoin(ctx, c.id, c.token)
			if err == nil || !strings.Contains(err.Error(), c.words) {
				t.Errorf("%s: %v, want %q", what, err, c.words)
			}
		}
		used := uint64(0)
		tokens, err := apiOf(t, n).JoinTokens(ctx)
		must(t, err)
		for _, k := range tokens {
			used += k.Used
		}
		if used != 1 { // by node2
			t.Errorf("tokens: %+v", tokens)
		}
	})
}

// TestARemovedNodeIsShutOut: its certificate is worth nothing any more, whatever
// is still on its disk.
func TestARemovedNodeIsShutOut(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		log := logtest.New(t)
		l, ctx := secureLab(t, 3, func(id string, o *node.Options) { o.Logger = log.Logger(id) })
		_, n := labtest.Leader(ctx, t, l)
		gone, _ := labtest.Follower(ctx, t, l)
		l.Kill(gone)
		wait.Until(t, "the removal", func() bool { return n.Admin().Nodes.RemoveNode(ctx, gone, false) == nil })
		for _, id := range l.Living() {
			wait.Until(t, "the removal at "+id, func() bool { return len(l.Node(id).Keys().TLS().Members) == 2 })
		}
		counted, stop := context.WithCancel(ctx)
		restarted := make(chan error, 1)
		go func() { restarted <- l.Restart(counted, gone) }()
		wait.Until(t, "the removed node is told why", func() bool {
			return strings.Contains(fmt.Sprint(log.Since(0)), gone+" was removed from the cluster")
		})
		stop()
		if err := <-restarted; err == nil {
			t.Error("the cluster counts on a node that was removed")
		}
		if n.Linked(l.Node(gone).Self()) {
			t.Error("the leader speaks to it")
		}
	})
}

// TestALiveNodeIsRemovedByForceAlone: it would go on, without a cluster.
func TestALiveNodeIsRemovedByForceAlone(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		_, n := labtest.Leader(ctx, t, l)
		victim, _ := labtest.Follower(ctx, t, l)
		if err := n.Admin().Nodes.RemoveNode(ctx, victim, false); !errors.Is(err, errs.ErrRefused) ||
			!strings.Contains(err.Error(), "is still up") {
			t.Errorf("without force: %v", err)
		}
		must(t, n.Admin().Nodes.RemoveNode(ctx, victim, true))
		wait.Until(t, "the removal", func() bool { return len(n.Keys().TLS().Members) == 2 })
		l.Kill(victim)
	})
}

// TestARemovedNodeThatRunsOnIsCutOff removes a node whose process doesn't mind,
// and goes on calling over the connection that it has.
func TestARemovedNodeThatRunsOnIsCutOff(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		_, n := labtest.Leader(ctx, t, l)
		gone, removed := labtest.Follower(ctx, t, l)
		must(t, removed.Ask(ctx, n.Addr()))
		wait.Until(t, "the removal", func() bool { return n.Admin().Nodes.RemoveNode(ctx, gone, true) == nil })
		wait.Until(t, "a refusal", func() bool { return errors.Is(removed.Ask(ctx, n.Addr()), transport.ErrUntrusted) })
	})
}
