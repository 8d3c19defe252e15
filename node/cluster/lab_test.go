package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/lab"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// memberOf returns a node's membership.
func memberOf(n *node.Node) *cluster.Member {
	m, _ := n.Admin().Member.(*cluster.Member)
	return m
}

// launch starts a cluster of the given nodes, and waits until its shards have settled.
func launch(t *testing.T, o lab.Options, ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	o.Discord.Latency, o.Discord.GlobalLimit, o.Discord.NoRouteLimits = -1, -1, true
	o.Logger = logtest.New(t).Logger
	o.Fatal = func(id string, err error) { t.Errorf("%s: %v", id, err) }
	if o.Program == nil {
		o.Program = func(string) node.Program { return node.Program{Intents: discord.IntentsDefault} }
	}
	l, err := lab.New(o)
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(func() {
		cancel()
		must(t, l.Close())
	})
	for _, id := range ids {
		must(t, l.Add(ctx, id))
	}
	must(t, l.WaitSettled(ctx))
	return l, ctx
}

// tuned starts a cluster with two shards, on disk unless dir is "". tune may change the nodes' options.
func tuned(t *testing.T, dir string, tune func(string, *node.Options), ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	return launch(t, lab.Options{Dir: dir, Tune: tune, Discord: sim.Options{Shards: 2, MaxConcurrency: 2}}, ids...)
}

// withTLS starts a cluster of node1, node2 and so on, with TLS between them.
func withTLS(t *testing.T, nodes int, tune func(string, *node.Options)) (*lab.Lab, context.Context) {
	t.Helper()
	var ids []string
	for i := range nodes {
		ids = append(ids, name(i))
	}
	return launch(t, lab.Options{TLS: true, Tune: tune}, ids...)
}

func name(i int) string { return fmt.Sprint("node", i+1) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// until polls a condition.
func until(ctx context.Context, t *testing.T, what string, ok func() bool) {
	t.Helper()
	if pause.Until(ctx, ok) != nil {
		t.Fatalf("never: %s", what)
	}
}

// startAlone starts a node that its cluster doesn't count on then.
func startAlone(ctx context.Context, l *lab.Lab, id string) *node.Node {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_ = l.Restart(ctx, id) // it waits in vain until the cluster counts on the node
	return l.Node(id)
}

// someFollower returns a node that doesn't lead.
func someFollower(t *testing.T, ctx context.Context, l *lab.Lab) *node.Node {
	t.Helper()
	leader, err := l.WaitLeader(ctx)
	must(t, err)
	for _, id := range l.Living() {
		if id != leader {
			return l.Node(id)
		}
	}
	t.Fatal("there is no follower")
	return nil
}
