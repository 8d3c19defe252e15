package cache

import (
	"iter"
	"slices"
	"strconv"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// object returns a cached object.
func (c *Cache) object(kind Kind, a, b discord.Snowflake) ([]byte, bool) {
	r, ok := c.tables[kind].recs.get(key{uint64(a), uint64(b)})
	if !ok {
		return nil, false
	}
	return r.json(), true
}

// namesGuild marks the kinds whose objects have a guild_id wherever Discord sends them, even inside their guild. The
// cache stores them without it, and puts it back when they are read.
var namesGuild = [kindCount]bool{
	Threads: true, Stickers: true, StageInstances: true, ScheduledEvents: true, SoundboardSounds: true,
}

// withGuildID splices the guild's id into a stored object, if objects of its kind have one.
func withGuildID(kind Kind, guild uint64, obj []byte) []byte {
	if !namesGuild[kind] || obj == nil {
		return obj
	}
	return prependField(obj, "guild_id", quotedID(guild))
}

// quotedID returns an id as Discord writes it.
func quotedID(id uint64) string { return `"` + strconv.FormatUint(id, 10) + `"` }

// prependField returns a stored object with a further field. The object was written by jsonscan.Merge, so its first
// byte is the opening brace.
func prependField(obj []byte, name, val string) []byte {
	out := make([]byte, 0, len(obj)+len(name)+len(val)+len(`"":,`))
	out = append(out, `{"`...)
	out = append(out, name...)
	out = append(out, `":`...)
	out = append(out, val...)
	if len(obj) > len("{}") {
		out = append(out, ',')
	}
	return append(out, obj[1:]...)
}

// Object returns an object. A member lacks its user, and a channel may lack its last message.
func (c *Cache) Object(kind Kind, ref Ref) ([]byte, bool) {
	if kind >= kindCount {
		return nil, false
	}
	obj, ok := c.object(kind, ref.Group, ref.ID)
	return withGuildID(kind, uint64(ref.Group), obj), ok
}

// Guild returns a guild's object without the lists that are kinds of their own.
func (c *Cache) Guild(guild discord.Snowflake) ([]byte, bool) { return c.object(Guilds, guild, 0) }

// Role returns a role.
func (c *Cache) Role(guild, role discord.Snowflake) ([]byte, bool) {
	return c.object(Roles, guild, role)
}

// Member returns a member without its user: see MemberWithUser.
func (c *Cache) Member(guild, user discord.Snowflake) ([]byte, bool) {
	return c.object(Members, guild, user)
}

// MemberWithUser returns a member as Discord writes it, with its user spliced in. An uncached user
// has only its id. The caller owns the result.
func (c *Cache) MemberWithUser(guild, user discord.Snowflake) ([]byte, bool) {
	member, ok := c.Member(guild, user)
	if !ok {
		return nil, false
	}
	return c.withUser(member, uint64(user)), true
}

// withUser splices a member's user in.
func (c *Cache) withUser(member []byte, id uint64) []byte {
	user := `{"id":"` + strconv.FormatUint(id, 10) + `"}`
	if r, ok := c.tables[Users].recs.get(key{id, 0}); ok {
		user = r.text.String()
	}
	return prependField(member, "user", user)
}

// User returns a user whom a cached member refers to.
func (c *Cache) User(user discord.Snowflake) ([]byte, bool) { return c.object(Users, user, 0) }

// Presence returns a member's presence.
func (c *Cache) Presence(guild, user discord.Snowflake) ([]byte, bool) {
	return c.object(Presences, guild, user)
}

// VoiceState returns a member's voice state.
func (c *Cache) VoiceState(guild, user discord.Snowflake) ([]byte, bool) {
	return c.object(VoiceStates, guild, user)
}

// Message returns a message.
func (c *Cache) Message(channel, message discord.Snowflake) ([]byte, bool) {
	return c.object(Messages, channel, message)
}

// Channel returns a channel or thread, with its last message.
func (c *Cache) Channel(channel discord.Snowflake) ([]byte, bool) {
	guild, ok := c.ChannelGuild(channel)
	if !ok {
		return nil, false
	}
	obj, ok := c.object(Channels, guild, channel)
	if !ok {
		obj, ok = c.Object(Threads, Ref{guild, channel})
	}
	return c.withLast(obj, uint64(channel)), ok
}

// withLast splices a channel's last message in, if it is later than the one that
// the object itself names.
func (c *Cache) withLast(channel []byte, id uint64) []byte {
	last, ok := c.stores.lastMessages.get(key{id, 0})
	if !ok || jsonscan.ID(jsonscan.Get(channel, "last_message_id")) >= last {
		return channel
	}
	return jsonscan.Merge(nil, channel, object("last_message_id", []byte(quotedID(last))), nil)
}

// ChannelGuild returns the guild of a cached channel or thread.
func (c *Cache) ChannelGuild(channel discord.Snowflake) (discord.Snowflake, bool) {
	guild, ok := c.index.channels.get(key{uint64(channel), 0})
	return discord.Snowflake(guild), ok
}

// Self returns the bot's own user, or nil before the first READY.
func (c *Cache) Self() []byte {
	if c.stores.self == "" {
		return nil
	}
	return raw(c.stores.self)
}

// GuildShard returns the index of the shard that sees a guild, and the number of shards at that time.
func (c *Cache) GuildShard(guild discord.Snowflake) (shard, total int, ok bool) {
	h, ok := c.stores.guildShards.get(key{uint64(guild), 0})
	return int(h.shard), int(h.total), ok
}

// GuildCount returns the number of guilds that a shard sees. It is fast, except for a while after
// the shard count has changed.
func (c *Cache) GuildCount(shard, total int) int {
	if c.index.singleLayout(uint64(total)) {
		return c.GuildsSeenBy(shard, total)
	}
	n := 0
	for range c.ShardGuilds(shard, total) {
		n++
	}
	return n
}

// ShardGuilds walks the guilds of a shard. A guild that was last seen under another shard count belongs to the shard
// that Discord's formula gives it.
func (c *Cache) ShardGuilds(shard, total int) iter.Seq[discord.Snowflake] {
	return func(yield func(discord.Snowflake) bool) {
		c.stores.guildShards.ascend(key{}, func(k key, h guildShard) bool {
			guild := discord.Snowflake(k.a)
			in := int(h.shard) == shard
			if int(h.total) != total {
				in = discord.ShardOf(guild, total) == shard
			}
			return !in || yield(guild)
		})
	}
}

// Rehome assigns to a shard the guilds that Discord's formula gives it.
func (c *Cache) Rehome(shard, total int) {
	for _, g := range slices.Collect(c.ShardGuilds(shard, total)) {
		h, _ := c.stores.guildShards.get(key{uint64(g), 0})
		h.shard = uint32(shard)
		h.total = uint32(total)
		c.by.setGuildShard(uint64(g), h)
	}
}

// UnavailableGuilds returns the guilds that Discord can't serve now, sorted.
func (c *Cache) UnavailableGuilds() []discord.Snowflake {
	var ids []discord.Snowflake
	c.stores.guildShards.ascend(key{}, func(k key, h guildShard) bool {
		if h.unavailable {
			ids = append(ids, discord.Snowflake(k.a))
		}
		return true
	})
	return ids
}

// UnverifiedGuilds returns the guilds with members that may have left unseen,
// sorted: those whose member lists are to be requested under VerifyNonce.
func (c *Cache) UnverifiedGuilds() []discord.Snowflake {
	var ids []discord.Snowflake
	for k, _, ok := c.stores.unverified.first(key{}); ok; k, _, ok = c.stores.unverified.first(key{k.a + 1, 0}) {
		ids = append(ids, discord.Snowflake(k.a))
		if k.a+1 == 0 {
			break
		}
	}
	return ids
}

// GuildUnverified reports whether a guild has members that may have left unseen
// and is available, so that asking for its list may help.
func (c *Cache) GuildUnverified(guild discord.Snowflake) bool {
	h, in := c.stores.guildShards.get(key{uint64(guild), 0})
	return in && !h.unavailable && c.stores.unverified.hasGroup(uint64(guild))
}

// PresencesWithoutMembers returns, sorted, the users of a guild who have a presence and no member, and the number of
// all its presences.
func (c *Cache) PresencesWithoutMembers(guild discord.Snowflake) (users []discord.Snowflake, presences int) {
	ids := c.tables[Presences].recs.ids(uint64(guild))
	for _, id := range ids {
		if !c.tables[Members].recs.has(key{uint64(guild), id}) {
			users = append(users, discord.Snowflake(id))
		}
	}
	return users, len(ids)
}

// HasRoomForMembers reports whether so many further members would be cached, without others being dropped for them.
func (c *Cache) HasRoomForMembers(count int) bool {
	const memberBytes = 1 << 10 // at most, as a rule
	t := &c.tables[Members]
	wouldExceed := t.policy.exceeded(t.recs.len()+count, t.bytes+int64(count)*memberBytes)
	return t.policy.Mode != Off && t.policy.Filter == nil && !wouldExceed
}

// Unverified reports whether a member may have left unseen.
func (c *Cache) Unverified(guild, user discord.Snowflake) bool {
	return c.stores.unverified.has(key{uint64(guild), uint64(user)})
}

// MissingGuilds returns, sorted, the guilds of a shard that the READY event doesn't name. The bot was removed from
// these guilds while it had no session. For a READY without a list of guilds the result is empty, since a mistake here
// would delete everything.
func (c *Cache) MissingGuilds(shard, total int, ready []byte) []discord.Snowflake {
	var named []discord.Snowflake
	err := jsonscan.Elements(jsonscan.Get(ready, "guilds"), func(guild []byte) bool {
		named = append(named, discord.Snowflake(idOf(guild)))
		return true
	})
	if err != nil {
		return nil
	}
	slices.Sort(named)
	var missing []discord.Snowflake
	for guild := range c.ShardGuilds(shard, total) {
		if _, ok := slices.BinarySearch(named, guild); !ok {
			missing = append(missing, guild)
		}
	}
	return missing
}

// SelfID returns the id of the bot's own user, or 0 before the first READY.
func (c *Cache) SelfID() discord.Snowflake { return discord.Snowflake(idOf(c.Self())) }
