package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/proxy"
)

// withWorker starts a node of a new bot with the default intents.
func withWorker(t *testing.T, hasWorker bool) (*lab.Lab, context.Context) {
	t.Helper()
	l, ctx := labtest.New(t, lab.Options{
		Discord: sim.Options{Latency: -1, IdentifyWindow: time.Nanosecond},
		Tune:    func(_ string, o *node.Options) { o.Bots[0].HasWorker = hasWorker },
	}, "joe")
	wait.Until(t, "the bot has its shard", func() bool { return len(shards(ctx, t, l)) > 0 })
	return l, ctx
}

// configOf returns the bot's configuration and its revision.
func configOf(t *testing.T, l *lab.Lab) (c fsm.Config, rev uint64) {
	t.Helper()
	must(t, l.View(func(b *fsm.Bot) { c, rev = b.Config, b.ConfigRev }))
	return c, rev
}

// TestFirstSessionHasTheWorkersIntents, so that one IDENTIFY does; asking again changes nothing.
func TestFirstSessionHasTheWorkersIntents(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const want = discord.IntentGuilds | discord.IntentGuildPresences
		l, ctx := withWorker(t, true)
		must(t, l.Node("joe").FollowIntents(ctx, "default", want))
		live, identifies := l.Discord().LiveSessions(), l.Discord().Ledger().Identifies()
		if len(identifies) != 1 || len(live) != 1 || discord.Intents(live[0].Intents) != discord.IntentsDefault|want {
			t.Errorf("%d IDENTIFYs, sessions %+v", len(identifies), live)
		}
		config, rev := configOf(t, l)
		if config.Caches["presences"].Mode != "bounded" {
			t.Errorf("presences aren't cached: %+v", config.Caches)
		}
		must(t, l.Node("joe").FollowIntents(ctx, "default", want))
		must(t, l.Node("joe").FollowIntents(ctx, "default", discord.IntentGuilds))
		if _, now := configOf(t, l); now != rev {
			t.Errorf("revision %d after %d", now, rev)
		}
	})
}

// TestIntentsFollowTheWorker of a running bot, without a gap, and only once the portal allows them.
func TestIntentsFollowTheWorker(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const members = discord.IntentGuildMembers
		l, ctx := withWorker(t, false)
		must(t, l.WaitSettled(ctx))
		l.Discord().DisallowIntents(int64(members))
		err := l.Node("joe").FollowIntents(ctx, "default", members|discord.IntentMessageContent)
		if !errors.Is(err, proxy.ErrIntentRefused) ||
			!strings.Contains(err.Error(), "guild_members: enable Server Members Intent on") {
			t.Fatalf("with the switch off: %v", err)
		}
		if _, rev := configOf(t, l); rev != 1 || len(l.Discord().Ledger().Identifies()) != 1 {
			t.Errorf("a refusal has changed the configuration (revision %d), or cost a session start", rev)
		}

		l.Discord().DisallowIntents(0)
		must(t, l.Node("joe").FollowIntents(ctx, "default", members))
		must(t, l.View(func(b *fsm.Bot) {
			if has := discord.Intents(b.Shards()[0].Intents); has != discord.IntentsDefault|members || b.GapCount != 0 {
				t.Errorf("intents %v, %d gaps", has, b.GapCount)
			}
		}))
	})
}

// TestGatewayRefusesTheWorkersIntents although the application's flags allow them: the configuration is as before,
// the old session serves, and the next copy costs no session start.
func TestGatewayRefusesTheWorkersIntents(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const members = discord.IntentGuildMembers
		l, ctx := withWorker(t, false)
		must(t, l.WaitSettled(ctx))
		before := shards(ctx, t, l)[0].SessionID
		l.Discord().DisallowIntents(int64(members))
		l.Node("joe").AllowAllIntents("default")
		for range 2 {
			if err := l.Node("joe").FollowIntents(ctx, "default", members); !errors.Is(err, proxy.ErrIntentRefused) {
				t.Fatal(err)
			}
		}
		if config, rev := configOf(t, l); discord.Intents(config.Intents) != discord.IntentsDefault || rev != 3 {
			t.Errorf("intents %v at revision %d", discord.Intents(config.Intents), rev)
		}
		if sh := shards(ctx, t, l)[0]; sh.SessionID != before || sh.State != "ready" || sh.Succeeding {
			t.Errorf("%+v", sh)
		}
	})
}
