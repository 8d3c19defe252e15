package author

import (
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// commandBot has a bit of everything.
func commandBot() *botnode.Bot {
	b := botnode.New()
	type greeting struct {
		Who   string `desc:"Whom"`
		Times int    `desc:"How often" default:"1"`
	}
	botnode.Slash(b, "greet", "Greets", func(i *botnode.Interaction, o greeting) error {
		return i.Reply(strings.TrimSpace(strings.Repeat("hello "+o.Who+" ", o.Times)))
	}, botnode.Complete("who", func(_ *botnode.Interaction, typed string) ([]dgo.AutocompleteChoiceString, error) {
		return []dgo.AutocompleteChoiceString{{Name: typed + "!", Value: "x"}}, nil
	}))
	botnode.Slash(b.Group("config", "Configures"), "set", "Sets", func(i *botnode.Interaction, _ struct{}) error {
		if err := i.Defer(true); err != nil {
			return err
		}
		if err := i.KV().Put("configured", []byte(i.User().ID.String())); err != nil {
			return err
		}
		text := "set"
		if _, err := i.Edit(dgo.MessageUpdate{Content: &text}); err != nil {
			return err
		}
		_, err := i.FollowUp(dgo.MessageCreate{Content: "and more"})
		return err
	})
	b.Component("vote/{id}", func(i *botnode.Interaction) error { return i.Reply("vote " + i.Var("id")) })
	b.Modal("form/{id}", func(i *botnode.Interaction) error {
		return i.RespondEphemeral("form " + i.Var("id") + " " + i.Submitted().Text("name"))
	})
	return b
}

// Each kind of interaction reaches its function and is answered.
func TestInteractionsAreRouted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, commandBot, setup{})
		score := func() sim.InteractionSummary { return c.sim.Ledger().Summary().Interactions }
		type d = map[string]any
		opt := func(name string, kind int, v any) d { return d{"name": name, "type": kind, "value": v} }
		for _, tt := range []struct {
			name string
			in   sim.Interact
			want string // of the answer; "" for none that is a message
		}{
			{"command", sim.Interact{Name: "greet",
				Options: []map[string]any{opt("who", 3, "ann"), opt("times", 4, 2)}}, "hello ann hello ann"},
			{"subcommand", sim.Interact{Name: "config",
				Options: []map[string]any{{"name": "set", "type": 1, "options": []any{}}}}, "set"},
			{"component", sim.Interact{Type: 3, Data: d{"custom_id": "vote/17", "component_type": 2}}, "vote 17"},
			{"modal", sim.Interact{Type: 5, Data: d{"custom_id": "form/3", "components": []any{
				d{"type": 18, "id": 1, "component": d{"type": 4, "id": 2, "custom_id": "name", "value": "ann"}},
			}}}, "form 3 ann"},
			{"unknown command", sim.Interact{Name: "gone"}, "This command isn't available"},
			{"unknown component", sim.Interact{Type: 3, Data: d{"custom_id": "old/1", "component_type": 2}},
				"This is no longer available"},
			{"autocomplete", sim.Interact{Type: 4, Data: d{"id": "1", "name": "greet", "type": 1, "options": []any{
				d{"name": "who", "type": 3, "value": "an", "focused": true},
			}}}, ""},
			{"unknown autocomplete",
				sim.Interact{Type: 4, Data: d{"id": "1", "name": "gone", "type": 1, "options": []any{}}}, ""},
		} {
			acked := score().Acked
			x := c.interact(tt.in)
			if tt.want != "" {
				a, err := x.Answer(c.ctx)
				if err != nil || !strings.HasPrefix(a.Content, tt.want) {
					t.Fatalf("%s: %q, %v", tt.name, a.Content, err)
				}
			}
			wait.Until(t, tt.name+" is answered", func() bool { return score().Acked == acked+1 })
		}
		wait.Until(t, "the write of a command's handler is committed", func() bool {
			_, err := c.bot.Store(c.ctx).Get("configured")
			return err == nil
		})
		if sum := score(); sum.Acked != sum.Sent || sum.Again > 0 || sum.Late > 0 {
			t.Errorf("%+v", sum)
		}
	})
}

// Slash commands are all answered in time although the leader is killed under them.
func TestInteractionsSurviveTheLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, func() *botnode.Bot {
			b := botnode.New()
			untyped.Slash(b, slashCommand("ping"), replying("pong"))
			return b
		}, setup{nodes: 3, discord: sim.Options{Shards: 2, Guilds: 80}})
		load := c.sim.StartLoad(sim.Load{Kind: "interaction", Rate: 100})
		time.Sleep(1200 * time.Millisecond)
		leader, _ := c.leader()
		c.Kill(leader)
		time.Sleep(2 * time.Second)
		must(t, load.Stop())
		c.settle()
		if sum := c.sim.Ledger().Summary().Interactions; sum.Sent < 300 || sum.Acked != sum.Sent || sum.Late > 0 {
			t.Errorf("%+v", sum)
		}
	})
}
