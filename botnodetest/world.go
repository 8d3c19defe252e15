package botnodetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// GuildIDs returns the guilds that the bot is in.
func (c *Cluster) GuildIDs() []snowflake.ID { return convertIDs[snowflake.ID](c.Discord().GuildIDs()) }

// ChannelIDs returns a guild's text channels.
func (c *Cluster) ChannelIDs(guild ID) []snowflake.ID {
	return convertIDs[snowflake.ID](c.Discord().TextChannels(simID(guild)))
}

// Users returns the members that a guild has now, without the bot, in the order of their ids. They act in the
// guild's first channel.
func (c *Cluster) Users(guild ID) (users []*User) {
	c.t.Helper()
	for _, id := range c.Discord().Members(simID(guild)) {
		users = append(users, c.userIn(id, simID(guild)))
	}
	return users
}

// Messages returns what the bot has written so far, in the order in which Discord received it. A
// message sent twice with one nonce appears once, as on Discord.
func (c *Cluster) Messages() (contents []string) {
	for _, p := range c.Discord().Ledger().Posted() {
		if !p.Deduped {
			contents = append(contents, p.Content)
		}
	}
	return contents
}

// History returns what a user sees in a channel: the current text of its recent messages, by any
// author, without deleted ones. Use it instead of Messages for bots that edit and delete.
func (c *Cluster) History(channel ID) (contents []string) {
	c.t.Helper()
	for _, raw := range c.Discord().History(simID(channel)) {
		var m struct {
			Content string `json:"content"`
		}
		if err := json.Unmarshal(raw, &m); err != nil {
			c.fail("reading a message of channel %s: %v", channel, err)
		}
		contents = append(contents, m.Content)
	}
	return contents
}

func (c *Cluster) reaction(event string, message *Sent, user discord.Snowflake, emoji string) *Sent {
	c.t.Helper()
	message.mustBeMessage("reacting to")
	s := c.sending(fmt.Sprintf("the reaction %s to %s", emoji, message.what))
	n, err := c.Discord().React(sim.Reaction{
		Channel: message.channel, Message: message.id, User: user, Emoji: emoji,
		Remove: event == discord.EventMessageReactionRemove,
	})
	if guild, known := c.Discord().ChannelGuild(message.channel); known && errors.Is(err, sim.ErrUnknown) {
		// The user doesn't exist, or the message is deleted by now. Send the event alone, without changing the guild.
		n, err = c.lab.Emit(event, map[string]any{
			"guild_id": guild, "channel_id": message.channel, "message_id": message.id, "user_id": user,
			"emoji": map[string]any{"id": nil, "name": emoji}, "burst": false, "type": 0,
		})
	}
	s.delivered(n, err)
	return s
}

// Edit changes the text of a message from Say, as its author. Any message of the bot, in any channel, counts as an
// answer.
func (c *Cluster) Edit(message *Sent, content string) *Sent {
	c.t.Helper()
	message.mustBeMessage("editing")
	s := c.sendingAs(0, "the edit of "+message.what, fmt.Sprintf(" to %q", content))
	s.id = message.id
	s.channel = message.channel
	s.delivered(c.Discord().Edit(sim.Edit{Channel: message.channel, Message: message.id, Content: content}))
	return s
}

// Delete deletes a message from Say. With more messages of the same channel it is a bulk deletion. Any message of the
// bot, in any channel, counts as an answer.
func (c *Cluster) Delete(message *Sent, more ...*Sent) *Sent {
	c.t.Helper()
	var ids []sim.ID
	var names []string
	for _, m := range append([]*Sent{message}, more...) {
		m.mustBeMessage("deleting")
		ids = append(ids, m.id)
		names = append(names, m.what)
	}
	s := c.sending("the deletion of " + strings.Join(names, ", "))
	if c.Discord().DeleteMessage(message.channel, ids...) != nil {
		c.fail("%s: a message was already deleted, or is in another channel", s.what)
	}
	return s
}

// delivered fails the test unless one of the bot's sessions took the event.
func (s *Sent) delivered(sessions int, err error) {
	s.c.t.Helper()
	switch {
	case err != nil:
		s.c.fail("%s: %v", s.what, err)
	case sessions == 0:
		s.c.fail("the bot didn't receive %s: check Bot.Intents, and that the bot can view the channel", s.what)
	}
}

func convertIDs[T ~uint64](ids []sim.ID) []T {
	out := make([]T, len(ids))
	for i, id := range ids {
		out[i] = T(id)
	}
	return out
}
