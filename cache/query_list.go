package cache

import (
	"iter"

	"github.com/botnode/botnode/discord"
)

// Objects is a list of cached objects in ascending order of ids. The caller must hold the cache's lock until the
// iteration ends. The bytes stay valid afterwards.
type Objects = iter.Seq2[discord.Snowflake, []byte]

// completed adds to an object what is stored apart from it: a member's user, and a channel's last message.
func (c *Cache) completed(kind Kind, id uint64, obj []byte) []byte {
	switch kind {
	case Members:
		return c.withUser(obj, id)
	case Channels, Threads:
		return c.withLast(obj, id)
	}
	return obj
}

// list walks the objects of a kind in a group (a guild or a channel), from an id on. complete, if not nil, turns what
// is stored into what Discord would send.
func (c *Cache) list(kind Kind, group, from discord.Snowflake, complete func([]byte, uint64) []byte) Objects {
	return func(yield func(discord.Snowflake, []byte) bool) {
		c.tables[kind].recs.ascend(key{uint64(group), uint64(from)}, func(k key, r rec) bool {
			if k.a != uint64(group) {
				return false
			}
			obj := withGuildID(kind, k.a, r.json())
			if complete != nil {
				obj = complete(obj, k.b)
			}
			return yield(discord.Snowflake(k.b), obj)
		})
	}
}

// Guilds walks the cached guilds.
func (c *Cache) Guilds() Objects {
	return func(yield func(discord.Snowflake, []byte) bool) {
		c.tables[Guilds].recs.ascend(key{}, func(k key, r rec) bool {
			return yield(discord.Snowflake(k.a), r.json())
		})
	}
}

// GuildList walks a guild's objects of a kind, from an id on, in the form that
// Discord sends: members with their user, channels with their last message.
// Kinds that aren't held by guild (Guilds, Users, Messages) are empty.
func (c *Cache) GuildList(kind Kind, guild, from discord.Snowflake) Objects {
	if kind == Guilds || kind == Users || kind == Messages {
		return func(func(discord.Snowflake, []byte) bool) {}
	}
	return c.list(kind, guild, from, func(obj []byte, id uint64) []byte { return c.completed(kind, id, obj) })
}

// GuildChannels walks a guild's channels, without its threads.
func (c *Cache) GuildChannels(guild discord.Snowflake) Objects {
	return c.GuildList(Channels, guild, 0)
}

// GuildThreads walks a guild's active threads.
func (c *Cache) GuildThreads(guild discord.Snowflake) Objects {
	return c.GuildList(Threads, guild, 0)
}

// GuildRoles walks a guild's roles.
func (c *Cache) GuildRoles(guild discord.Snowflake) Objects { return c.GuildList(Roles, guild, 0) }

// GuildEmojis walks a guild's emojis.
func (c *Cache) GuildEmojis(guild discord.Snowflake) Objects { return c.GuildList(Emojis, guild, 0) }

// GuildStickers walks a guild's stickers.
func (c *Cache) GuildStickers(guild discord.Snowflake) Objects {
	return c.GuildList(Stickers, guild, 0)
}

// GuildMembers walks a guild's members as they are stored, without their users.
func (c *Cache) GuildMembers(guild discord.Snowflake) Objects {
	return c.list(Members, guild, 0, nil)
}

// GuildMembersWithUsers walks a guild's members with their users, from a user on.
func (c *Cache) GuildMembersWithUsers(guild, from discord.Snowflake) Objects {
	return c.GuildList(Members, guild, from)
}

// GuildPresences walks the presences in a guild.
func (c *Cache) GuildPresences(guild discord.Snowflake) Objects {
	return c.GuildList(Presences, guild, 0)
}

// GuildVoiceStates walks the voice states in a guild, by user.
func (c *Cache) GuildVoiceStates(guild discord.Snowflake) Objects {
	return c.GuildList(VoiceStates, guild, 0)
}

// GuildStageInstances walks a guild's stage instances.
func (c *Cache) GuildStageInstances(guild discord.Snowflake) Objects {
	return c.GuildList(StageInstances, guild, 0)
}

// GuildScheduledEvents walks a guild's scheduled events.
func (c *Cache) GuildScheduledEvents(guild discord.Snowflake) Objects {
	return c.GuildList(ScheduledEvents, guild, 0)
}

// GuildSoundboardSounds walks a guild's soundboard sounds.
func (c *Cache) GuildSoundboardSounds(guild discord.Snowflake) Objects {
	return c.GuildList(SoundboardSounds, guild, 0)
}

// Messages walks the cached messages of a channel from an id on, oldest first.
func (c *Cache) Messages(channel, from discord.Snowflake) Objects {
	return c.list(Messages, channel, from, nil)
}

// UserGuilds walks the guilds in which a user is a cached member.
func (c *Cache) UserGuilds(user discord.Snowflake) iter.Seq[discord.Snowflake] {
	return func(yield func(discord.Snowflake) bool) {
		c.index.userGuilds.group(uint64(user), func(guild uint64, _ struct{}) bool {
			return yield(discord.Snowflake(guild))
		})
	}
}

// Ref names an object within its kind: by guild and id, by channel and id for
// Messages, by id alone (as Group) for Guilds and Users.
type Ref struct{ Group, ID discord.Snowflake }

// All walks the objects of a kind as Object has them, starting at from, in the order of groups and ids. As with
// Objects, the caller must hold the cache's lock until the iteration ends.
func (c *Cache) All(kind Kind, from Ref) iter.Seq2[Ref, []byte] {
	return func(yield func(Ref, []byte) bool) {
		if kind >= kindCount {
			return
		}
		c.tables[kind].recs.ascend(key{uint64(from.Group), uint64(from.ID)}, func(k key, r rec) bool {
			return yield(Ref{discord.Snowflake(k.a), discord.Snowflake(k.b)}, withGuildID(kind, k.a, r.json()))
		})
	}
}

// Count returns the number of objects of a kind, and whether the kind is kept
// at all.
func (c *Cache) Count(kind Kind) (n int, kept bool) {
	if kind >= kindCount {
		return 0, false
	}
	t := &c.tables[kind]
	return t.recs.len(), t.policy.Mode != Off
}
