package botnodetest

import (
	"strings"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// Deny takes permissions from the bot in a channel or in a whole guild, and waits like Settle. Requests that need those
// permissions get 403. If where is a guild, @everyone loses the permissions too.
//
//	tb.Deny(channel, dgo.PermissionSendMessages)
func (c *Cluster) Deny(where ID, p dgo.Permissions) {
	c.t.Helper()
	err := c.Discord().Deny(sim.BotID, simID(where), sim.Permissions(p))
	c.changed("denying permissions in", simID(where), err)
}

// Allow gives permissions to the bot in a channel or in a whole guild, and waits like Settle.
func (c *Cluster) Allow(where ID, p dgo.Permissions) {
	c.t.Helper()
	err := c.Discord().Allow(sim.BotID, simID(where), sim.Permissions(p))
	c.changed("allowing permissions in", simID(where), err)
}

// DeleteChannel deletes a channel or a thread, and waits like Settle. Requests about it get 404.
func (c *Cluster) DeleteChannel(channel ID) {
	c.t.Helper()
	c.changed("deleting channel", simID(channel), c.Discord().DeleteChannel(simID(channel)))
}

// changed is called after a change to a guild. It fails the test if err isn't nil, and else waits until the bot knows
// of the change.
func (c *Cluster) changed(doing string, where discord.Snowflake, err error) {
	c.t.Helper()
	if err != nil {
		c.fail("%s %d: %v; get valid IDs from Cluster.GuildIDs, ChannelIDs or Users", doing, where, err)
	}
	c.Settle()
}

// Pinged waits like Settle, and returns whom the bot's messages have notified so far, in order: "@everyone", "@here", a
// role as "<@&ID>", a user as "<@ID>". It leaves out a mention that allowed_mentions or a missing permission has
// suppressed, and a user who can't see the message.
func (c *Cluster) Pinged() (pinged []string) {
	c.t.Helper()
	c.Settle()
	for _, p := range c.Discord().Ledger().Posted() {
		pinged = append(pinged, strings.Fields(p.Pinged)...)
	}
	return pinged
}
