package botnode

import (
	"encoding/json"
	"iter"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Guilds iterates over the bot's guilds, in the order of their ids.
func (v *Cache) Guilds() iter.Seq2[dgo.Guild, error] {
	return cacheview.Decoded(v.read.All(cache.Guilds), func(x cacheview.Item) (out dgo.Guild, err error) {
		return out, cacheview.Decode(cache.Guilds, x.Raw, &out)
	})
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
	return cacheview.Decoded(v.read.Of(cache.Channels, guild), func(x cacheview.Item) (dgo.GuildChannel, error) {
		return cacheview.Channel(guild, x.Raw)
	})
}

// Threads iterates over a guild's active threads.
func (v *Cache) Threads(guild snowflake.ID) iter.Seq2[dgo.GuildThread, error] {
	return cacheview.List(v.read, cache.Threads, guild, func(t *dgo.GuildThread) {
		*t = dgo.ApplyGuildIDToThread(*t, guild)
	})
}

// ChannelThreads iterates over the active threads of a channel. It scans every thread of the guild.
func (v *Cache) ChannelThreads(guild, channel snowflake.ID) iter.Seq2[dgo.GuildThread, error] {
	of := func(x cacheview.Item) bool { return jsonscan.ID(jsonscan.Get(x.Raw, "parent_id")) == uint64(channel) }
	threads := cacheview.Filter(v.read.Of(cache.Threads, guild), of)
	return cacheview.Decoded(threads, func(x cacheview.Item) (out dgo.GuildThread, err error) {
		err = cacheview.Decode(cache.Threads, x.Raw, &out)
		return dgo.ApplyGuildIDToThread(out, guild), err
	})
}

// Roles iterates over a guild's roles.
func (v *Cache) Roles(guild snowflake.ID) iter.Seq2[dgo.Role, error] {
	return cacheview.List(v.read, cache.Roles, guild, func(r *dgo.Role) { r.GuildID = guild })
}

// Emojis iterates over a guild's custom emojis.
func (v *Cache) Emojis(guild snowflake.ID) iter.Seq2[dgo.Emoji, error] {
	return cacheview.List(v.read, cache.Emojis, guild, func(e *dgo.Emoji) { e.GuildID = guild })
}

// Stickers iterates over a guild's stickers.
func (v *Cache) Stickers(guild snowflake.ID) iter.Seq2[dgo.Sticker, error] {
	return cacheview.List(v.read, cache.Stickers, guild, func(s *dgo.Sticker) { s.GuildID = &guild })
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
	return cacheview.Decoded(v.read.All(cache.Users), func(x cacheview.Item) (out dgo.User, err error) {
		return out, cacheview.Decode(cache.Users, x.Raw, &out)
	})
}

// Presences iterates over the presences of a guild's members who aren't offline.
func (v *Cache) Presences(guild snowflake.ID) iter.Seq2[dgo.Presence, error] {
	return cacheview.List(v.read, cache.Presences, guild, func(p *dgo.Presence) { p.GuildID = guild })
}

// VoiceStates iterates over the voice states in a guild.
func (v *Cache) VoiceStates(guild snowflake.ID) iter.Seq2[dgo.VoiceState, error] {
	return cacheview.List(v.read, cache.VoiceStates, guild, func(s *dgo.VoiceState) { s.GuildID = guild })
}

// ChannelVoiceStates iterates over the voice states in a voice channel. It scans every voice state of the guild.
func (v *Cache) ChannelVoiceStates(guild, channel snowflake.ID) iter.Seq2[dgo.VoiceState, error] {
	in := func(x cacheview.Item) bool { return jsonscan.ID(jsonscan.Get(x.Raw, "channel_id")) == uint64(channel) }
	states := cacheview.Filter(v.read.Of(cache.VoiceStates, guild), in)
	return cacheview.Decoded(states, func(x cacheview.Item) (out dgo.VoiceState, err error) {
		err = cacheview.Decode(cache.VoiceStates, x.Raw, &out)
		out.GuildID = guild
		return out, err
	})
}

// StageInstances iterates over a guild's stage instances.
func (v *Cache) StageInstances(guild snowflake.ID) iter.Seq2[dgo.StageInstance, error] {
	return cacheview.List[dgo.StageInstance](v.read, cache.StageInstances, guild, nil)
}

// ScheduledEvents iterates over a guild's scheduled events.
func (v *Cache) ScheduledEvents(guild snowflake.ID) iter.Seq2[dgo.GuildScheduledEvent, error] {
	return cacheview.List[dgo.GuildScheduledEvent](v.read, cache.ScheduledEvents, guild, nil)
}

// SoundboardSounds iterates over a guild's soundboard sounds.
func (v *Cache) SoundboardSounds(guild snowflake.ID) iter.Seq2[dgo.SoundboardSound, error] {
	return cacheview.List(v.read, cache.SoundboardSounds, guild, func(s *dgo.SoundboardSound) { s.GuildID = &guild })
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
	return cacheview.Decoded(v.messages(channel, in), messageOf)
}

func messageOf(x cacheview.Item) (out dgo.Message, err error) {
	return out, cacheview.Decode(cache.Messages, x.Raw, &out)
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
	return cacheview.Decoded(cacheview.Filter(v.messages(channel, in), writtenBy(author)), messageOf)
}

// MessagesBy iterates over the cached messages that a user wrote anywhere, by channel and age. It scans every cached
// message.
func (v *Cache) MessagesBy(author snowflake.ID, in Span) iter.Seq2[dgo.Message, error] {
	first, end := in.ids()
	by := writtenBy(author)
	return cacheview.Decoded(cacheview.Filter(v.read.All(cache.Messages), func(x cacheview.Item) bool {
		return x.Ref.ID >= first && x.Ref.ID < end && by(x)
	}), messageOf)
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
