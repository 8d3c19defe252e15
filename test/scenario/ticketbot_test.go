//go:build unix

package scenario

import (
	"errors"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

var errFirstAttempt = errors.New("the first attempt fails")

// openTicket does nothing to keep its requests from being repeated.
func openTicket(i *botnode.Interaction, sender rest.RequestOpt) error {
	event := i.Options().String("event")
	client, err := deferred(i)
	if err != nil {
		return err
	}
	channel, err := createTicket(client, *i.GuildID(), event, sender)
	if err != nil {
		return err
	}
	// Without this edit the follow-up would become the deferred answer.
	if _, err := i.Edit(discord.MessageUpdate{Content: new(event + "-answer")}); err != nil {
		return err
	}
	followUp := discord.MessageCreate{Content: event + "-followup"}
	if _, err := client.CreateFollowupMessage(i.ApplicationID(), i.Token(), followUp, sender); err != nil {
		return err
	}
	if i.Attempt() == 1 {
		return errFirstAttempt
	}
	if err := i.KV().Put("ticket/"+event, []byte(channel.String())); err != nil {
		return err
	}
	return i.AnnounceIn(channel, discord.MessageCreate{Content: event + "-welcome"})
}

// createTicket creates a role, and a channel with a thread and an invite. It returns the channel.
func createTicket(client rest.Rest, guild snowflake.ID, event string, sender rest.RequestOpt) (snowflake.ID, error) {
	channel, err := client.CreateGuildChannel(guild, discord.GuildTextChannelCreate{Name: event + "-channel"}, sender)
	if err != nil {
		return 0, err
	}
	if _, err := client.CreateRole(guild, discord.RoleCreate{Name: event + "-role"}, sender); err != nil {
		return 0, err
	}
	thread := discord.GuildPublicThreadCreate{Name: event + "-thread"}
	if _, err := client.CreateThread(channel.ID(), thread, sender); err != nil {
		return 0, err
	}
	reason := rest.WithReason(event + "-invite")
	_, err = client.CreateInvite(channel.ID(), discord.InviteCreate{Unique: true}, reason, sender)
	return channel.ID(), err
}
