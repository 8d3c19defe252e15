// Command starboard is a bot that copies messages which enough members have
// starred into a channel, which /starboard chooses.
//
// The replicated store keeps who has starred a message, and the id of the message's post on the
// board. That id commits with the reaction that caused the post, and the post carries a nonce. So a
// message has one post, even if a node dies between sending the post and storing its id.
package main

import (
	"errors"
	"fmt"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

const (
	star   = "⭐"
	enough = 3 // stars until a message is on the board
)

func main() { newBot().Main() }

func newBot() *botnode.Bot {
	b := botnode.New()
	b.AllowedMentions = &discord.AllowedMentions{} // a copy doesn't ping again
	botnode.Slash(b, "starboard", "Show starred messages in this channel", choose,
		botnode.Requires(discord.PermissionManageGuild))
	botnode.On(b, "starred", func(c *botnode.Context, e gateway.EventMessageReactionAdd) error {
		if e.GuildID == nil || e.Emoji.Name == nil || *e.Emoji.Name != star {
			return nil
		}
		m := message{*e.GuildID, e.ChannelID, e.MessageID}
		if err := c.KV().Put(m.star(e.UserID), nil); err != nil {
			return err
		}
		return m.show(c)
	})
	botnode.On(b, "unstarred", func(c *botnode.Context, e gateway.EventMessageReactionRemove) error {
		if e.GuildID == nil || e.Emoji.Name == nil || *e.Emoji.Name != star {
			return nil
		}
		m := message{*e.GuildID, e.ChannelID, e.MessageID}
		c.KV().Delete(m.star(e.UserID))
		return m.show(c)
	})
	return b
}

// choose makes the channel of the command the guild's board.
func choose(i *botnode.Interaction, _ struct{}) error {
	if err := i.KV().Put(board(i.Origin().Guild), []byte(i.Origin().Channel.String())); err != nil {
		return err
	}
	return i.Announce("Messages with enough stars are shown here.")
}

// board is the key of the channel that is a guild's board.
func board(guild snowflake.ID) string { return fmt.Sprintf("board/%d", guild) }

// message identifies a message that may have stars.
type message struct{ guild, channel, id snowflake.ID }

// star is the key that records a user's star on the message. With one key per user, a duplicate
// event or a repeated handler doesn't count twice.
func (m message) star(user snowflake.ID) string { return m.stars() + user.String() }
func (m message) stars() string                 { return fmt.Sprintf("stars/%d/", m.id) }

// post is the key of the message's post on the board.
func (m message) post() string { return fmt.Sprintf("post/%d", m.id) }

// show updates the message's post, or creates it once there are enough stars.
func (m message) show(c *botnode.Context) error {
	to, err := id(c.KV(), board(m.guild))
	if err != nil || to == 0 || to == m.channel || !m.public(c.Cache()) {
		return err
	}
	stars := 0
	for range c.KV().Range(botnode.Range{Prefix: m.stars()}) {
		stars++
	}
	post, err := id(c.KV(), m.post())
	if err != nil {
		return err
	}
	if post == 0 && stars < enough {
		return nil
	}
	err = m.publish(c, to, post, stars)
	if botnode.Refused(err) { // the message, the post or the board is deleted, or a permission is missing
		c.Logger().Info("can't post a starred message", "error", err)
		return nil // nil, so that the star is still stored
	}
	return err
}

// public reports whether the message may be copied: its channel isn't hidden from @everyone, or age-restricted.
func (m message) public(cache *botnode.Cache) bool {
	in := m.channel
	if thread, err := cache.Thread(in); err == nil && thread.Type() != discord.ChannelTypeGuildPrivateThread {
		in = *thread.ParentID()
	}
	channel, err := cache.Channel(in)
	if err != nil || channel.Type() == discord.ChannelTypeGuildPrivateThread {
		return false
	}
	everyone, _ := channel.PermissionOverwrites().Role(m.guild) // that role has the guild's id
	return !everyone.Deny.Has(discord.PermissionViewChannel) && !ageRestricted(channel)
}

func ageRestricted(channel discord.GuildChannel) bool {
	switch c := channel.(type) {
	case discord.GuildMessageChannel:
		return c.NSFW()
	case discord.GuildForumChannel:
		return c.NSFW
	case discord.GuildMediaChannel:
		return c.NSFW
	}
	return false
}

// publish edits the message's post on the board. If post is 0, it creates the post.
func (m message) publish(c *botnode.Context, to, post snowflake.ID, stars int) error {
	api, err := c.REST()
	if err != nil {
		return err
	}
	original, err := api.GetMessage(m.channel, m.id)
	if err != nil {
		return err
	}
	// The text is cut off, since a message has 2,000 characters.
	text := fmt.Sprintf("%s %d %s: %.1900s", star, stars, original.Author.Username, original.Content)
	if post != 0 {
		_, err = api.UpdateMessage(to, post, discord.MessageUpdate{Content: &text})
		return err
	}
	made, err := api.CreateMessage(to, discord.MessageCreate{Content: text})
	if err != nil {
		return err
	}
	return c.KV().Put(m.post(), []byte(made.ID.String()))
}

// id reads a key that holds an id, 0 if it is absent.
func id(kv *botnode.KV, key string) (snowflake.ID, error) {
	value, err := kv.Get(key)
	if errors.Is(err, botnode.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return snowflake.Parse(string(value))
}
