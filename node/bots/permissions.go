package bots

import (
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// permissions implements rest.Options.Permissions: it returns a hash that changes when the bot's permissions for a path
// may have changed. A change of something that the caches don't keep goes unnoticed.
func (b *Bot) permissions(path string) (sum uint64) {
	b.bots.o.State.View(func(s *fsm.State) {
		if bot := s.Bot(b.Name); bot != nil {
			sum = permissionsOf(bot.Cache(), path)
		}
	})
	return sum
}

// permissionsOf hashes what decides whether the bot may use a path that begins with a channel or a guild.
func permissionsOf(c *cache.Cache, path string) uint64 {
	var ids []discord.Snowflake
	for segment := range strings.SplitSeq(path, "/") {
		if id, err := discord.ParseSnowflake(segment); err == nil {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return 0
	}
	var data []byte
	add := func(object []byte, fields ...string) {
		for _, name := range fields {
			data = append(append(data, jsonscan.Get(object, name)...), 0)
		}
	}
	guild := ids[0]
	members := ids[1:]
	if strings.HasPrefix(path, "/channels/") {
		guild, _ = c.ChannelGuild(ids[0])
		members = nil
		channel, _ := c.Channel(ids[0])
		parent, _ := c.Channel(discord.Snowflake(jsonscan.ID(jsonscan.Get(channel, "parent_id"))))
		add(channel, "id", "permission_overwrites", "thread_metadata")
		add(parent, "permission_overwrites")
	}
	for _, role := range c.GuildRoles(guild) {
		add(role, "permissions", "position")
	}
	for _, user := range append(members, c.SelfID()) {
		member, _ := c.Member(guild, user)
		add(member, "roles", "communication_disabled_until")
	}
	return xxh3.Hash(data)
}
