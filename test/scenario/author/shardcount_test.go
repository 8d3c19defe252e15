package author

import (
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestWrongNumberOfShards: Discord refuses it, the status says so and what helps, and the bot runs
// once it is corrected.
func TestWrongNumberOfShards(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, botnode.New, setup{
			discord: sim.Options{ShardMultiple: 2}, tune: func(o *node.Options) { o.Bots[0].Seed.Shards = "3" },
		})
		c.add("joe")
		c.wantProblem("bot_refused", []string{"4010", "3 shards"}, "`botnode config set shards=auto`")
		c.configure(func(config *fsm.Config) { config.Shards = "2" })
		wait.Until(t, "both shards are ready", func() bool {
			st := c.status()
			return len(st.Shards) == 2 && st.Bots[0].ShardsByState["ready"] == 2 && st.Bots[0].Fatal == ""
		})
		if n := len(c.sim.LiveSessions()); n != 2 {
			t.Errorf("%d sessions", n)
		}
	})
}
