package node_test

import (
	"context"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestWrongToken: a token that Discord refuses isn't told as a Discord that can't be reached, and the
// cure is one that a cluster without TLS takes.
func TestWrongToken(t *testing.T) {
	t.Parallel()
	core, logs := observer.New(zapcore.DebugLevel)
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1, OneToken: true},
		Program: func(string) node.Program { return node.Program{Intents: discord.IntentsDefault} },
		Fatal:   func(id string, err error) { t.Errorf("%s: %v", id, err) },
		Logger:  func(string) *zap.Logger { return zap.New(core) },
		Tune:    func(_ string, o *node.Options) { o.Bots[0].Token = "wrong" },
	})
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, l.Add(ctx, "joe"))
	problem(ctx, t, l, "bot_refused", "401", "BOTNODE_TOKEN")
	coded := func(code string) int { return logs.FilterField(zap.String("code", code)).Len() }
	until(ctx, t, "it is tried again", func() bool { return logs.FilterMessage("failed to fetch the session start limit").Len() >= 2 })
	until(ctx, t, "the log says so", func() bool { return coded("bot_refused") == 1 })
	if n := coded("discord_unreachable"); n != 0 {
		t.Errorf("%d lines say that Discord can't be reached", n)
	}
}
