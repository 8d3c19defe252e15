package author

import (
	"cmp"
	"slices"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestAnotherDiscord: a node that is started for another Discord than its cluster's says so in the
// status and in the log, and what it names takes the bot there, with its commands.
func TestAnotherDiscord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		elsewhere := ""
		c := start(t, func() *botnode.Bot { return greeter() }, setup{tune: func(o *node.Options) {
			o.Bots[0].Seed.API = cmp.Or(elsewhere, o.Bots[0].Seed.API)
		}})
		if c.warnings("config_differs").Len() != 0 {
			t.Error("a difference before there was one")
		}
		other := sim.New(sim.Options{Listener: simtest.Listen(t, c.Net().Host())})
		must(t, other.Start())
		defer other.Close()

		elsewhere = other.APIURL()
		c.restart("joe")
		hint := "`botnode config set discord_api=" + elsewhere + "`"
		c.wantProblem("config_differs", []string{c.sim.APIURL(), elsewhere}, hint)
		wait.Until(t, "the log says so", func() bool { return c.warnings("config_differs").Len() == 1 })
		c.configure(func(config *fsm.Config) { config.API = elsewhere })
		sh, err := c.Node("joe").Admin().Sessions.RenewShard(c.ctx, "default", 0)
		if err != nil || sh.State != "ready" {
			t.Fatalf("%+v, %v", sh, err)
		}
		wait.Until(t, "the bot is there", func() bool {
			return len(other.LiveSessions()) == 1 && slices.Equal(other.Commands(sim.ID(0)), []string{"greet"})
		})
		if p := c.problem("config_differs"); p.Code != "" {
			t.Errorf("the status still says %s", p.Message)
		}
	})
}
