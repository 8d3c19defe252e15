package node_test

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestWrongToken: a token that Discord refuses isn't told as a Discord that can't be reached, and the
// cure is one that a cluster without TLS takes.
func TestWrongToken(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		core, logs := observer.New(zapcore.DebugLevel)
		l, ctx := labtest.New(t, lab.Options{
			Discord: sim.Options{Latency: -1, OneToken: true},
			Logger:  loggingTo(core),
			Tune:    func(_ string, o *node.Options) { o.Bots[0].Token = "wrong" },
		}, "joe")
		problem(ctx, t, l.Node("joe"), "bot_refused", "401", "BOTNODE_TOKEN")
		coded := func(code string) int { return logs.FilterField(zap.String("code", code)).Len() }
		wait.Until(t, "it is tried again", func() bool {
			return logs.FilterMessage("failed to fetch the session start limit").Len() >= 2
		})
		wait.Until(t, "the log says so", func() bool { return coded("bot_refused") == 1 })
		if n := coded("discord_unreachable"); n != 0 {
			t.Errorf("%d lines say that Discord can't be reached", n)
		}
	})
}
