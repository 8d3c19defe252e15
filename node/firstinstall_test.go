package node_test

import (
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestFirstInstallIsQuiet: three nodes start without a token, form a cluster, get the token, and connect nine shards to
// a Discord that has its usual rate limits. Nothing warns, and no shard fails over.
func TestFirstInstallIsQuiet(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ids := []string{"joe", "mike", "robert"}
		core, logs := observer.New(zap.InfoLevel)
		l, ctx := labtest.New(t, lab.Options{
			TLS:     true,
			Discord: sim.Options{Latency: -1, Shards: 9, MaxConcurrency: 9},
			Logger:  loggingTo(core),
			Tune: func(_ string, o *node.Options) {
				o.Bots[0].Token, o.SyncNodes, o.SyncTimeout = "", ids, time.Minute
			},
		})
		founded := make(chan error, 1)
		go func() { founded <- l.Add(ctx, ids[0]) }() // it returns once the node has a token
		wait.Until(t, "the first node asks for the token", func() bool {
			return logs.FilterField(zap.String("code", "no_bot_token")).Len() > 0 && l.Node(ids[0]).Keys().Ready()
		})
		for _, id := range ids[1:] {
			must(t, l.Add(ctx, id))
		}
		setToken(ctx, t, l.Node(ids[0]), l.Discord().Token())
		must(t, <-founded)
		must(t, l.WaitSettled(ctx))

		for _, line := range logs.All() {
			if line.Level >= zap.WarnLevel {
				t.Errorf("%s: %v", line.Message, line.ContextMap())
			}
		}
		v, err := l.Node(ids[0]).Overview(ctx)
		must(t, err)
		for _, h := range v.Timeline {
			if h.Kind == api.HappenedTakeover {
				t.Errorf("the timeline has %+v", h)
			}
		}
	})
}
