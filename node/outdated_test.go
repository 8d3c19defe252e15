package node_test

import (
	"context"
	"sync/atomic"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

func TestAnOutdatedNodeGivesUpAllWorkOfItsProgram(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var working atomic.Int32 // node1's functions
		work := func(ctx context.Context) error {
			working.Add(1)
			defer working.Add(-1)
			<-ctx.Done()
			return ctx.Err()
		}
		l, ctx := tuned(t, "", func(id string, o *node.Options) {
			if id == "node1" {
				o.Bots[0].Lead = func(ctx context.Context, _ *node.Node, _ *zap.Logger) { _ = work(ctx) }
			}
		}, "node1", "node2")
		job, endJob := context.WithCancel(ctx)
		defer endJob()
		go func() { _ = l.Node("node1").UnlessOutdated(job, work) }()
		has := func(shards int, isLeader bool, functions int32) {
			t.Helper()
			wait.For(t, "the work of node1", func() error {
				n := labtest.Status(ctx, t, l.Node("node2")).Nodes[0]
				isRight := n.Shards == shards && (n.State == "leader") == isLeader && working.Load() == functions
				return wait.That(isRight, "%d functions run on %+v", working.Load(), n)
			})
		}
		has(1, true, 2)

		must(t, l.Node("node2").Admin().Builds.MarkOutdated(ctx, "node1", true))
		has(0, false, 0)
		problem(ctx, t, l.Node("node2"), "node_outdated", "node1", "`botnode restart`")

		must(t, l.Node("node2").Admin().Builds.MarkOutdated(ctx, "node1", false))
		has(1, false, 1)
	})
}
