package why

import (
	"encoding/json"
	"slices"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// maxGuildsInspected bounds the guilds whose channels are checked for a user.
const maxGuildsInspected = 100

// guildsOf returns the guilds from which a query's events would have come. The id 0 stands for direct messages, and a
// nil result for any guild.
func guildsOf(c *cache.Cache, q story.Query, events []*facts) (guilds []discord.Snowflake) {
	if q.Guild != 0 {
		return []discord.Snowflake{q.Guild}
	}
	if guild, ok := c.ChannelGuild(q.Channel); ok {
		return []discord.Snowflake{guild}
	}
	if q.User == 0 && q.Channel == 0 {
		return nil
	}
	for _, f := range events {
		guilds = union(guilds, []discord.Snowflake{f.Guild})
	}
	return union(guilds, slices.Collect(c.UserGuilds(q.User)))
}

// readScope fills in what concerns the guilds and channels from which a query's events would have come. events are the
// newest first.
func (env *environment) readScope(b *fsm.Bot, q story.Query, events []*facts) {
	c := b.Cache()
	guilds := guildsOf(c, q, events)
	if guilds != nil && b.Layout > 0 {
		env.shards = slices.DeleteFunc(env.shards, func(sh api.Shard) bool {
			return !slices.ContainsFunc(guilds, func(g discord.Snowflake) bool { return overlap(sh, b.ShardOf(g)) })
		})
	}
	for i, guild := range guilds {
		if guild == 0 {
			continue
		}
		switch unavailable, in := c.Home(guild); {
		case unavailable:
			env.unavailable = append(env.unavailable, guild)
		case !in && i == 0 && env.knowsGuilds(b, guild):
			// Only the first guild counts: the user has been in another guild since being in the others.
			env.left = append(env.left, guild)
		}
	}
	for _, id := range slices.Concat(guilds[:min(len(guilds), maxListed)], env.unavailable) {
		env.names.read(c, id)
	}
}

// knowsGuilds reports whether the shard of a guild is one of this cluster's, and has been told its guilds.
func (env *environment) knowsGuilds(b *fsm.Bot, guild discord.Snowflake) bool {
	sh, ok := b.Shard(b.ShardOf(guild))
	return ok && sh.Sessions > 0
}

// readHidden finds the channels that the bot can't see: the channel that the query names, or else those in which the
// query's user may write.
func (env *environment) readHidden(c *cache.Cache, q story.Query, events []*facts) {
	if len(events) > 0 && events[0].isInteraction() {
		return // interactions arrive also from channels that the bot can't see
	}
	switch {
	case q.Channel != 0:
		if may, known := botMay(c, q.Channel, dgo.PermissionViewChannel, env.now); known && !may {
			env.hidden = []discord.Snowflake{q.Channel}
			env.hiddenIsAsked = true
		}
	case q.User != 0:
		for _, guild := range guildsToInspect(c, q, events) {
			env.hidden = append(env.hidden, hiddenIn(c, guild, q.User, env.now)...)
		}
	}
	env.names.read(c, env.hidden[:min(len(env.hidden), maxListed)]...)
}

// guildsToInspect returns some guilds of a query's user. A user who writes only in hidden channels isn't cached, and
// may be in any of the bot's guilds.
func guildsToInspect(c *cache.Cache, q story.Query, events []*facts) []discord.Snowflake {
	guilds := slices.DeleteFunc(guildsOf(c, q, events), func(guild discord.Snowflake) bool { return guild == 0 })
	if len(guilds) > 0 {
		return guilds[:min(len(guilds), maxGuildsInspected)]
	}
	for guild := range c.Guilds() {
		if len(guilds) == maxGuildsInspected {
			break
		}
		guilds = append(guilds, guild)
	}
	return guilds
}

// hiddenIn returns the channels of a guild that the bot can't see, unless the user is known not to write there.
func hiddenIn(c *cache.Cache, guild, userID discord.Snowflake, now time.Time) (hidden []discord.Snowflake) {
	user, isMember := member(c, guild, userID)
	self, isIn := member(c, guild, c.SelfID())
	if !isIn {
		return nil
	}
	for channel, raw := range c.GuildChannels(guild) {
		kind, _ := jsonscan.Int(jsonscan.Get(raw, "type"))
		own, err := cacheview.Permissions(c, &self, channel, now)
		if err != nil || own.Has(dgo.PermissionViewChannel) || kind == int64(dgo.ChannelTypeGuildCategory) {
			continue
		}
		// As a rule Discord doesn't tell a bot who may use a channel that it can't see.
		p, err := cacheview.Permissions(c, &user, channel, now)
		if !isMember || err != nil || p.Has(dgo.PermissionSendMessages) {
			hidden = append(hidden, channel)
		}
	}
	return hidden
}

func member(c *cache.Cache, guild, user discord.Snowflake) (dgo.Member, bool) {
	raw, ok := c.Member(guild, user)
	if !ok {
		return dgo.Member{}, false
	}
	m, err := cacheview.Member(snowflake.ID(guild), snowflake.ID(user), raw, nil)
	return m, err == nil
}

// botMay reports whether the bot has a permission in a channel, if the caches tell.
func botMay(c *cache.Cache, channel discord.Snowflake, p dgo.Permissions, now time.Time) (may, known bool) {
	guild, _ := c.ChannelGuild(channel)
	self, ok := member(c, guild, c.SelfID())
	if !ok {
		return false, false
	}
	has, err := cacheview.Permissions(c, &self, channel, now)
	return has.Has(p), err == nil
}

// readNames looks up what the story of an event says of its guild, its channels and its user.
func (env *environment) readNames(c *cache.Cache, f *facts) {
	env.names.read(c, f.Guild, f.Channel, f.User)
	for _, r := range f.runs {
		for _, q := range r.Requests {
			env.names.read(c, q.Channel)
			if _, done := env.writable[q.Channel]; !done && q.Code == codeMissingPermissions {
				env.writable[q.Channel], _ = botMay(c, q.Channel, dgo.PermissionSendMessages, env.now)
			}
		}
	}
}

// hiddenName stands for the name of a channel that the bot can't see (resources/channel.mdx, "Obfuscated Channels").
const hiddenName = "___hidden___"

// read adds the names of guilds, channels or users.
func (n names) read(c *cache.Cache, ids ...discord.Snowflake) {
	for _, id := range ids {
		if id == 0 || n[id.String()] != "" {
			continue
		}
		guild, _ := c.Guild(id)
		channel, _ := c.Channel(id)
		user, _ := c.User(id)
		found := [][]byte{jsonscan.Get(guild, "name"), jsonscan.Get(channel, "name"), jsonscan.Get(user, "username")}
		for _, raw := range found {
			var name string
			if json.Unmarshal(raw, &name) == nil && name != "" && name != hiddenName {
				n[id.String()] = name
				break
			}
		}
	}
}
