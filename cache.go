package botnode

import (
	"encoding/json"
	"iter"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Cache reads the guilds, channels, members and other objects that the gateway has sent, in disgo's types. It is
// replicated: every node has the same data, so a node that takes over a shard starts with a warm cache.
//
// Consistency: a handler sees at least the effect of its own event, and of all events that were committed before it. It
// may also see the effect of later events, so two calls may see two different states. An iterator over more than a
// thousand objects reads them in pages, each of which is a consistent snapshot. An object that is added, changed or
// removed during the loop appears as it was when its page was read, and no object appears twice.
//
// Own changes: when a request that changes a member, a role, a channel or another part of a guild returns, the cache
// has that change, provided that Discord's event came before its response. That is usual, but Discord doesn't promise
// it. Messages and reactions may reach the cache later.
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
		err = cacheview.Decode(cache.Users, 0, raw, &out)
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
	var out dgo.GuildChannel
	err = cacheview.Decode(cache.Channels, snowflake.ID(guild), raw, &out)
	return out, err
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
	return cacheview.Object[dgo.Role](v.read, cache.Roles, guild, role)
}

// Emoji returns a custom emoji of a guild.
func (v *Cache) Emoji(guild, emoji snowflake.ID) (dgo.Emoji, error) {
	return cacheview.Object[dgo.Emoji](v.read, cache.Emojis, guild, emoji)
}

// Sticker returns a sticker of a guild.
func (v *Cache) Sticker(guild, sticker snowflake.ID) (dgo.Sticker, error) {
	return cacheview.Object[dgo.Sticker](v.read, cache.Stickers, guild, sticker)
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
	return cacheview.Object[dgo.Presence](v.read, cache.Presences, guild, user)
}

