package cache

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// change says which kind of object an update or delete event is about, and how to find that object in the cache.
type change struct {
	kind Kind
	find func(c *Cache, e *event) ([]byte, bool)
}

// changed lists the events that change or delete a cached object, whose old value Before returns. The map is read-only.
var changed = map[string]change{
	"USER_UPDATE":                   {kindCount, func(c *Cache, _ *event) ([]byte, bool) { return c.Self(), true }},
	"GUILD_UPDATE":                  {Guilds, guildBefore},
	"GUILD_DELETE":                  {Guilds, guildBefore},
	"GUILD_EMOJIS_UPDATE":           wholeList(Emojis),
	"GUILD_STICKERS_UPDATE":         wholeList(Stickers),
	"GUILD_ROLE_UPDATE":             inGuild(Roles, func(e *event) uint64 { return idOf(e.role) }),
	"GUILD_ROLE_DELETE":             inGuild(Roles, func(e *event) uint64 { return jsonscan.ID(e.roleID) }),
	"CHANNEL_UPDATE":                {Channels, channelBeforeUpdate},
	"CHANNEL_DELETE":                {Channels, channelBefore},
	"THREAD_UPDATE":                 {Threads, channelBefore},
	"THREAD_DELETE":                 {Threads, channelBefore},
	"GUILD_MEMBER_UPDATE":           {Members, memberBefore},
	"GUILD_MEMBER_REMOVE":           {Members, memberBefore},
	"PRESENCE_UPDATE":               inGuild(Presences, func(e *event) uint64 { return idOf(e.user) }),
	"VOICE_STATE_UPDATE":            inGuild(VoiceStates, func(e *event) uint64 { return e.userID }),
	"GUILD_SCHEDULED_EVENT_UPDATE":  inGuild(ScheduledEvents, eventID),
	"GUILD_SCHEDULED_EVENT_DELETE":  inGuild(ScheduledEvents, eventID),
	"STAGE_INSTANCE_UPDATE":         inGuild(StageInstances, eventID),
	"STAGE_INSTANCE_DELETE":         inGuild(StageInstances, eventID),
	"GUILD_SOUNDBOARD_SOUND_UPDATE": inGuild(SoundboardSounds, eventSound),
	"GUILD_SOUNDBOARD_SOUND_DELETE": inGuild(SoundboardSounds, eventSound),
	"MESSAGE_UPDATE":                {Messages, messageBefore},
	"MESSAGE_DELETE":                {Messages, messageBefore},
	"MESSAGE_DELETE_BULK":           {Messages, messagesBefore},
}

// KindBefore returns the kind of object that must be cached for Before to find anything at a type of event. The second
// result is false if there is no such kind.
func KindBefore(name string) (Kind, bool) {
	ch, ok := changed[name]
	return ch.kind, ok && ch.kind < kindCount
}

// Before returns the cached object that an update or delete event is about to change, in Discord's form, or nil. It is
// called before Apply, so that a handler can be shown both the old object and the event. For a bulk deletion it returns
// a list of the cached messages, and for an update of a guild's emojis or stickers the whole list. It may be called
// only by the goroutine that applies events.
func (c *Cache) Before(name string, d []byte) []byte {
	ch, ok := changed[name]
	if !ok {
		return nil
	}
	e := &c.by.ev
	defer e.clear()
	if !e.scan(d) {
		return nil
	}
	obj, ok := ch.find(c, e)
	if ok && !c.by.effects.WholeBefore && mayNameGuild(ch.kind) {
		return jsonscan.Merge(nil, nil, obj, skipGuildID)
	}
	return obj
}

// mayNameGuild reports whether the result of a change's find may have a guild_id that isn't stored. A channel event may
// be about a thread.
func mayNameGuild(kind Kind) bool {
	if kind == Channels {
		return true
	}
	return kind < kindCount && namesGuild[kind]
}

// before returns a cached object.
func (c *Cache) before(kind Kind, a, b uint64) ([]byte, bool) {
	return c.Object(kind, Ref{discord.Snowflake(a), discord.Snowflake(b)})
}

// idOf returns the id of an object.
func idOf(obj []byte) uint64 { return jsonscan.ID(jsonscan.Get(obj, "id")) }

func guildBefore(c *Cache, e *event) ([]byte, bool) { return c.before(Guilds, e.id, 0) }

func channelBefore(c *Cache, e *event) ([]byte, bool) { return c.Channel(discord.Snowflake(e.id)) }

// channelBeforeUpdate adds the field "threads" to a channel whose overwrites change, since its threads may be dropped.
func channelBeforeUpdate(c *Cache, e *event) ([]byte, bool) {
	channel, isCached := channelBefore(c, e)
	const overwrites = "permission_overwrites"
	keepsOverwrites := bytes.Equal(jsonscan.Get(channel, overwrites), jsonscan.Get(e.d, overwrites))
	if !isCached || !c.by.effects.WholeBefore || keepsOverwrites {
		return channel, isCached
	}
	threads := []byte("[")
	for _, id := range c.threadsOf(e.guild, []uint64{e.id}) {
		thread, _ := c.Channel(discord.Snowflake(id))
		threads = appendElement(threads, thread)
	}
	if len(threads) == len("[") {
		return channel, true
	}
	return prependField(channel, "threads", string(threads)+"]"), true
}

func memberBefore(c *Cache, e *event) ([]byte, bool) {
	return c.MemberWithUser(discord.Snowflake(e.guild), discord.Snowflake(idOf(e.user)))
}

// inGuild describes the change of an object that is cached by its guild and an id.
func inGuild(kind Kind, id func(*event) uint64) change {
	return change{kind, func(c *Cache, e *event) ([]byte, bool) { return c.before(kind, e.guild, id(e)) }}
}

// wholeList describes the change of all objects of a kind in a guild.
func wholeList(kind Kind) change {
	return change{kind, func(c *Cache, e *event) ([]byte, bool) {
		if !c.by.effects.WholeBefore || c.tables[kind].policy.Mode == Off {
			return nil, false
		}
		return c.appendList(nil, kind, e.guild, showAll), true
	}}
}

func eventID(e *event) uint64 { return e.id }

func eventSound(e *event) uint64 { return jsonscan.ID(e.soundID) }

func messageBefore(c *Cache, e *event) ([]byte, bool) { return c.before(Messages, e.channel, e.id) }

// messagesBefore lists the cached messages of a bulk deletion, oldest first.
func messagesBefore(c *Cache, e *event) ([]byte, bool) {
	var ids []uint64
	_ = jsonscan.Elements(e.ids, func(id []byte) bool {
		ids = append(ids, jsonscan.ID(id))
		return true
	})
	slices.Sort(ids)
	var found [][]byte
	for _, id := range slices.Compact(ids) {
		if message, ok := c.before(Messages, e.channel, id); ok {
			found = append(found, message)
		}
	}
	if len(found) == 0 {
		return nil, false
	}
	return slices.Concat([]byte("["), bytes.Join(found, []byte(",")), []byte("]")), true
}
