package author

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// TestCommandOfAnotherVersion isn't run with zeros: its user is asked to try again.
func TestCommandOfAnotherVersion(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			untyped.Slash(b, dgo.SlashCommandCreate{Name: "pay", Description: "Pay", Options: []dgo.ApplicationCommandOption{
				dgo.ApplicationCommandOptionInt{Name: "amount", Description: "How much"},
			}}, func(i *botnode.Interaction) error {
				return i.Reply(fmt.Sprint("paid ", i.Options().Int("amount")))
			})
			return b
		})
		tb.Command("pay", map[string]any{"amount": 7}).Expect("paid 7")
		x, err := tb.Discord().Interact(sim.Interact{ // with Data, it isn't held to the registered definition
			Name: "pay", Data: map[string]any{"id": "1", "name": "pay", "type": 1},
			Options: []map[string]any{{"name": "coins", "type": 4, "value": 7}},
		})
		must(t, err)
		var got string
		tb.Wait("an answer", func() bool {
			for _, p := range tb.Discord().Ledger().Posted() {
				if p.Interaction == x.ID {
					got = p.Content
				}
			}
			return got != ""
		})
		if !strings.Contains(got, "try again") {
			t.Errorf("the answer is %q", got)
		}
	})
}

func TestVersionChecksCanBeSkipped(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type before struct{ Coins, Fee int }
		type now struct{ Amount, Fee int }
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "pay", "Pay", func(i *botnode.Interaction, _ struct{}) error {
				if untyped.Timer("pay").After(i, 0, 7) == nil {
					t.Error("a value that can't be read at all is accepted")
				}
				return untyped.Timer("pay").After(i, 0, before{Coins: 1, Fee: i.Options().Int("coins")})
			})
			botnode.NewTimer(b, "pay", func(c *botnode.Context, v now) error { return c.Reply(fmt.Sprint(v)) })
			b.SetOptions(botnode.InteractionsHandler, botnode.AnyAge())
			b.SkipVersionChecks = true
			return b
		})
		_, err := tb.Discord().Interact(sim.Interact{
			Name: "pay", Data: map[string]any{"id": "1", "name": "pay", "type": 1},
			Options: []map[string]any{{"name": "coins", "type": 4, "value": 7}},
		})
		must(t, err)
		tb.Wait("the timer runs with what it knows", func() bool { return slices.Contains(tb.Messages(), "{0 7}") })
	})
}

// TestTimerOfTheWrongType is refused when it is set, not when it is due.
func TestTimerOfTheWrongType(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var bot *botnode.Bot
		simbot.Start(t, func() *botnode.Bot {
			bot = reminders()
			return bot
		}, botnodetest.Nodes(1))
		for _, value := range []any{7, struct{ User, What string }{"1", "tea"}} {
			if err := untyped.Timer("remind").After(bot.Store(t.Context()), time.Hour, value); err == nil {
				t.Errorf("%+v is accepted", value)
			}
		}
	})
}
