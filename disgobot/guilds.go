package disgobot

import (
	"iter"
	"maps"
	"slices"

	"github.com/disgoorg/disgo/cache"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	kinds "github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/internal/author/payload"
)

// flat adapts grouped to disgo's ungrouped Cache interface.
type flat[T any] struct {
	grouped[T]
	all func() iter.Seq2[T, error]
}

// Get implements cache.Cache.
func (c *flat[T]) Get(id snowflake.ID) (T, bool) { return c.grouped.Get(0, id) }

// Put implements cache.Cache.
func (c *flat[T]) Put(id snowflake.ID, v T) { c.grouped.Put(0, id, v) }

// Remove implements cache.Cache.
func (c *flat[T]) Remove(id snowflake.ID) (T, bool) { return c.grouped.Remove(0, id) }

// RemoveIf implements cache.Cache.
func (c *flat[T]) RemoveIf(cache.FilterFunc[T]) {}

// All implements cache.Cache.
func (c *flat[T]) All() iter.Seq[T] { return skipErrors(c.all()) }

// These aliases give the embedded fields other names. Each interface has a method that is named like the interface, and
// a field of that name would hide the method.
type (
	guildsBelow   = cache.GuildCache
	channelsBelow = cache.ChannelCache
)

// guildCache is disgo's cache of guilds.
type guildCache struct {
	guildsBelow
	v *botnode.Cache
	t *overlay
}

func newGuildCache(v *botnode.Cache, t *overlay) cache.GuildCache {
	guilds := &flat[discord.Guild]{
		grouped: grouped[discord.Guild]{
			v: v, t: t, kind: kinds.Guilds,
			get: func(_, id snowflake.ID) (discord.Guild, error) { return v.Guild(id) },
		},
		all: v.Guilds,
	}
	none := cache.NewSet[snowflake.ID]()
	return &guildCache{guildsBelow: cache.NewGuildCache(guilds, none, none), v: v, t: t}
}

// IsGuildUnready implements cache.GuildCache: it reports whether this run's GUILD_CREATE is for a guild that the bot
// was already in.
func (c *guildCache) IsGuildUnready(id snowflake.ID) bool {
	return c.t != nil && c.t.unready && c.t.guild == id
}

// SetGuildUnready implements cache.GuildCache.
func (c *guildCache) SetGuildUnready(snowflake.ID, bool) {}

// UnreadyGuildIDs implements cache.GuildCache: guilds that haven't arrived yet are cached as
// unavailable.
func (c *guildCache) UnreadyGuildIDs() []snowflake.ID { return c.UnavailableGuildIDs() }

// IsGuildUnavailable implements cache.GuildCache.
func (c *guildCache) IsGuildUnavailable(id snowflake.ID) bool {
	return slices.Contains(c.UnavailableGuildIDs(), id)
}

// SetGuildUnavailable implements cache.GuildCache.
func (c *guildCache) SetGuildUnavailable(snowflake.ID, bool) {}

// UnavailableGuildIDs implements cache.GuildCache.
func (c *guildCache) UnavailableGuildIDs() []snowflake.ID {
	guilds, _ := c.v.UnavailableGuilds()
	return guilds
}

// channelCache is disgo's cache of channels and threads.
type channelCache struct {
	channelsBelow
	v *botnode.Cache
	t *overlay
}

func newChannelCache(v *botnode.Cache, t *overlay) cache.ChannelCache {
	return &channelCache{channelsBelow: cache.NewChannelCache(&channels{v, t}), v: v, t: t}
}

// Channels implements cache.ChannelCache. It yields nothing during a GUILD_DELETE. disgo's handler of that event walks
// every channel of the bot to find the guild's threads, and the replicated cache has already removed those.
func (c *channelCache) Channels() iter.Seq[discord.GuildChannel] {
	if c.t != nil && c.t.leaving {
		return func(func(discord.GuildChannel) bool) {}
	}
	return func(yield func(discord.GuildChannel) bool) {
		for _, thread := range c.hiddenThreads() {
			if !yield(thread) {
				return
			}
		}
		c.channelsBelow.Channels()(yield)
	}
}

// hiddenThreads returns the threads that the replicated cache has dropped because the event hides their channel. disgo
// has yet to find them, to call the listeners of ThreadHide.
func (c *channelCache) hiddenThreads() (hidden []discord.GuildChannel) {
	if c.t == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(c.t.threads)) {
		var thread discord.GuildChannel
		if _, err := c.v.Channel(id); err != nil && payload.Unmarshal(c.t.threads[id], &thread, c.t.guild) == nil {
			hidden = append(hidden, thread)
		}
	}
	return hidden
}

// ChannelsForGuild implements cache.ChannelCache.
func (c *channelCache) ChannelsForGuild(guild snowflake.ID) iter.Seq[discord.GuildChannel] {
	return guildChannels(c.v, guild)
}

// RemoveChannelsByGuildID implements cache.ChannelCache.
func (c *channelCache) RemoveChannelsByGuildID(snowflake.ID) {
	if c.t != nil {
		c.t.leaving = false
	}
}

func guildChannels(v *botnode.Cache, guild snowflake.ID) iter.Seq[discord.GuildChannel] {
	return func(yield func(discord.GuildChannel) bool) {
		for ch := range skipErrors(v.Channels(guild)) {
			if !yield(ch) {
				return
			}
		}
		for th := range skipErrors(v.Threads(guild)) {
			if !yield(th) {
				return
			}
		}
	}
}

// channels presents channels and threads as one cache, as disgo expects. The replicated caches keep them apart.
type channels struct {
	v *botnode.Cache
	t *overlay
}

// Get implements cache.Cache.
func (c *channels) Get(id snowflake.ID) (discord.GuildChannel, bool) {
	if ch, ok := c.old(id); ok {
		return ch, true
	}
	ch, err := c.v.Channel(id)
	return ch, err == nil
}

func (c *channels) old(id snowflake.ID) (discord.GuildChannel, bool) {
	var ch discord.GuildChannel
	raw := c.t.old(kinds.Channels, id)
	if raw == nil || payload.Unmarshal(raw, &ch, c.t.guild) != nil {
		return nil, false
	}
	return ch, true
}

// Put implements cache.Cache.
func (c *channels) Put(snowflake.ID, discord.GuildChannel) { c.t.replaced(kinds.Channels) }

// Remove implements cache.Cache.
func (c *channels) Remove(id snowflake.ID) (discord.GuildChannel, bool) {
	ch, ok := c.old(id)
	c.t.replaced(kinds.Channels)
	if c.t != nil {
		delete(c.t.threads, id)
	}
	return ch, ok
}

// RemoveIf implements cache.Cache.
func (c *channels) RemoveIf(cache.FilterFunc[discord.GuildChannel]) {}

// Len implements cache.Cache.
func (c *channels) Len() int {
	n, _ := c.v.Count(kinds.Channels)
	m, _ := c.v.Count(kinds.Threads)
	return n + m
}

// All implements cache.Cache.
func (c *channels) All() iter.Seq[discord.GuildChannel] {
	return func(yield func(discord.GuildChannel) bool) {
		for o := range skipErrors(c.v.Raw().All(kinds.Guilds)) {
			for ch := range guildChannels(c.v, o.Group) {
				if !yield(ch) {
					return
				}
			}
		}
	}
}
