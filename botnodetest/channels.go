package botnodetest

import (
	"cmp"
	"maps"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
)

// Channel creates a text channel in the first guild, and waits like Settle.
func (c *Cluster) Channel(name string) snowflake.ID {
	c.t.Helper()
	id, err := c.Discord().CreateChannel(c.firstGuild(), name)
	c.changed("creating a channel in", c.firstGuild(), err)
	c.channels = append(c.channels, id)
	return snowflake.ID(id)
}

// CreatedChannels waits like Settle, and returns the channels and threads that the bot has created and that still
// exist, oldest first.
func (c *Cluster) CreatedChannels() (created []dgo.GuildChannel) {
	c.t.Helper()
	c.Settle()
	for _, guild := range c.Discord().GuildIDs() {
		truth, _ := c.Discord().Truth(guild)
		maps.Copy(truth.Channels, truth.Threads)
		for id, object := range truth.Channels {
			if id < discord.SnowflakeAt(c.begun) || slices.Contains(c.channels, id) {
				continue
			}
			var channel dgo.UnmarshalChannel
			c.decode(object, &channel)
			if in, ok := channel.Channel.(dgo.GuildChannel); ok {
				created = append(created, dgo.ApplyGuildIDToChannel(in, snowflake.ID(guild)))
			}
		}
	}
	slices.SortFunc(created, func(a, b dgo.GuildChannel) int { return cmp.Compare(a.ID(), b.ID()) })
	return created
}
