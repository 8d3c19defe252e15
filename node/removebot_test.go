package node_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// withMusic adds a second bot to a node's settings. The simulated Discord takes it for the first.
func withMusic(o *node.Options) *node.Bot {
	music := *o.Bots[0]
	music.Name = "music"
	o.Bots = append(o.Bots, &music)
	return &music
}

// connections returns a condition: Discord has so many connected sessions.
func connections(l *lab.Lab, want int) func() bool {
	return func() bool {
		return len(slices.DeleteFunc(l.Discord().LiveSessions(), func(s sim.SessionState) bool { return !s.Connected })) == want
	}
}

// TestRemoveARunningBot removes a bot that all nodes have in their settings, one of them being down,
// and adds it again to processes that have run it before.
func TestRemoveARunningBot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var leading atomic.Int32
		sealed := false
		l, ctx := secureLab(t, 3, func(_ string, o *node.Options) {
			music := withMusic(o)
			music.Lead = func(ctx context.Context, _ *node.Node, _ *zap.Logger) {
				leading.Add(1)
				<-ctx.Done()
				leading.Add(-1)
			}
			if sealed {
				music.Token = ""
			}
		})
		one := l.Node("node1")
		api := apiOf(t, l.Node("node2"))
		api.Bot = "music"
		must(t, api.SetBotToken(ctx, l.Discord().Token()))
		sealed = true
		_, err := one.WriteKV(ctx, &fsm.KVWrite{Bot: "music", Change: fsm.KVChange{Key: "queue", Value: []byte("1")}})
		must(t, err)
		labtest.Put(ctx, t, l, "kept")
		l.Kill("node3")
		wait.Until(t, "both bots are connected", connections(l, 2))

		if err := api.RemoveBot(ctx, "musik"); !errors.Is(err, errs.ErrUnknownBot) {
			t.Errorf("a wrong name: %v", err)
		}
		must(t, api.RemoveBot(ctx, "music"))
		must(t, api.RemoveBot(ctx, "music")) // as a script does after an unknown outcome
		wait.Until(t, "the bot is off Discord", connections(l, 1))
		wait.Until(t, "its work at the leader ends", func() bool { return leading.Load() == 0 })

		// It has no token of the removed bot, registers all the same, and doesn't create it when it leads.
		must(t, l.Restart(ctx, "node3"))
		three := l.Node("node3")
		must(t, api.TransferLeadership(ctx, "node3"))
		wait.Until(t, "it leads", func() bool { return three.Term() != 0 })
		must(t, three.SetUp(ctx))
		st := problem(ctx, t, three, "bot_removed", "bot add music")
		if len(st.Bots) != 1 || three.Admin().Tokens.BotToken("music").Sealed {
			t.Errorf("%d bots; %+v", len(st.Bots), st.Problems)
		}
		wait.Until(t, "health", func() bool { st, _ := three.Status(ctx); return st.Health == "ok" })

		must(t, api.SetBotToken(ctx, l.Discord().Token()))
		must(t, api.AddBot(ctx, "music"))
		must(t, api.AddBot(ctx, "music"))
		wait.Until(t, "it is back", func() bool {
			st, _ := three.Status(ctx)
			return len(st.Bots) == 2 && st.Bots[1].ShardsByState["ready"] == 1 && leading.Load() == 1
		})
		three.View(func(s *fsm.State) {
			if _, kept := s.Bot("default").KVGet("kept"); !kept || s.Bot("music").KeyCount() != 0 {
				t.Errorf("the other bot has its key: %v; the new one has %d", kept, s.Bot("music").KeyCount())
			}
		})
	})
}

func TestABotThatNoNodeRuns(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		music := true
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) {
			if music {
				withMusic(o)
			}
		})
		l.Kill("node1")
		music = false
		must(t, l.Restart(ctx, "node1"))
		must(t, l.WaitSettled(ctx))
		one := l.Node("node1")
		st := problem(ctx, t, one, "bot_not_run", "botnode bot remove music")
		if st.Health != "degraded" {
			t.Errorf("%s: %+v", st.Health, st.Problems)
		}
		for _, p := range st.Problems {
			if strings.Contains(p.Message, "music") && p.Code != "bot_not_run" {
				t.Errorf("it also says %+v", p)
			}
		}
		api := apiOf(t, one)
		must(t, api.RemoveBot(ctx, "music"))
		wait.Until(t, "health", func() bool { st, _ := one.Status(ctx); return st.Health == "ok" })
		if err := api.AddBot(ctx, "music"); !errors.Is(err, errs.ErrUnknownBot) {
			t.Errorf("a bot that isn't in the settings: %v", err)
		}
	})
}

// TestShardsOfABotThatWasAddedAgain connects a shard by hand, whose epochs don't begin at 0 any more.
func TestShardsOfABotThatWasAddedAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) { withMusic(o).Seed.Shards = "manual" })
		client := apiOf(t, l.Node("node1"))
		client.Bot = "music"
		must(t, client.RemoveBot(ctx, "music"))
		must(t, client.AddBot(ctx, "music"))
		_, err := client.ConnectShard(ctx, "0", api.ConnectRequest{Of: 1})
		must(t, err)
		wait.Until(t, "both bots are connected", connections(l, 2))
	})
}

// TestRemovedBotComesBackOnlyWithAToken: without one, the node would run neither of its bots.
func TestRemovedBotComesBackOnlyWithAToken(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		sealed := false
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) {
			if music := withMusic(o); sealed {
				music.Token = ""
			}
		})
		client := apiOf(t, l.Node("node1"))
		client.Bot = "music"
		must(t, client.SetBotToken(ctx, l.Discord().Token()))
		sealed = true
		restart(ctx, t, l, "node1")
		must(t, l.WaitSettled(ctx))
		one := l.Node("node1")
		client = apiOf(t, one)
		client.Bot = "music"
		file := save(t, ctx, one)
		must(t, client.RemoveBot(ctx, "music"))
		wait.Until(t, "the bot is off Discord", connections(l, 1))
		added := client.AddBot(ctx, "music")
		_, restored := restore(ctx, one, file, api.RestoreOptions{})
		for what, err := range map[string]error{"add": added, "restore": restored} {
			if !errors.Is(err, errs.ErrRefused) || !strings.Contains(errs.Hint(err), "bot-token set --bot music") {
				t.Fatalf("%s: %v", what, err)
			}
		}
		must(t, client.SetBotToken(ctx, l.Discord().Token()))
		must(t, client.DropBotToken(ctx))
		must(t, client.SetBotToken(ctx, l.Discord().Token()))
		_, err := restore(ctx, one, file, api.RestoreOptions{})
		must(t, err)
		wait.Until(t, "both bots are ready", func() bool {
			st, _ := one.Status(ctx)
			return len(st.Bots) == 2 && st.Bots[0].ShardsByState["ready"] == 1 && st.Bots[1].ShardsByState["ready"] == 1
		})
	})
}
