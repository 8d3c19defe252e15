package author

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestSilentKind: Discord tells one of two shards of everything but messages. The status says so
// after ten minutes, and the shard's next session, which begins by itself, has them again.
func TestSilentKind(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const guilds = 80
		c := start(t, botnode.New, setup{
			discord: sim.Options{Shards: 2, Guilds: guilds, Members: 2},
			tune:    func(o *node.Options) { o.RenewSilent = true },
		})
		pass := func(minutes int) { // in each of which every guild has a message
			for range minutes {
				must(t, c.sim.StartLoad(sim.Load{Kind: "message", Rate: 1e6, N: guilds}).Wait())
				c.settle()
				c.Skip(time.Minute)
			}
		}
		pass(70)
		c.inject(sim.Fault{Kind: "withhold", Event: discord.EventMessageCreate, Shard: new(1), On: true})
		pass(5)
		if p := c.problem("events_missing"); p.Code != "" {
			t.Errorf("after five minutes: %s", p.Message)
		}
		pass(7)
		c.wantProblem("events_missing", []string{"shard 1 ", "MESSAGE_CREATE"}, "`botnode shard renew 1`")
		wait.Until(t, "another session has taken over", func() bool {
			renewed := func(sh fsm.Shard) bool { return sh.Key.Index == 1 && sh.Sessions == 2 }
			return slices.ContainsFunc(read(c, (*fsm.Bot).Shards), renewed)
		})
		pass(2)
		wait.Until(t, "nothing is missing", func() bool { return c.problem("events_missing").Code == "" })
		if n := c.sim.Ledger().Summary().Identifies; n != 3 {
			t.Errorf("%d IDENTIFYs, want one more than the bot has shards", n)
		}
	})
}
