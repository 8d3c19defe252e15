package botnode

import (
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/cacheview"
)

// Cache reads the guilds, channels, members and other objects that the gateway has sent, in disgo's types. It is
// replicated: every node has the same data, so a node that takes over a shard starts with a warm cache.
//
// Consistency: a handler sees at least the effect of its own event, and of all events that were committed before it. It
// may also see the effect of later events, so two calls may see two different states. An iterator over more than a
// thousand objects reads them in pages, each of which is a consistent snapshot. An object that is added, changed or
// removed during the loop appears as it was when its page was read, and no object appears twice.
//
// Misses: a missing object gives [ErrNotCached], or an empty iterator. A disabled cache gives [ErrCacheOff], also from
// iterators, so that it can't be mistaken for an empty one. Presences and messages are disabled unless [Bot.Caches]
// lists them. ErrCacheOff wraps ErrNotCached. A cache with a size limit evicts older objects.
//
// Staleness: members, users and their roles are up to date only if the bot has the GUILD_MEMBERS intent. By default it
// doesn't, and Discord then doesn't report role changes or members who leave: a member is cached as it was last seen,
// in a message for instance. To check a permission, give [Cache.Permissions] the member of the event, or one from
// [Context.FetchMember].
//
// Cost: reading one object takes one search in a tree (below a microsecond) and one decoding of its JSON (some
// microseconds). An iterator costs the same for each object that it yields, and nothing for the objects after a break.
// Iterators hold no lock while the loop's body runs, and don't copy JSON. A method that costs more says so. [Cache.Raw]
// gives the JSON without decoding it.
//
// A Cache is safe for concurrent use.
type Cache struct {
	read cacheview.Reader
	now  func() time.Time // tells whether a timeout is over
}

// Cache returns the bot's caches as they are on this node.
func (c *Context) Cache() *Cache { return &Cache{read: c.rt.readCache, now: c.rt.now} }

// CacheOf returns a Cache that reads c directly, without a node. It is for tests of code that reads a Cache. Nothing
// may change c while it is being read.
func CacheOf(c *cache.Cache) *Cache {
	return &Cache{now: time.Now, read: func(f func(*cache.Cache)) error {
		f(c)
		return nil
	}}
}

// readCache runs f on the bot's caches, under the state machine's lock.
func (rt *runtime) readCache(f func(*cache.Cache)) error {
	n := rt.node.Load()
	if n == nil {
		return errStarting
	}
	_, err := n.Bot(rt.name, func(b *fsm.Bot) { f(b.Cache()) })
	return err
}

var (
	// ErrNotCached is returned for an object that the cache doesn't have.
	ErrNotCached = cacheview.ErrNotCached
	// ErrCacheOff is returned for objects whose cache is disabled in the bot's configuration.
	ErrCacheOff = cacheview.ErrCacheOff
)

// Self returns the bot's own user. Before the first READY, the error is ErrNotCached.
func (v *Cache) Self() (dgo.OAuth2User, error) {
	var out dgo.OAuth2User
	raw, err := v.read.Find(cache.Guilds, func(c *cache.Cache) ([]byte, bool) { return c.Self(), c.Self() != nil })
	if err == nil {
		err = cacheview.Decode(cache.Users, raw, &out)
	}
	return out, err
}

// Guild returns a guild, with its member count. Roles, channels and the rest have methods of their own. An unavailable
// guild is returned as it was last seen: see [Cache.UnavailableGuilds].
func (v *Cache) Guild(guild snowflake.ID) (dgo.Guild, error) {
	return cacheview.Object[dgo.Guild](v.read, cache.Guilds, guild, 0)
}

// Channel returns a channel or active thread of a guild.
func (v *Cache) Channel(channel snowflake.ID) (dgo.GuildChannel, error) {
	var guild discord.Snowflake
	raw, err := v.read.Find(cache.Channels, func(c *cache.Cache) ([]byte, bool) {
		guild, _ = c.ChannelGuild(discord.Snowflake(channel))
		return c.Channel(discord.Snowflake(channel))
	})
	if err != nil {
		return nil, err
	}
	return cacheview.Channel(snowflake.ID(guild), raw)
}

// Thread returns an active thread. For an archived thread or another kind of channel, the error is ErrNotCached.
func (v *Cache) Thread(thread snowflake.ID) (dgo.GuildThread, error) {
	ch, err := v.Channel(thread)
	if err != nil {
		return dgo.GuildThread{}, err
	}
	if t, ok := ch.(dgo.GuildThread); ok {
		return t, nil
	}
	return dgo.GuildThread{}, ErrNotCached
}

// Role returns a role of a guild.
func (v *Cache) Role(guild, role snowflake.ID) (dgo.Role, error) {
	r, err := cacheview.Object[dgo.Role](v.read, cache.Roles, guild, role)
	r.GuildID = guild
	return r, err
}

