package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

type openOptions struct {
	Topic string `desc:"What is it about?" max:"200"`
	Kind  string `desc:"The kind of ticket" choices:"question,bug,appeal" default:"question"`
}

type ticket struct {
	Number int64
	Opener snowflake.ID
	Topic  string
}

func tickets(bot *botnode.Bot) {
	group := bot.Group("ticket", "Support tickets", botnode.GuildOnly(),
		botnode.BotRequires(discord.PermissionManageChannels))
	botnode.Slash(group, "open", "Open a ticket", openTicket,
		botnode.Cooldown(1, 5*time.Minute, botnode.PerMember), botnode.AutoDefer(true))
	remove := botnode.NewTimer(bot, "remove-ticket", func(c *botnode.Context, _ struct{}) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		return api.DeleteChannel(c.Origin().Channel)
	})
	group.Component("ticket/close", func(i *botnode.Interaction) error {
		name := key(i.Context, "ticket/"+i.Origin().Channel.String())
		t, err := botnode.Get[*ticket](i.KV(), name)
		if err != nil || t == nil {
			return cmp.Or(err, botnode.UserError("This ticket is closed already."))
		}
		i.KV().Delete(name)
		summary := strings.NewReader(fmt.Sprintf("%s\nClosed by %s\n", t.Topic, i.User().Username))
		return errors.Join(
			remove.After(i, time.Minute, struct{}{}),
			i.AnnounceDM(t.Opener, botnode.Text("Ticket %d is closed.", t.Number).AddFile("ticket.txt", "", summary)),
			i.AnnounceUpdate(discord.NewMessageUpdate().WithContent("Closed.").ClearComponents()))
	})
}

func openTicket(i *botnode.Interaction, o openOptions) error {
	n, err := i.KV().Increment(key(i.Context, "tickets"), 1)
	api, errAPI := i.REST()
	if err := errors.Join(err, errAPI); err != nil {
		return err
	}
	channel, err := api.CreateGuildChannel(i.Origin().Guild, discord.GuildTextChannelCreate{
		Name: fmt.Sprintf("%s-%d", o.Kind, n),
		PermissionOverwrites: []discord.PermissionOverwrite{
			discord.RolePermissionOverwrite{RoleID: i.Origin().Guild, Deny: discord.PermissionViewChannel},
			discord.MemberPermissionOverwrite{UserID: i.User().ID, Allow: discord.PermissionViewChannel},
			discord.MemberPermissionOverwrite{UserID: i.ApplicationID(), Allow: discord.PermissionViewChannel},
		},
	})
	if err != nil {
		return err
	}
	first := botnode.Embed(discord.Embed{Title: fmt.Sprint("Ticket ", n), Description: o.Topic})
	return errors.Join(
		botnode.Put(i.KV(), key(i.Context, "ticket/"+channel.ID().String()), ticket{n, i.User().ID, o.Topic}),
		i.AnnounceIn(channel.ID(), first.AddActionRow(discord.NewDangerButton("Close", "ticket/close"))),
		i.Announcef("Your ticket is %s.", channel.Mention()))
}
