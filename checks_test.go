package botnode_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func replyDone(i *botnode.Interaction, _ struct{}) error { return i.Reply("done") }

func TestCommandsGetTheirValues(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type mute struct {
			Who dgo.Member
			For time.Duration `max:"28d" default:"10m"`
			Why *string
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			members := bot.Group("mod", "Moderation").Group("members", "Members")
			botnode.Slash(members, "mute", "Mute", func(i *botnode.Interaction, o mute) error {
				return i.Reply(fmt.Sprint(o.Who.User.ID, o.Who.GuildID, o.For, o.Why != nil))
			}, botnode.Complete("why", func(_ *botnode.Interaction, typed string) ([]string, error) {
				all := []string{"", strings.Repeat("x", 101)} // Discord would refuse these, and the 26th
				for n := range 30 {
					all = append(all, typed+strconv.Itoa(n))
				}
				return all, nil
			}))
			botnode.UserCommand(bot, "Who", func(i *botnode.Interaction, m dgo.Member) error {
				return i.Reply(fmt.Sprint(m.User.ID, m.GuildID))
			})
			botnode.MessageCommand(bot, "Quote", func(i *botnode.Interaction, m dgo.Message) error {
				return i.Reply("> " + m.Content)
			})
			return bot
		})
		ann, bob := tb.Member(0), tb.Member(0)
		is := fmt.Sprint(bob.ID, bob.Guild)
		ann.Command("mod members mute", map[string]any{"who": bob}).Expect(is + " 10m0s false")
		ann.Command("mod members mute", map[string]any{"who": bob, "for": "1d", "why": "x"}).
			Expect(is + " 24h0m0s true")
		ann.Command("mod members mute", map[string]any{"who": bob, "for": "5w"}).
			Expect("`for` must be at most 28d.").Ephemeral()
		var first25 []string
		for n := range 25 {
			first25 = append(first25, "sp"+strconv.Itoa(n))
		}
		ann.Autocomplete("mod members mute", "why", "sp", nil).ExpectChoices(first25...)
		ann.UserCommand("Who", bob).Expect(is)
		ann.MessageCommand("Quote", bob.Say("hello")).Expect("> hello")
	})
}

// Discord may have another definition, as during a rollout.
func TestValuesHoldWhateverDiscordLetsThrough(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type pay struct {
			Amount int `min:"1"`
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.Slash(bot, "pay", "Pay", func(i *botnode.Interaction, o pay) error {
				return i.Reply(fmt.Sprint("paid ", o.Amount))
			})
			return bot
		})
		tb.Command("pay", map[string]any{"amount": 1}).Expect("paid 1")
		for option, want := range map[string]string{
			"amount": "`amount` must be at least 1.", "coins": "isn't available",
		} {
			_, err := tb.Discord().Interact(sim.Interact{ // with Data, it isn't held to the registered definition
				Name: "pay", Data: map[string]any{"id": "1", "name": "pay", "type": 1},
				Options: []map[string]any{{"name": option, "type": 4, "value": -5}},
			})
			if err != nil {
				t.Fatal(err)
			}
			tb.Wait(want, func() bool { return strings.Contains(strings.Join(tb.Messages(), "\n"), want) })
		}
	})
}

func TestChecks(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const ban = dgo.PermissionBanMembers
		suggest := func(*botnode.Interaction, string) ([]string, error) { return []string{"secret"}, nil }
		done := func(i *botnode.Interaction) error { return i.Reply("done") }
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.Slash(bot, "here", "x", replyDone, botnode.GuildOnly())
			botnode.Slash(bot, "embed", "x", replyDone, botnode.BotRequires(dgo.PermissionEmbedLinks))
			mod := bot.Group("mod", "x", botnode.Requires(ban))
			botnode.Slash(mod, "panel", "x", func(i *botnode.Interaction, _ struct{ Case *string }) error {
				button := dgo.NewActionRow(dgo.NewDangerButton("Ban", "ban"))
				return i.Respond(dgo.MessageCreate{Content: "panel", Components: []dgo.LayoutComponent{button}})
			}, botnode.Complete("case", func(*botnode.Interaction, string) ([]string, error) {
				return []string{"secret"}, nil
			}))
			mod.Component("ban", done)
			botnode.Slash(mod, "never", "x", replyDone,
				botnode.Check(func(*botnode.Interaction) error { return botnode.UserError("Not today.") }))
			admin := bot.Group("admin", "x", botnode.OwnerOnly())
			botnode.Slash(admin, "get", "x", func(i *botnode.Interaction, _ struct{ Key *string }) error {
				return done(i)
			}, botnode.Complete("key", suggest))
			return bot
		})
		user, mod, owner := tb.Member(0), tb.Member(ban), tb.AppOwner()
		const needsBan = "You need the Ban Members permission for this."

		user.Command("here", nil).Expect("done")
		user.InDM().Command("here", nil).Expect("This works only in a server.").Ephemeral()
		mod.InDM().Command("mod panel", nil).Expect("This works only in a server.")

		user.Command("mod panel", nil).Expect(needsBan).Ephemeral()
		mod.Command("mod panel", nil).Expect("panel")
		user.Click("ban").Expect(needsBan).Ephemeral()
		mod.Click("ban").Expect("done")
		user.Autocomplete("mod panel", "case", "", nil).ExpectChoices()
		mod.Autocomplete("mod panel", "case", "", nil).ExpectChoices("secret")
		user.Command("mod never", nil).Expect(needsBan)
		mod.Command("mod never", nil).Expect("Not today.")

		tb.GuildOwner().Command("admin get", nil).Expect("Only the bot's owner can do this.").Ephemeral()
		owner.Command("admin get", nil).Expect("done")
		mod.Autocomplete("admin get", "key", "", nil).ExpectChoices()
		owner.Autocomplete("admin get", "key", "", nil).ExpectChoices("secret")

		user.Command("embed", nil).Expect("done")
		tb.Deny(user.Guild, dgo.PermissionEmbedLinks)
		user.Command("embed", nil).Expect("I need the Embed Links permission for this.")
	})
}

// Each would hang or give up with the options of the handler that all commands share.
func TestCommandsRunByTheirOwnOptions(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		first := newHold()
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.Slash(bot, "stubborn", "x", func(i *botnode.Interaction, _ struct{}) error {
				if err := i.Defer(false); err != nil || i.Attempt() < 8 {
					return errors.Join(err, errors.New("not yet"))
				}
				return i.Reply("done")
			}, botnode.Retries(20, time.Millisecond))
			botnode.Slash(bot, "slow", "x", func(i *botnode.Interaction, _ struct{}) error {
				deadline, _ := i.Deadline()
				return i.Reply(fmt.Sprint(time.Until(deadline) > time.Hour))
			}, botnode.Timeout(2*time.Hour))
			game := bot.Group("game", "x", botnode.InOrder(botnode.ByUser), botnode.AnyAge())
			botnode.Slash(game, "think", "x", first.run)
			botnode.Slash(game, "move", "x", func(i *botnode.Interaction, _ struct{}) error {
				return i.KV().Put("moved", []byte(fmt.Sprint("after: ", first.released())))
			})
			return bot
		})
		ann := tb.Member(0)
		ann.Command("stubborn", nil).Expect("done")
		ann.Command("game think", nil)
		tb.Wait("the first command runs", first.runs)
		ann.Command("game move", nil)
		ann.Command("slow", nil).Expect("true") // it isn't in that order
		first.release()
		if got := tb.KV("moved"); got != "after: true" {
			t.Errorf("the second command of the user ran %s", got)
		}
	})
}