// Emoji returns a custom emoji of a guild.
func (v *Cache) Emoji(guild, emoji snowflake.ID) (dgo.Emoji, error) {
	e, err := cacheview.Object[dgo.Emoji](v.read, cache.Emojis, guild, emoji)
	e.GuildID = guild
	return e, err
}

// Sticker returns a sticker of a guild.
func (v *Cache) Sticker(guild, sticker snowflake.ID) (dgo.Sticker, error) {
	s, err := cacheview.Object[dgo.Sticker](v.read, cache.Stickers, guild, sticker)
	s.GuildID = &guild
	return s, err
}

// Member returns a member of a guild with its user. If the user was evicted from a bounded cache, only the user's id is
// set. Without the intent GUILD_MEMBERS the result is the member as last seen, who may have other roles by now, or may
// have left. [Context.FetchMember] returns the current member.
func (v *Cache) Member(guild, user snowflake.ID) (dgo.Member, error) {
	var about []byte
	raw, err := v.read.Find(cache.Members, func(c *cache.Cache) ([]byte, bool) {
		about, _ = c.User(discord.Snowflake(user))
		return c.Member(discord.Snowflake(guild), discord.Snowflake(user))
	})
	if err != nil {
		return dgo.Member{}, err
	}
	return cacheview.Member(guild, user, raw, about)
}

// User returns a user who is a cached member of some guild.
func (v *Cache) User(user snowflake.ID) (dgo.User, error) {
	return cacheview.Object[dgo.User](v.read, cache.Users, user, 0)
}

// Presence returns a member's presence, or ErrNotCached if the member is offline.
func (v *Cache) Presence(guild, user snowflake.ID) (dgo.Presence, error) {
	p, err := cacheview.Object[dgo.Presence](v.read, cache.Presences, guild, user)
	p.GuildID = guild
	return p, err
}

// VoiceState returns a member's voice state, or ErrNotCached if the member isn't in a voice channel.
func (v *Cache) VoiceState(guild, user snowflake.ID) (dgo.VoiceState, error) {
	s, err := cacheview.Object[dgo.VoiceState](v.read, cache.VoiceStates, guild, user)
	s.GuildID = guild
	return s, err
}

// StageInstance returns a stage instance of a guild.
func (v *Cache) StageInstance(guild, stage snowflake.ID) (dgo.StageInstance, error) {
	return cacheview.Object[dgo.StageInstance](v.read, cache.StageInstances, guild, stage)
}

// ScheduledEvent returns a scheduled event of a guild.
func (v *Cache) ScheduledEvent(guild, event snowflake.ID) (dgo.GuildScheduledEvent, error) {
	return cacheview.Object[dgo.GuildScheduledEvent](v.read, cache.ScheduledEvents, guild, event)
}

// SoundboardSound returns a soundboard sound of a guild.
func (v *Cache) SoundboardSound(guild, sound snowflake.ID) (dgo.SoundboardSound, error) {
	s, err := cacheview.Object[dgo.SoundboardSound](v.read, cache.SoundboardSounds, guild, sound)
	s.GuildID = &guild
	return s, err
}

// Message returns a message of a channel, a thread or a direct conversation.
func (v *Cache) Message(channel, message snowflake.ID) (dgo.Message, error) {
	return cacheview.Object[dgo.Message](v.read, cache.Messages, channel, message)
}

// ChannelGuild returns the guild of a channel or active thread, without reading
// the channel itself.
func (v *Cache) ChannelGuild(channel snowflake.ID) (guild snowflake.ID, err error) {
	_, err = v.read.Find(cache.Channels, func(c *cache.Cache) ([]byte, bool) {
		id, ok := c.ChannelGuild(discord.Snowflake(channel))
		guild = snowflake.ID(id)
		return nil, ok
	})
	return guild, err
}

// GuildShard returns a guild's shard and the number of shards, or ErrNotCached for a guild that the bot isn't in.
func (v *Cache) GuildShard(guild snowflake.ID) (shard, total int, err error) {
	err = v.read(func(c *cache.Cache) {
		var ok bool
		if shard, total, ok = c.GuildShard(discord.Snowflake(guild)); !ok {
			shard = -1
			total = 0
		}
	})
	if err == nil && shard < 0 {
		return 0, 0, ErrNotCached
	}
	return shard, total, err
}

// UnavailableGuilds returns the guilds that are unavailable in a Discord outage, sorted. It scans every guild of the
// bot.
func (v *Cache) UnavailableGuilds() (guilds []snowflake.ID, err error) {
	err = v.read(func(c *cache.Cache) {
		for _, id := range c.UnavailableGuilds() {
			guilds = append(guilds, snowflake.ID(id))
		}
	})
	return guilds, err
}

// Count returns how many objects of a kind are cached. It takes constant time.
func (v *Cache) Count(kind cache.Kind) (n int, err error) {
	var off error
	err = v.read(func(c *cache.Cache) {
		n, _ = c.Count(kind)
		off = cacheview.CheckEnabled(c, kind)
	})
	if err == nil {
		err = off
	}
	return n, err
}
