package author

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// TestUsersTextPingsOnlyUsers sends "@everyone" and a user's mention in each way that a handler has.
func TestUsersTextPingsOnlyUsers(t *testing.T) {
	type message = dgo.MessageCreate
	ways := map[string]func(*botnode.Interaction, message) error{
		"respond":  (*botnode.Interaction).Respond,
		"announce": (*botnode.Interaction).AnnounceMessage,
		"channel": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Reply("ok"), i.Context.AnnounceMessage(m))
		},
		"deferred": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Defer(false), i.Announce("ok"), i.AnnounceMessage(m))
		},
		"follow": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Reply("ok"), errorOf(i.FollowUp(m)))
		},
		"timer": func(i *botnode.Interaction, m message) error { // Reply takes no AllowedMentions
			return errors.Join(i.Reply("ok"), untyped.Timer("remind").After(i, 0, m.Content))
		},
	}
	all := &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{"users", "roles", "everyone"}, RepliedUser: true}
	for name, tt := range map[string]struct{ bot, own *dgo.AllowedMentions }{
		"by default": {}, "by the bot": {bot: all}, "by the message": {own: all},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			tb := simbot.Start(t, func() *botnode.Bot {
				b := botnode.New()
				b.AllowedMentions = tt.bot
				botnode.NewTimer(b, "remind", (*botnode.Context).Reply)
				for way, send := range ways {
					botnode.Slash(b, way, "x", func(i *botnode.Interaction, _ struct{}) error {
						return send(i, message{Content: "@everyone " + i.User().Mention(), AllowedMentions: tt.own})
					})
				}
				return b
			})
			user := tb.Users(tb.GuildIDs()[0])[2]
			for way := range ways {
				before, want := len(tb.Pinged()), []string{fmt.Sprintf("<@%d>", user.ID)}
				if tt.bot != nil || tt.own != nil && way != "timer" {
					want = []string{"@everyone", want[0]}
				}
				user.Command(way, nil).Answer()
				tb.Wait(way+" pings", func() bool { return len(tb.Pinged()) > before })
				if got := tb.Pinged()[before:]; !slices.Equal(got, want) {
					t.Errorf("%s pings %q, want %q", way, got, want)
				}
			}
		})
	}
}

func TestRepliesPingAndHeldBackPingsAreLoggedOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, botnode.New, setup{})
		guild := c.sim.GuildIDs()[0]
		user, channel := c.sim.Members(guild)[2], c.sim.TextChannels(guild)[0]
		said := c.say(sim.Say{Channel: channel, User: user, Content: "hello"})
		api, err := c.bot.REST()
		must(t, err)
		for range 2 {
			reply := dgo.MessageCreate{Content: "@here"}.WithMessageReferenceByID(snowflake.ID(said.ID))
			if _, err := api.CreateMessage(snowflake.ID(channel), reply); err != nil {
				t.Fatal(err)
			}
		}
		posted := c.sim.Ledger().Posted()
		if want := fmt.Sprintf("<@%d>", user); len(posted) != 2 || posted[0].Pinged != want ||
			posted[1].Pinged != want {
			t.Errorf("posted %+v, want two that ping %s", posted, want)
		}
		if lines := c.warnings("mention_held_back").Len(); lines != 1 {
			t.Errorf("the log has %d lines about it", lines)
		}
	})
}
