package botnodetest

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node/lab"
)

// This file has the deprecated methods, whose ids are of botnode's own type. The methods that replace them use disgo's
// type, as handlers do.

// Guilds returns the guilds that the bot is in.
//
// Deprecated: Use [Cluster.GuildIDs].
func (c *Cluster) Guilds() []discord.Snowflake {
	return convertIDs[discord.Snowflake](c.Discord().GuildIDs())
}

// Channels returns a guild's text channels.
//
// Deprecated: Use [Cluster.ChannelIDs].
func (c *Cluster) Channels(guild discord.Snowflake) []discord.Snowflake {
	return convertIDs[discord.Snowflake](c.Discord().TextChannels(sim.ID(guild)))
}

// Members returns the users who are in a guild now, without the bot.
//
// Deprecated: Use [Cluster.Users].
func (c *Cluster) Members(guild discord.Snowflake) []discord.Snowflake {
	return convertIDs[discord.Snowflake](c.Discord().Members(sim.ID(guild)))
}

// Banned returns the users who are banned from a guild now, in the order of their bans.
//
// Deprecated: Use [User.Banned].
func (c *Cluster) Banned(guild discord.Snowflake) []discord.Snowflake {
	truth, _ := c.Discord().Truth(sim.ID(guild))
	return convertIDs[discord.Snowflake](truth.Bans)
}

// Shown returns what a user sees in a channel.
//
// Deprecated: Use [Cluster.History].
func (c *Cluster) Shown(channel discord.Snowflake) (contents []string) {
	c.t.Helper()
	return c.History(channel)
}

// Join adds a new user to a guild.
//
// Deprecated: Use [Cluster.NewMember].
func (c *Cluster) Join(guild discord.Snowflake) (user discord.Snowflake, joined *Sent) {
	c.t.Helper()
	return c.join(guild)
}

// SayIn is Say in a channel; 0 is the first channel of the first guild.
//
// Deprecated: Use [User.In] and [User.Say].
func (c *Cluster) SayIn(channel discord.Snowflake, content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{Channel: sim.ID(channel), Content: content})
}

// SayAs is SayIn for the given user.
//
// Deprecated: Use [User.Say].
func (c *Cluster) SayAs(user, channel discord.Snowflake, content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{User: sim.ID(user), Channel: sim.ID(channel), Content: content})
}

// CommandIn is Command in a channel; 0 is the first channel of the first guild.
//
// Deprecated: Use [User.In] and [User.Command].
func (c *Cluster) CommandIn(channel discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.CommandAs(0, channel, name, options)
}

// CommandAs is CommandIn for the given user.
//
// Deprecated: Use [User.Command].
func (c *Cluster) CommandAs(user, channel discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{User: user, Channel: channel}, name, options)
}

// ClickAs is Click for the given user.
//
// Deprecated: Use [User.Click].
func (c *Cluster) ClickAs(user discord.Snowflake, customID string, values ...string) *Sent {
	c.t.Helper()
	return c.click(lab.Click{By: sim.Interact{User: user}, Name: customID, Values: values, Unchecked: true})
}

// React simulates a user reacting to a message from Say.
//
// Deprecated: Use [User.React].
func (c *Cluster) React(message *Sent, user discord.Snowflake, emoji string) *Sent {
	c.t.Helper()
	return c.reaction(discord.EventMessageReactionAdd, message, user, emoji)
}

// Unreact simulates a user removing a reaction.
//
// Deprecated: Use [User.Unreact].
func (c *Cluster) Unreact(message *Sent, user discord.Snowflake, emoji string) *Sent {
	c.t.Helper()
	return c.reaction(discord.EventMessageReactionRemove, message, user, emoji)
}

// ID returns the id of the message or interaction; 0 for an event.
//
// Deprecated: Use [Sent.DiscordID].
func (s *Sent) ID() discord.Snowflake { return s.id }
