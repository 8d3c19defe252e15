package author

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// greeter is a bot with one command.
func greeter(guilds ...sim.ID) *botnode.Bot {
	b := botnode.New()
	botnode.Slash(b, "greet", "Greets", func(i *botnode.Interaction, _ struct{}) error {
		return i.Reply("hello")
	})
	var in []snowflake.ID
	for _, g := range guilds {
		in = append(in, snowflake.ID(g))
	}
	b.CommandsIn(in...)
	return b
}

// TestCommandsStayAtDiscord: whatever takes them away, they come back, and the Entry Point
// command of an Activity stays.
func TestCommandsStayAtDiscord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, just(greeter()), setup{limits: true, discord: sim.Options{EntryPoint: true}})
		have := func(what string, scope sim.ID, names ...string) {
			t.Helper()
			wait.Until(t, what, func() bool { return slices.Equal(c.sim.Commands(scope), names) })
		}
		have("registered beside the Entry Point command", 0, "greet", "launch")
		wait.Until(t, "that is noted", func() bool { return len(c.notedScopes()) == 1 })

		before, seen := len(puts(c.sim)), c.served("commands.list")
		c.restart("joe")
		wait.Until(t, "the next leader has looked", func() bool { return c.served("commands.list") > seen })
		time.Sleep(time.Second)
		c.Kill("joe")
		if len(puts(c.sim)) != before {
			t.Errorf("commands that Discord had were registered again: %v", puts(c.sim))
		}

		c.inject(sim.Fault{Kind: "delete_commands"})
		c.restart("joe")
		have("after somebody deleted them", 0, "greet")

		home := c.sim.GuildIDs()[0]
		c.newBot = just(greeter(home))
		c.restart("joe")
		have("in a guild", home, "greet")
		have("and globally no more", 0)
		c.settle()
		must(t, c.sim.RemoveGuild(home))
		must(t, c.sim.Invite(home))
		have("after the bot was thrown out and invited again", home, "greet")
	})
}

// TestUnregisteredCommandsAreAProblem: the status says what Discord has against them, and
// one guild's trouble isn't another's.
func TestUnregisteredCommandsAreAProblem(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		bad, choices := greeter(), []dgo.ApplicationCommandOptionChoiceString{{Name: "Spam", Value: "spam"}}
		untyped.Slash(bad, dgo.SlashCommandCreate{Name: "warn", Description: "Warns", Options: []dgo.ApplicationCommandOption{
			dgo.ApplicationCommandOptionString{Name: "why", Description: "Why", Choices: choices},
		}}, func(*botnode.Interaction) error { return nil })
		choices[0].Name = "" // after the check of Slash: it stands for a rule that only Discord knows
		c := start(t, just(bad), setup{})
		says := func(want string) {
			t.Helper()
			wait.For(t, "the status says "+want, func() error {
				said := c.problem("commands_not_registered").Message
				return wait.That(strings.HasSuffix(said, want), "it says %q", said)
			})
		}
		says("globally: Invalid Form Body (50035): " +
			"warn.options.why.choices.0.name: Must be between 1 and 100 in length.")

		home, strange := c.sim.GuildIDs()[0], sim.ID(1)
		c.newBot = just(greeter(strange, home))
		c.restart("joe")
		says("in guild 1: Missing Access (50001)")
		if !slices.Equal(c.sim.Commands(home), []string{"greet"}) {
			t.Errorf("the guild that the bot is in has %v", c.sim.Commands(home))
		}
	})
}

// Three nodes register the commands once, and a new leader doesn't do it again;
// a changed definition is registered once, too.
func TestCommandsAreRegisteredOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, commandBot, setup{})
		// The first attempts fail: it is done again.
		c.inject(sim.Fault{Kind: "rest_error", Bucket: "commands.put", Status: 500, Count: 4})
		c.add("joe", "mike", "robert")
		wait.Until(t, "the commands are registered", func() bool { return len(c.notedScopes()) == 1 })

		looked := c.served("applications.me")
		dead, _ := c.leader()
		c.Kill(dead)
		wait.Until(t, "the new leader has looked", func() bool { return c.served("applications.me") > looked })
		time.Sleep(time.Second)
		if got := puts(c.sim); len(got) != 1 || got[0] != "/applications/"+sim.BotID.String()+"/commands" {
			t.Errorf("after the leader's death the commands were registered by %v", got)
		}

		// A new version of the program, one node after the other. The dead one is first: until then none is healthy.
		home := c.sim.GuildIDs()[0]
		c.newBot = func() *botnode.Bot {
			b := commandBot()
			b.CommandsIn(snowflake.ID(home))
			return b
		}
		for _, id := range append([]string{dead}, c.Living()...) {
			c.restart(id)
			wait.Until(t, "the cluster is healthy", func() bool { return c.status().Health == "ok" })
		}
		wait.Until(t, "the new definitions are registered", func() bool {
			return slices.Equal(c.notedScopes(), []string{home.String()})
		})
		if got := puts(c.sim); len(got) != 3 { // one for the guild, one that empties the global scope
			t.Errorf("after the upgrade: %v", got)
		}
	})
}

// notedScopes lists the scopes whose commands the store calls registered.
func (c *cluster) notedScopes() []string {
	const notes = "botnode/commands/"
	return read(c, func(b *fsm.Bot) (scopes []string) {
		for key := range b.KVScan(notes, "") {
			scopes = append(scopes, strings.TrimPrefix(key, notes))
		}
		return scopes
	})
}

// served counts the successful requests of a bucket.
func (c *cluster) served(bucket string) int {
	other := func(r sim.Request) bool { return r.Bucket != bucket || r.Status != http.StatusOK }
	return len(slices.DeleteFunc(c.sim.Ledger().Requests(), other))
}

// puts lists the bulk overwrites that Discord took.
func puts(s *sim.Server) (paths []string) {
	for _, r := range s.Ledger().Requests() {
		if r.Method == "PUT" && strings.HasSuffix(r.Path, "/commands") && r.Status == 200 {
			paths = append(paths, strings.TrimPrefix(r.Path, "/api/v10"))
		}
	}
	return paths
}
