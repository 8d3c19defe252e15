package cluster_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/leak"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/lab"
)

func TestMain(m *testing.M) { os.Exit(leak.Check(m.Run())) }

// memberOf returns a node's membership.
func memberOf(n *node.Node) *cluster.Member {
	m, _ := n.Admin().Member.(*cluster.Member)
	return m
}

// launch starts a cluster of the given nodes, and waits until its shards have settled.
func launch(t *testing.T, o lab.Options, ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	o.Discord, o.Logger = labtest.Unlimited(o.Discord), logtest.New(t).Logger
	return labtest.Settled(t, o, ids...)
}

// tuned starts a cluster with two shards, on disk unless dir is "". tune may change the nodes' options.
func tuned(t *testing.T, dir string, tune func(string, *node.Options), ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	return launch(t, lab.Options{Dir: dir, Tune: tune, Discord: sim.Options{Shards: 2, MaxConcurrency: 2}}, ids...)
}

// withTLS starts a cluster of node1, node2 and so on, with TLS between them.
func withTLS(t *testing.T, nodes int, tune func(string, *node.Options)) (*lab.Lab, context.Context) {
	t.Helper()
	return launch(t, lab.Options{TLS: true, Tune: tune}, labtest.Names(nodes)...)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startAlone starts a node that its cluster doesn't count on then.
func startAlone(ctx context.Context, l *lab.Lab, id string) *node.Node {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_ = l.Restart(ctx, id) // it waits in vain until the cluster counts on the node
	return l.Node(id)
}
