package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node"
)

// TestUsersTextPingsOnlyUsers sends "@everyone" and a user's mention in each way that a handler has.
func TestUsersTextPingsOnlyUsers(t *testing.T) {
	t.Parallel()
	type message = dgo.MessageCreate
	ways := map[string]func(*botnode.Interaction, message) error{
		"respond":  (*botnode.Interaction).Respond,
		"announce": (*botnode.Interaction).AnnounceMessage,
		"channel": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Reply("ok"), i.Context.AnnounceMessage(m))
		},
		"deferred": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Defer(false), i.AnnounceMessage(m))
		},
		"follow": func(i *botnode.Interaction, m message) error {
			return errors.Join(i.Reply("ok"), errorOf(i.FollowUp(m)))
		},
		"timer": func(i *botnode.Interaction, m message) error { // Reply takes no AllowedMentions
			return errors.Join(i.Reply("ok"), i.After("remind", 0, m.Content))
		},
	}
	all := &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{"users", "roles", "everyone"}, RepliedUser: true}
	for name, tt := range map[string]struct{ bot, own *dgo.AllowedMentions }{
		"by default": {}, "by the bot": {bot: all}, "by the message": {own: all},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tb := botnodetest.Start(t, func() *botnode.Bot {
				b := botnode.New()
				b.AllowedMentions = tt.bot
				botnode.OnTimer(b, "remind", (*botnode.Context).Reply)
				for way, send := range ways {
					b.Command(dgo.SlashCommandCreate{Name: way, Description: "x"}, func(i *botnode.Interaction) error {
						return send(i, message{Content: "@everyone " + i.User().Mention(), AllowedMentions: tt.own})
					})
				}
				return b
			})
			user := tb.Members(tb.Guilds()[0])[2]
			for way := range ways {
				before, want := len(tb.Pinged()), []string{fmt.Sprintf("<@%d>", user)}
				if tt.bot != nil || tt.own != nil && way != "timer" {
					want = []string{"@everyone", want[0]}
				}
				tb.CommandAs(user, 0, way, nil).Answer()
				tb.Wait(way+" pings", func() bool { return len(tb.Pinged()) > before })
				if got := tb.Pinged()[before:]; !slices.Equal(got, want) {
					t.Errorf("%s pings %q, want %q", way, got, want)
				}
			}
		})
	}
}

func TestRepliesPingAndHeldBackPingsAreLoggedOnce(t *testing.T) {
	t.Parallel()
	s, ctx, b := smallSim(t, 1), within(t, time.Minute), botnode.New()
	core, logs := observer.New(zapcore.WarnLevel)
	n := startBot(t, s, b, "joe", t.TempDir(), zap.New(core), node.Options{Bootstrap: true})
	defer kill(t, n)
	waitGuilds(t, ctx, n, s)
	guild := s.GuildIDs()[0]
	user, channel := s.Members(guild)[2], s.TextChannels(guild)[0]
	said, err := s.Say(sim.Say{Channel: channel, User: user, Content: "hello"})
	if err != nil {
		t.Fatal(err)
	}
	api, err := b.REST()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		reply := dgo.MessageCreate{Content: "@here"}.WithMessageReferenceByID(snowflake.ID(said.ID))
		if _, err := api.CreateMessage(snowflake.ID(channel), reply); err != nil {
			t.Fatal(err)
		}
	}
	posted := s.Ledger().Posted()
	if want := fmt.Sprintf("<@%d>", user); len(posted) != 2 || posted[0].Pinged != want || posted[1].Pinged != want {
		t.Errorf("posted %+v, want two that ping %s", posted, want)
	}
	if lines := logs.FilterField(zap.String("code", "mention_held_back")).Len(); lines != 1 {
		t.Errorf("the log has %d lines about it", lines)
	}
}