// VoiceState returns a member's voice state, or ErrNotCached if the member isn't in a voice channel.
func (v *Cache) VoiceState(guild, user snowflake.ID) (dgo.VoiceState, error) {
	return cacheview.Object[dgo.VoiceState](v.read, cache.VoiceStates, guild, user)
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
	return cacheview.Object[dgo.SoundboardSound](v.read, cache.SoundboardSounds, guild, sound)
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

// Permissions returns what a member may do in a channel or an active thread, or in the guild if channel is 0. It
// follows Discord's rules for the owner, administrators, overwrites, timeouts and implicit denials: a member who can't
// view a channel has no permissions there. In a thread, SendMessages is set if SendMessagesInThreads is. It doesn't
// check whether a thread is private or locked.
//
// The member's roles are those of m. Pass the member that came with the event, or one from [Context.FetchMember]:
// then the result is right without the Server Members Intent. The error is [ErrNotCached] if the guild, its roles or
// the channel aren't cached.
func (v *Cache) Permissions(m dgo.Member, channel snowflake.ID) (dgo.Permissions, error) {
	now := v.now()
	return cacheview.Compute(v.read, func(c *cache.Cache) (dgo.Permissions, error) {
		return cacheview.Permissions(c, &m, discord.Snowflake(channel), now)
	})
}

// Outranks reports whether a is above b in the role hierarchy, which Discord requires to kick, ban, time out or rename
// b. The owner outranks everybody else; being an administrator doesn't count. Nobody outranks themselves. As in
// [Cache.Permissions], the roles are those of the members that you pass, not those in the cache.
func (v *Cache) Outranks(a, b dgo.Member) (bool, error) {
	return cacheview.Compute(v.read, func(c *cache.Cache) (bool, error) { return cacheview.Outranks(c, &a, &b) })
}

// OutranksRole reports whether a member owns the guild, or has a role above the given role. Discord requires that to
// give, take or edit the role.
func (v *Cache) OutranksRole(m dgo.Member, role snowflake.ID) (bool, error) {
	return cacheview.Compute(v.read, func(c *cache.Cache) (bool, error) { return cacheview.OutranksRole(c, &m, role) })
}

// SelfMember returns the bot's own member in a guild. Discord keeps it current without the Server Members Intent.
func (v *Cache) SelfMember(guild snowflake.ID) (dgo.Member, error) {
	self, err := v.Self()
	if err != nil {
		return dgo.Member{}, err
	}
	return v.Member(guild, self.ID)
}

// Guilds iterates over the bot's guilds, in the order of their ids.
func (v *Cache) Guilds() iter.Seq2[dgo.Guild, error] {
	return cacheview.As[dgo.Guild](cache.Guilds, v.read.All(cache.Guilds))
}

// ShardGuilds returns the ids of a shard's guilds. It scans every guild of the bot.
func (v *Cache) ShardGuilds(shard, total int) (guilds []snowflake.ID, err error) {
	err = v.read(func(c *cache.Cache) {
		for id := range c.ShardGuilds(shard, total) {
			guilds = append(guilds, snowflake.ID(id))
		}
	})
	return guilds, err
}

// Channels iterates over a guild's channels, without its threads. A channel of a type that disgo doesn't know is
// yielded as an error; the loop may go on after it.
func (v *Cache) Channels(guild snowflake.ID) iter.Seq2[dgo.GuildChannel, error] {
	return cacheview.List[dgo.GuildChannel](v.read, cache.Channels, guild)
}

// Threads iterates over a guild's active threads.
func (v *Cache) Threads(guild snowflake.ID) iter.Seq2[dgo.GuildThread, error] {
	return cacheview.List[dgo.GuildThread](v.read, cache.Threads, guild)
}

// ChannelThreads iterates over the active threads of a channel. It scans every thread of the guild.
func (v *Cache) ChannelThreads(guild, channel snowflake.ID) iter.Seq2[dgo.GuildThread, error] {
	of := func(x cacheview.Item) bool { return jsonscan.ID(jsonscan.Get(x.Raw, "parent_id")) == uint64(channel) }
	return cacheview.As[dgo.GuildThread](cache.Threads, cacheview.Filter(v.read.Of(cache.Threads, guild), of))
}

// Roles iterates over a guild's roles.
func (v *Cache) Roles(guild snowflake.ID) iter.Seq2[dgo.Role, error] {
	return cacheview.List[dgo.Role](v.read, cache.Roles, guild)
}

// Emojis iterates over a guild's custom emojis.
func (v *Cache) Emojis(guild snowflake.ID) iter.Seq2[dgo.Emoji, error] {
	return cacheview.List[dgo.Emoji](v.read, cache.Emojis, guild)
}

// Stickers iterates over a guild's stickers.
func (v *Cache) Stickers(guild snowflake.ID) iter.Seq2[dgo.Sticker, error] {
	return cacheview.List[dgo.Sticker](v.read, cache.Stickers, guild)
}

// Members iterates over the cached members of a guild with their users, in the order of the users' ids. Without the
// intent GUILD_MEMBERS it yields only members seen in events, as they were then.
func (v *Cache) Members(guild snowflake.ID) iter.Seq2[dgo.Member, error] {
	return cacheview.Decoded(v.read.Of(cache.Members, guild), cacheview.MemberOf)
}

// MembersWithRole iterates over the cached members of a guild that have a role. It looks at the roles of every cached
// member, and decodes only the members that it yields. Without the intent GUILD_MEMBERS it misses members who were
// never seen, and includes members who have lost the role since they were last seen.
func (v *Cache) MembersWithRole(guild, role snowflake.ID) iter.Seq2[dgo.Member, error] {
	has := func(x cacheview.Item) (found bool) {
		_ = jsonscan.Elements(jsonscan.Get(x.Raw, "roles"), func(id []byte) bool {
			found = jsonscan.ID(id) == uint64(role)
			return !found
		})
		return found
	}
	return cacheview.Decoded(cacheview.Filter(v.read.Of(cache.Members, guild), has), cacheview.MemberOf)
}

// Memberships iterates over the guilds in which a user is a cached member, with the member there. It uses an index, so
// it costs only what it yields. Without the intent GUILD_MEMBERS the user may have left some of these guilds.
func (v *Cache) Memberships(user snowflake.ID) iter.Seq2[dgo.Member, error] {
	return cacheview.Decoded(v.read.Memberships(user), cacheview.MemberOf)
}

// Users iterates over the users who are cached members of some guild.
func (v *Cache) Users() iter.Seq2[dgo.User, error] {
	return cacheview.As[dgo.User](cache.Users, v.read.All(cache.Users))
}

// Presences iterates over the presences of a guild's members who aren't offline.
func (v *Cache) Presences(guild snowflake.ID) iter.Seq2[dgo.Presence, error] {
	return cacheview.List[dgo.Presence](v.read, cache.Presences, guild)
}

// VoiceStates iterates over the voice states in a guild.
func (v *Cache) VoiceStates(guild snowflake.ID) iter.Seq2[dgo.VoiceState, error] {
	return cacheview.List[dgo.VoiceState](v.read, cache.VoiceStates, guild)
}

// ChannelVoiceStates iterates over the voice states in a voice channel. It scans every voice state of the guild.
func (v *Cache) ChannelVoiceStates(guild, channel snowflake.ID) iter.Seq2[dgo.VoiceState, error] {
	in := func(x cacheview.Item) bool { return jsonscan.ID(jsonscan.Get(x.Raw, "channel_id")) == uint64(channel) }
	return cacheview.As[dgo.VoiceState](cache.VoiceStates, cacheview.Filter(v.read.Of(cache.VoiceStates, guild), in))
}

// StageInstances iterates over a guild's stage instances.
func (v *Cache) StageInstances(guild snowflake.ID) iter.Seq2[dgo.StageInstance, error] {
	return cacheview.List[dgo.StageInstance](v.read, cache.StageInstances, guild)
}

// ScheduledEvents iterates over a guild's scheduled events.
func (v *Cache) ScheduledEvents(guild snowflake.ID) iter.Seq2[dgo.GuildScheduledEvent, error] {
	return cacheview.List[dgo.GuildScheduledEvent](v.read, cache.ScheduledEvents, guild)
}

// SoundboardSounds iterates over a guild's soundboard sounds.
func (v *Cache) SoundboardSounds(guild snowflake.ID) iter.Seq2[dgo.SoundboardSound, error] {
	return cacheview.List[dgo.SoundboardSound](v.read, cache.SoundboardSounds, guild)
}

// Span selects messages by their creation time. A zero From or To leaves that side open. From is inclusive, To is
// exclusive.
type Span struct{ From, To time.Time }

// ids returns the range of message ids in the span. first is included, and end is not.
func (s Span) ids() (first, end discord.Snowflake) {
	end = ^discord.Snowflake(0)
	if !s.From.IsZero() {
		first = discord.SnowflakeAt(s.From)
	}
	if !s.To.IsZero() {
		end = discord.SnowflakeAt(s.To)
	}
	return first, end
}

// Messages iterates over the cached messages of a channel that were written in a span of time, oldest first. Messages
// outside the span cost nothing.
func (v *Cache) Messages(channel snowflake.ID, in Span) iter.Seq2[dgo.Message, error] {
	return cacheview.As[dgo.Message](cache.Messages, v.messages(channel, in))
}

func (v *Cache) messages(channel snowflake.ID, in Span) iter.Seq2[cacheview.Item, error] {
	first, end := in.ids()
	ch := discord.Snowflake(channel)
	return v.read.Walk(cache.Messages, cache.Ref{Group: ch, ID: first}, func(r cache.Ref) bool {
		return r.Group == ch && r.ID < end
	})
}

// ChannelMessagesBy iterates over the cached messages that a user wrote in a channel, oldest first. It scans every
// message of the span.
func (v *Cache) ChannelMessagesBy(channel, author snowflake.ID, in Span) iter.Seq2[dgo.Message, error] {
	return cacheview.As[dgo.Message](cache.Messages, cacheview.Filter(v.messages(channel, in), writtenBy(author)))
}

// MessagesBy iterates over the cached messages that a user wrote anywhere, by channel and age. It scans every cached
// message.
func (v *Cache) MessagesBy(author snowflake.ID, in Span) iter.Seq2[dgo.Message, error] {
	first, end := in.ids()
	by := writtenBy(author)
	wanted := func(x cacheview.Item) bool { return x.Ref.ID >= first && x.Ref.ID < end && by(x) }
	return cacheview.As[dgo.Message](cache.Messages, cacheview.Filter(v.read.All(cache.Messages), wanted))
}

func writtenBy(author snowflake.ID) func(cacheview.Item) bool {
	return func(x cacheview.Item) bool {
		return jsonscan.ID(jsonscan.Get(jsonscan.Get(x.Raw, "author"), "id")) == uint64(author)
	}
}

// RawCache is a Cache that gives Discord's JSON as it is cached, without decoding it. The JSON must not be changed; it
// stays valid indefinitely.
type RawCache struct{ v *Cache }

// Raw returns a view of the cache that yields undecoded JSON.
func (v *Cache) Raw() RawCache { return RawCache{v} }

// Get returns an object by its kind, group and id. The group is the object's guild, or for a message its channel. To
// get a guild or a user, pass its id as the group, and 0 as the id. Members come without their user object, and
// channels without the last message that [Cache.Channel] adds.
func (r RawCache) Get(kind cache.Kind, group, id snowflake.ID) (json.RawMessage, error) {
	return r.v.read.Find(kind, func(c *cache.Cache) ([]byte, bool) {
		return c.Object(kind, cache.Ref{Group: discord.Snowflake(group), ID: discord.Snowflake(id)})
	})
}

// List iterates over the objects of a kind in a guild, or the messages of a channel.
func (r RawCache) List(kind cache.Kind, group snowflake.ID) iter.Seq2[RawObject, error] {
	return rawObjects(r.v.read.Of(kind, group))
}

// All iterates over all objects of a kind.
func (r RawCache) All(kind cache.Kind) iter.Seq2[RawObject, error] {
	return rawObjects(r.v.read.All(kind))
}

// RawObject is an object's JSON with its group and id, as Get takes them.
type RawObject struct {
	Group, ID snowflake.ID
	JSON      json.RawMessage
	User      json.RawMessage // a member's user; nil if the user isn't cached
}

func rawObjects(seq iter.Seq2[cacheview.Item, error]) iter.Seq2[RawObject, error] {
	return cacheview.Decoded(seq, func(x cacheview.Item) (RawObject, error) {
		return RawObject{snowflake.ID(x.Ref.Group), snowflake.ID(x.Ref.ID), x.Raw, x.User}, nil
	})
}
