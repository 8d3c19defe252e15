package botnodetest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

func slash(name string, options ...dgo.ApplicationCommandOption) dgo.SlashCommandCreate {
	return dgo.SlashCommandCreate{Name: name, Description: name, Options: options}
}

// mirror answers with what it finds in an interaction or an event.
func mirror() *botnode.Bot {
	b := botnode.New()
	botnode.Slash(b, "me", "me", func(i *botnode.Interaction, _ struct{}) error {
		app, err := i.REST()
		if err != nil {
			return err
		}
		info, err := app.GetCurrentApplication()
		if err != nil {
			return err
		}
		bans := i.Member() != nil && i.Member().Permissions.Has(dgo.PermissionBanMembers)
		return i.Reply(fmt.Sprintf("%s %s guild=%v bans=%v bot-bans=%v app-owner=%v", i.User().Username,
			i.Locale().Code(), i.GuildID() != nil, bans, i.AppPermissions().Has(dgo.PermissionBanMembers),
			info.Owner.ID == i.User().ID))
	})
	type shown struct {
		User    dgo.Member
		Tag     *string
		Channel *dgo.ResolvedChannel
		Role    *dgo.Role
		File    *dgo.Attachment
	}
	botnode.Slash(b.Group("show", "show"), "all", "all", func(i *botnode.Interaction, o shown) error {
		return i.Reply(fmt.Sprint(o.User.User.Username, " ", o.Channel.Name, " ", o.Role.Name, " ",
			o.File.Filename, " ", o.File.Size))
	}, botnode.Complete("tag", func(_ *botnode.Interaction, typed string) ([]string, error) {
		return []string{typed + "a"}, nil
	}))
	botnode.UserCommand(b, "Who is it", func(i *botnode.Interaction, target dgo.Member) error {
		return i.Reply(fmt.Sprint(target.User.Username, " ", len(target.RoleIDs)))
	})
	botnode.MessageCommand(b, "Quote", func(i *botnode.Interaction, target dgo.Message) error {
		return i.Reply("> " + target.Content)
	})
	botnode.On(b, "deleted", func(c *botnode.Context, _ gateway.EventMessageDelete) error {
		return c.Reply("one is gone")
	})
	botnode.On(b, "purged", func(c *botnode.Context, e gateway.EventMessageDeleteBulk) error {
		return c.Reply(fmt.Sprint(len(e.IDs), " are gone"))
	})
	return b
}

func TestInteractionsCarryRightsAndLocale(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, mirror)
		mod, member := tb.Member(dgo.PermissionBanMembers), tb.Member(0)
		mod.Command("me", nil).Expect(mod.Name + " en-US guild=true bans=true bot-bans=true app-owner=false")
		member.WithLocale(dgo.LocaleGerman).Command("me", nil).ExpectContains(member.Name+" de ", " bans=false")
		member.InDM().Command("me", nil).ExpectContains("en-US guild=false")
		mod.In(tb.GuildIDs()[1]).Command("me", nil).ExpectContains(mod.Name, "guild=true bans=false")
		tb.GuildOwner().Command("me", nil).ExpectContains(" bans=true", "app-owner=false")
		tb.Command("me", nil).ExpectContains(" bans=false")
		tb.AppOwner().Command("me", nil).ExpectContains("owner ", " bans=false", "app-owner=true")
		tb.Deny(mod.Guild, dgo.PermissionBanMembers)
		mod.Command("me", nil).ExpectContains(" bans=true bot-bans=false")
	})
}

func TestOptionsAndTargetsAreResolved(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, mirror)
		mod, log := tb.Member(dgo.PermissionBanMembers), tb.Channel("log")
		options := map[string]any{"user": mod, "channel": log, "role": mod.Guild, "file": "cat.png"}
		mod.Command("show all", options).Expect(mod.Name + " log @everyone cat.png 0")
		options["file"] = dgo.Attachment{Filename: "dog.png", Size: 7}
		tb.Command("show/all", options).ExpectContains("dog.png 7")
		mod.Autocomplete("show all", "tag", "te", nil).ExpectChoices("tea")
		tb.Member(0).UserCommand("Who is it", mod).Expect(mod.Name + " 1")
		mod.MessageCommand("Quote", mod.In(log).Say("hello")).In(log).Expect("> hello")
		tb.Delete(mod.Say("a")).Expect("one is gone")
		tb.Delete(mod.Say("b"), mod.Say("c")).Expect("2 are gone")
	})
}

