package botnodetest

import (
	"strings"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// Deny takes permissions from the bot in a channel or in a whole guild, and waits like Settle. Requests that
// need them get 403. In a guild @everyone loses them, too.
//
//	tb.Deny(channel, dgo.PermissionSendMessages)
func (c *Cluster) Deny(where discord.Snowflake, p dgo.Permissions) {
	c.t.Helper()
	c.changed("denying permissions in", where, c.Discord().Deny(sim.BotID, where, sim.Permissions(p)))
}

// Allow gives permissions to the bot in a channel or in a whole guild, and waits like Settle.
func (c *Cluster) Allow(where discord.Snowflake, p dgo.Permissions) {
	c.t.Helper()
	c.changed("allowing permissions in", where, c.Discord().Allow(sim.BotID, where, sim.Permissions(p)))
}

// Promote makes a member a moderator, and waits like Settle. A moderator may kick, ban, time out and manage
// messages, and is above the bot, which can't do those things to them.
func (c *Cluster) Promote(guild, user discord.Snowflake) {
	c.t.Helper()
	c.changed("promoting "+user.String()+" in", guild, c.Discord().Promote(guild, user))
}

// DeleteChannel deletes a channel or a thread, and waits like Settle. Requests about it get 404.
func (c *Cluster) DeleteChannel(channel discord.Snowflake) {
	c.t.Helper()
	c.changed("deleting channel", channel, c.Discord().DeleteChannel(channel))
}

// CloseDMs has a user refuse direct messages: the bot's get 403 with code 50007.
func (c *Cluster) CloseDMs(user discord.Snowflake) { c.Discord().CloseDMs(user) }

// changed fails the test if a change of a guild has failed, and else waits until the bot knows of it.
func (c *Cluster) changed(doing string, where discord.Snowflake, err error) {
	c.t.Helper()
	if err != nil {
		c.fail("%s %d: %v; Guilds, Channels and Members list those that there are", doing, where, err)
	}
	c.Settle()
}

// Pinged waits like Settle, and returns whom the bot's messages have notified so far, in order: "@everyone",
// "@here", a role as "<@&ID>", a user as "<@ID>". A mention that allowed_mentions or a missing permission holds
// back isn't listed, nor is a user who can't see the message.
func (c *Cluster) Pinged() (pinged []string) {
	c.t.Helper()
	c.Settle()
	for _, p := range c.Discord().Ledger().Posted() {
		pinged = append(pinged, strings.Fields(p.Pinged)...)
	}
	return pinged
}
