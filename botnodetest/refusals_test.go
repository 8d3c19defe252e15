package botnodetest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// courier has commands that make one request about an id, and answer with Discord's code, 0 for success.
func courier() *botnode.Bot {
	b := botnode.New()
	b.Intents = discord.IntentsDefault | discord.IntentDirectMessages | discord.IntentMessageContent
	post := func(api rest.Rest, channel snowflake.ID) error {
		_, err := api.CreateMessage(channel, dgo.MessageCreate{
			Content: "@here", AllowedMentions: &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{"everyone"}},
		})
		return err
	}
	for name, request := range map[string]func(*botnode.Interaction, rest.Rest, snowflake.ID) error{
		"post": func(_ *botnode.Interaction, api rest.Rest, id snowflake.ID) error { return post(api, id) },
		"ban": func(i *botnode.Interaction, api rest.Rest, id snowflake.ID) error {
			return api.AddBan(*i.GuildID(), id, 0)
		},
		"dm": func(_ *botnode.Interaction, api rest.Rest, id snowflake.ID) error {
			dm, err := api.CreateDMChannel(id)
			if err != nil {
				return err
			}
			return post(api, dm.ID())
		},
	} {
		options := []dgo.ApplicationCommandOption{dgo.ApplicationCommandOptionString{Name: "id", Description: "id"}}
		command := dgo.SlashCommandCreate{Name: name, Description: name, Options: options}
		untyped.Slash(b, command, func(i *botnode.Interaction) error {
			api, err := i.REST()
			if err != nil {
				return err
			}
			refusal := &rest.Error{}
			if err := request(i, api, snowflake.MustParse(i.Options().String("id"))); err != nil &&
				!errors.As(err, &refusal) {
				return err
			}
			return i.Reply(fmt.Sprint(int(refusal.Code)))
		})
	}
	botnode.Slash(b, "me", "me", func(i *botnode.Interaction, _ struct{}) error {
		if i.Member() == nil {
			return i.Reply("no member")
		}
		return i.Reply(fmt.Sprint("may ban: ", i.Member().Permissions.Has(dgo.PermissionBanMembers)))
	})
	botnode.Slash(b, "later", "later", func(i *botnode.Interaction, _ struct{}) error {
		if err := i.Defer(false); err != nil {
			return err
		}
		text := "done"
		_, err := i.Edit(dgo.MessageUpdate{Content: &text})
		return err
	})
	botnode.On(b, "echo", func(c *botnode.Context, m gateway.EventMessageCreate) error {
		if m.Author.Bot {
			return nil
		}
		return c.Reply(fmt.Sprint("in a guild: ", m.GuildID != nil))
	})
	botnode.On(b, "edits", func(c *botnode.Context, m gateway.EventMessageUpdate) error {
		if m.Author.Bot {
			return nil
		}
		return c.Reply("now " + m.Content)
	})
	return b
}

func about(id botnodetest.ID) map[string]any { return map[string]any{"id": id.String()} }

func TestTheBotHasAllRightsUntilTheTestSaysOtherwise(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, courier)
		guild := tb.GuildIDs()[0]
		channels, users := tb.ChannelIDs(guild), tb.Users(guild)
		tb.Command("me", nil).Expect("may ban: false")
		tb.Command("ban", about(users[1].ID)).Expect("0")
		tb.Command("post", about(channels[1])).Expect("0")
		tb.Deny(channels[1], dgo.PermissionMentionEveryone)
		tb.Command("post", about(channels[1])).Expect("0")
		if got := tb.Pinged(); !slices.Equal(got, []string{"@here"}) {
			t.Errorf("pinged: %q, want one @here", got)
		}
		tb.Deny(channels[2], dgo.PermissionSendMessages)
		tb.Command("post", about(channels[2])).Expect("50013")
		tb.DeleteChannel(channels[3])
		tb.Command("post", about(channels[3])).Expect("10003")
		users[2].CloseDMs()
		tb.Command("dm", about(users[2].ID)).Expect("50007")
		mod := tb.Member(dgo.PermissionBanMembers).Above(tb.Bot())
		mod.Command("me", nil).Expect("may ban: true")
		tb.Command("ban", about(mod.ID)).Expect("50013")
	})
}

func TestPermissionsBringAnOwnerAndAModerator(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, courier, botnodetest.Permissions(0))
		guild := tb.GuildIDs()[0]
		users := tb.Users(guild)
		for i, may := range []bool{true, true, false} {
			users[i].Command("me", nil).Expect(fmt.Sprint("may ban: ", may))
		}
		tb.Command("ban", about(users[2].ID)).Expect("50013")
		tb.Allow(guild, dgo.PermissionBanMembers)
		tb.Command("ban", about(users[2].ID)).Expect("0")
		tb.Command("ban", about(users[1].ID)).Expect("50013")
	})
}

func TestDirectMessagesEditsAndCallbacks(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, courier)
		user := tb.Member(0).InDM()
		user.Say("psst").Expect("in a guild: false")
		user.Command("me", nil).Expect("no member")
		tb.Edit(tb.Say("old").Expect("in a guild: true"), "new").Expect("now new")
		if got := tb.Command("later", nil).Expect("done").Callback(); got.Type != sim.CallbackDeferred {
			t.Errorf("the first answer has type %d", got.Type)
		}
	})
}

// The simulator isn't discord.com, so the bot learns of its global limit from a 429.
func TestAGlobalLimitIsKeptAfterItsFirst429(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, courier, botnodetest.Nodes(3), botnodetest.Discord(func(o *sim.Options) {
			o.GlobalLimit, o.Channels = 80, 120 // above 50, since a node that stalls counts for itself
		}))
		if err := tb.Discord().Inject(sim.Fault{Kind: "rest_429", Scope: "global", MS: 1000, Count: 1}); err != nil {
			t.Fatal(err)
		}
		tb.Say("first").Expect("in a guild: true")
		var sent []*botnodetest.Sent
		for _, channel := range tb.ChannelIDs(tb.GuildIDs()[0]) {
			sent = append(sent, tb.Users(tb.GuildIDs()[0])[0].In(channel).Say("x"))
		}
		for _, s := range sent {
			s.Expect("in a guild: true")
		}
		if n := tb.Discord().Ledger().Summary().Statuses[429]; n != 1 {
			t.Errorf("%d 429s, want only the first", n)
		}
	})
}