func TestMembersHaveRanks(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, courier)
		low, high := tb.Member(dgo.PermissionKickMembers), tb.Member(dgo.PermissionKickMembers)
		top := func(u *botnodetest.User) (position int) {
			truth, _ := tb.Discord().Truth(sim.ID(tb.GuildIDs()[0]))
			for _, object := range truth.Roles {
				var role dgo.Role
				if err := json.Unmarshal(object, &role); err != nil {
					t.Fatal(err)
				}
				if slices.Contains(u.Member().RoleIDs, role.ID) {
					position = max(position, role.Position)
				}
			}
			return position
		}
		if top(low) >= top(high) || top(high) >= top(tb.Bot()) {
			t.Errorf("positions %d, %d and the bot's %d don't rise", top(low), top(high), top(tb.Bot()))
		}
		if low.Above(high); top(low) <= top(high) {
			t.Errorf("position %d isn't above %d", top(low), top(high))
		}
		tb.Command("ban", about(tb.GuildOwner().ID)).Expect("50013")
		tb.Command("ban", about(low.ID)).Expect("0")
		if low.Member() != nil {
			t.Error("a banned user is a member")
		}
	})
}

// desk answers with all that a message can have.
func desk() *botnode.Bot {
	b := botnode.New()
	botnode.Slash(b, "card", "card", func(i *botnode.Interaction, _ struct{}) error {
		i.Logger().Info("dealing a card")
		return i.Respond(dgo.MessageCreate{
			Content: "for " + i.User().Mention(), Flags: dgo.MessageFlagEphemeral,
			Embeds: []dgo.Embed{{Title: "Rank", Fields: []dgo.EmbedField{{Name: "xp", Value: "7"}}}},
			Files:  []*dgo.File{dgo.NewFile("rank.txt", "", strings.NewReader("seven"))},
			Components: []dgo.LayoutComponent{dgo.NewActionRow(
				dgo.NewPrimaryButton("Back", "back").AsDisabled(),
				dgo.NewPrimaryButton("Next", "next"),
				dgo.NewPrimaryButton("Rename", "rename"),
			)},
		})
	})
	b.Component("next", func(i *botnode.Interaction) error {
		text := "page 2"
		return i.UpdateMessage(dgo.MessageUpdate{Content: &text})
	})
	b.Component("rename", func(i *botnode.Interaction) error {
		return i.Modal(dgo.ModalCreate{CustomID: "name", Title: "New name", Components: []dgo.LayoutComponent{
			dgo.NewLabel("Name", dgo.NewShortTextInput("text")),
		}})
	})
	b.Modal("name", func(i *botnode.Interaction) error { return i.Reply("now " + i.Submitted().Text("text")) })
	untyped.Slash(b, slash("open"), openTicket)
	return b
}

// openTicket creates a channel that only its user sees, and writes in every way.
func openTicket(i *botnode.Interaction) error {
	api, err := i.REST()
	if err != nil {
		return err
	}
	channel, err := api.CreateGuildChannel(*i.GuildID(), dgo.GuildTextChannelCreate{
		Name: "ticket", PermissionOverwrites: []dgo.PermissionOverwrite{
			dgo.RolePermissionOverwrite{RoleID: *i.GuildID(), Deny: dgo.PermissionViewChannel},
			dgo.MemberPermissionOverwrite{UserID: i.User().ID, Allow: dgo.PermissionViewChannel},
		},
	})
	if err != nil {
		return err
	}
	dm, err := api.CreateDMChannel(i.User().ID)
	if err != nil {
		return err
	}
	text := "opened"
	failed := errors.Join(i.Reply("opening"), i.SendMessage(channel.ID(), botnode.Text("welcome")), i.SendMessage(dm.ID(), botnode.Text("psst")))
	_, editFailed := i.Edit(dgo.MessageUpdate{Content: &text})
	_, followUpFailed := i.FollowUp(dgo.MessageCreate{Content: "one more thing"})
	return errors.Join(failed, editFailed, followUpFailed)
}

func TestExpectationsHold(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, desk)
		ada, bob := tb.Member(0), tb.Member(0)
		card := ada.Command("card", nil).ExpectContains("for <@", "Rank", "Next").Ephemeral().Embed("Rank", "xp: 7").
			Components("Next", "rename").File("rank.txt", "seven").Pings(ada.Mention()).Message()
		if page := ada.Click("Next").Expect("page 2").Edited().Pings().Message(); page.ID != card.ID {
			t.Errorf("message %d was updated, not %d", page.ID, card.ID)
		}
		ada.Click("rename").ExpectModal("New name").Components("Name")
		ada.Submit("name", map[string]string{"text": "Ada"}).Public().Components()

		tb.Channel("log")
		opened := ada.Command("open", nil).Expect("opening").Expect("opened").Edited().Expect("one more thing")
		opened.To(ada).Expect("psst")
		opened.To(bob).ExpectNone()
		created := tb.CreatedChannels()
		if len(created) != 1 || created[0].Name() != "ticket" || created[0].GuildID() != ada.Guild {
			t.Fatalf("created: %v", created)
		}
		ticket := created[0].ID()
		opened.In(ticket).Expect("welcome")
		if !ada.In(ticket).Can(dgo.PermissionViewChannel) || bob.In(ticket).Can(dgo.PermissionViewChannel) {
			t.Error("the ticket isn't for its user alone")
		}
	})
}
