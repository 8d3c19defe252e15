package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node"
)

// greeter is a bot with one command.
func greeter(guilds ...sim.ID) *botnode.Bot {
	b := botnode.New()
	b.Command(dgo.SlashCommandCreate{Name: "greet", Description: "Greets"}, func(i *botnode.Interaction) error { return i.Reply("hello") })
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
	t.Parallel()
	s := sim.New(sim.Options{Guilds: 2, Latency: -1, EntryPoint: true, IdentifyWindow: time.Millisecond})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	log, dir := zaptest.NewLogger(t, zaptest.Level(zap.WarnLevel)), t.TempDir()
	have := func(what string, scope sim.ID, names ...string) {
		t.Helper()
		until(t, ctx, what, func() bool { return slices.Equal(s.Commands(scope), names) })
	}
	looks := func() (n int) {
		for _, r := range s.Ledger().Requests() {
			if r.Bucket == "commands.list" && r.Status == 200 {
				n++
			}
		}
		return n
	}
	start := func(b *botnode.Bot) *node.Node {
		return startBot(t, s, b, "joe", dir, log, node.Options{Bootstrap: true})
	}

	n := start(greeter())
	have("registered beside the Entry Point command", 0, "greet", "launch")
	until(t, ctx, "that is noted", func() bool { _, scopes := noted(n); return len(scopes) == 1 })
	kill(t, n)

	before, seen := len(puts(s)), looks()
	n = start(greeter())
	until(t, ctx, "the next leader has looked", func() bool { return looks() > seen })
	kill(t, n)
	if len(puts(s)) != before {
		t.Errorf("commands that Discord had were registered again: %v", puts(s))
	}

	if err := s.Inject(sim.Fault{Kind: "delete_commands"}); err != nil {
		t.Fatal(err)
	}
	n = start(greeter())
	have("after somebody deleted them", 0, "greet")
	kill(t, n)

	home := s.GuildIDs()[0]
	n = start(greeter(home))
	defer func() { kill(t, n) }()
	have("in a guild", home, "greet")
	have("and globally no more", 0)
	waitGuilds(t, ctx, n, s)
	if err := s.RemoveGuild(home); err != nil {
		t.Fatal(err)
	}
	if err := s.Invite(home); err != nil {
		t.Fatal(err)
	}
	have("after the bot was thrown out and invited again", home, "greet")
}

// TestUnregisteredCommandsAreAProblem: the status says what Discord has against them, and
// one guild's trouble isn't another's.
func TestUnregisteredCommandsAreAProblem(t *testing.T) {
	t.Parallel()
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	home, strange := s.GuildIDs()[0], sim.ID(1)
	bad, choices := greeter(), []dgo.ApplicationCommandOptionChoiceString{{Name: "Spam", Value: "spam"}}
	bad.Command(dgo.SlashCommandCreate{Name: "warn", Description: "Warns", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionString{Name: "why", Description: "Why", Choices: choices},
	}}, func(*botnode.Interaction) error { return nil })
	choices[0].Name = "" // after the check of Command: it stands for a rule that only Discord knows
	for _, tt := range []struct {
		name string
		bot  *botnode.Bot
		want string
	}{
		{"a field", bad, "globally: Invalid Form Body (50035): warn.options.why.choices.0.name: Must be between 1 and 100 in length."},
		{"a guild without the bot", greeter(strange, home), "in guild 1: Missing Access (50001)"},
	} {
		n := startBot(t, s, tt.bot, "joe", t.TempDir(), zap.NewNop(), node.Options{Bootstrap: true})
		said := ""
		until(t, ctx, tt.name+" is a problem", func() bool {
			st, err := n.Status(ctx)
			if err != nil {
				return false
			}
			for _, p := range st.Problems {
				if p.Code == "commands_not_registered" {
					said = p.Message
				}
			}
			return said != ""
		})
		if !strings.HasSuffix(said, tt.want) {
			t.Errorf("%s: %s", tt.name, said)
		}
		kill(t, n)
	}
	if !slices.Equal(s.Commands(home), []string{"greet"}) {
		t.Errorf("the guild that the bot is in has %v", s.Commands(home))
	}
}
