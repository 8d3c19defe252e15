package node_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/lab"
)

// layout waits until the bot has so many shards, and all are connected.
func layout(ctx context.Context, t *testing.T, l *lab.Lab, want int) {
	t.Helper()
	wait.Until(t, "the shards are ready", func() bool {
		all := shards(ctx, t, l)
		return len(all) == want && !slices.ContainsFunc(all, func(sh api.Shard) bool { return sh.State != "ready" || sh.Total != want })
	})
	must(t, l.WaitSettled(ctx))
}

// TestTooManyGuilds: Discord begins no session for a shard with more than it allows. The command
// that the status names helps, be it beside the sessions that the bot has, or in their place.
func TestTooManyGuilds(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := greeter(t, logtest.New(t), sim.Options{Guilds: 2, Members: 3, MaxGuildsPerShard: 3,
			MaxConcurrency: 16}, discord.EventMessageCreate, discord.IntentsDefault)
		must(t, l.WaitSettled(ctx))
		invite := func(guilds int) {
			for range guilds {
				l.Discord().AddGuild(3)
			}
			must(t, l.WaitSettled(ctx))
		}
		ops := l.Node("joe").Admin().Sessions
		invite(2)
		begun := time.Now()
		sh, err := ops.RenewShard(ctx, "default", 0)
		if err != nil || !sh.Succeeding || time.Since(begun) > 5*time.Second {
			t.Errorf("%+v, %v after %v", sh, err, time.Since(begun))
		}
		problem(ctx, t, l.Node("joe"), "successor_refused", "4011", "`botnode reshard --to 2`")
		_, err = ops.Reshard(ctx, "default", api.ReshardRequest{To: 2})
		must(t, err)
		layout(ctx, t, l, 2)

		invite(4)
		must(t, l.Discord().Inject(sim.Fault{Kind: "invalid"}))
		// While one shard still has its session, the hint begins with another step.
		problem(ctx, t, l.Node("joe"), "bot_refused", "4011", "; `botnode config set shards=4`")
		configure(ctx, t, l, func(c *fsm.Config) { c.Shards = "4" })
		layout(ctx, t, l, 4)
		must(t, l.View(func(b *fsm.Bot) {
			if b.GapCount != 4 {
				t.Errorf("gaps %+v", b.Gaps)
			}
		}))
	})
}

// TestRestoredNumberOfShards: a backup is older than the number of shards that Discord takes.
func TestRestoredNumberOfShards(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := greeter(t, logtest.New(t), sim.Options{Guilds: 2, Members: 3, MaxGuildsPerShard: 3,
			MaxConcurrency: 16}, discord.EventMessageCreate, discord.IntentsDefault)
		must(t, l.WaitSettled(ctx))
		file := save(t, ctx, l.Node("joe"))
		for range 2 {
			l.Discord().AddGuild(3)
		}
		_, err := restore(ctx, l.Node("joe"), file, api.RestoreOptions{ClusterID: l.Node("joe").ClusterID()})
		must(t, err)
		problem(ctx, t, l.Node("joe"), "bot_refused", "4011", "`botnode config set shards=2`")
		configure(ctx, t, l, func(c *fsm.Config) { c.Shards = "2" })
		layout(ctx, t, l, 2)
	})
}
