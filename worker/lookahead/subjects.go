package lookahead

import (
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// kind is a kind of thing that events are about.
type kind uint8

const (
	// guild is the bot's membership of a guild, and guildSettings are the guild's own fields.
	guild kind = iota + 1
	guildSettings
	role
	channel // or a thread
	emojis
	stickers
	sound
	stage
	scheduledEvent
	moderationRule
	member
	voiceState
)

// isPartOfGuild reports whether libraries cache the objects of a kind with their guild, and requests change them.
func (k kind) isPartOfGuild() bool { return k >= guildSettings && k <= voiceState }

// object identifies what an event is about.
type object struct {
	kind      kind
	guild, id discord.Snowflake
}

// effect is what an event does to its object.
type effect uint8

const (
	sets effect = iota
	removes
)

// eventType says how to read the events of a type. id is the path of the object's id.
type eventType struct {
	kind   kind
	effect effect
	id     string
}

// eventTypes has the types that change what libraries cache of a guild.
var eventTypes = map[string]eventType{
	discord.EventGuildCreate: {guild, sets, "id"},
	discord.EventGuildDelete: {guild, removes, "id"},
	discord.EventGuildUpdate: {guildSettings, sets, "id"},

	discord.EventGuildRoleCreate: {role, sets, "role.id"},
	discord.EventGuildRoleUpdate: {role, sets, "role.id"},
	discord.EventGuildRoleDelete: {role, removes, "role_id"},

	discord.EventChannelCreate: {channel, sets, "id"},
	discord.EventChannelUpdate: {channel, sets, "id"},
	discord.EventChannelDelete: {channel, removes, "id"},
	discord.EventThreadCreate:  {channel, sets, "id"},
	discord.EventThreadUpdate:  {channel, sets, "id"},
	discord.EventThreadDelete:  {channel, removes, "id"},

	discord.EventGuildEmojisUpdate:   {emojis, sets, ""},
	discord.EventGuildStickersUpdate: {stickers, sets, ""},

	discord.EventGuildSoundboardSoundCreate:  {sound, sets, "sound_id"},
	discord.EventGuildSoundboardSoundUpdate:  {sound, sets, "sound_id"},
	discord.EventGuildSoundboardSoundDelete:  {sound, removes, "sound_id"},
	discord.EventGuildSoundboardSoundsUpdate: {sound, sets, ""},

	discord.EventStageInstanceCreate: {stage, sets, "channel_id"},
	discord.EventStageInstanceUpdate: {stage, sets, "channel_id"},
	discord.EventStageInstanceDelete: {stage, removes, "channel_id"},

	discord.EventGuildScheduledEventCreate: {scheduledEvent, sets, "id"},
	discord.EventGuildScheduledEventUpdate: {scheduledEvent, sets, "id"},
	discord.EventGuildScheduledEventDelete: {scheduledEvent, removes, "id"},

	discord.EventAutoModerationRuleCreate: {moderationRule, sets, "id"},
	discord.EventAutoModerationRuleUpdate: {moderationRule, sets, "id"},
	discord.EventAutoModerationRuleDelete: {moderationRule, removes, "id"},

	discord.EventGuildMemberAdd:    {member, sets, "user.id"},
	discord.EventGuildMemberUpdate: {member, sets, "user.id"},
	discord.EventGuildMemberRemove: {member, removes, "user.id"},
	discord.EventVoiceStateUpdate:  {voiceState, sets, "user_id"},
}

// ChangesGuild reports whether an event of a type changes what libraries cache of a guild, other than its messages and
// its presences.
func ChangesGuild(eventType string) bool {
	k := eventTypes[eventType].kind
	return k == guild || k.isPartOfGuild() || eventType == discord.EventThreadListSync
}

// subject is what one event does to which object.
type subject struct {
	object
	effect effect
}

// subjectOf reads an event. It reports false if the event changes no part of a guild.
func subjectOf(e *fsm.Entry) (s subject, isKnown bool) {
	t, isKnown := eventTypes[e.Type]
	isOutage := t.kind == guild && string(jsonscan.Get(e.Raw, "unavailable")) == "true"
	if !isKnown || isOutage || e.Blanked() {
		return s, false
	}
	return subject{object{kind: t.kind, guild: e.Guild, id: idAt(e.Raw, t.id)}, t.effect}, true
}

// valueAt returns the JSON value at a path of names with dots between them, or nil.
func valueAt(value []byte, path string) []byte {
	if path == "" {
		return nil
	}
	for name := range strings.SplitSeq(path, ".") {
		value = jsonscan.Get(value, name)
	}
	return value
}

func idAt(value []byte, path string) discord.Snowflake { return idOf(valueAt(value, path)) }

func idOf(value []byte) discord.Snowflake { return discord.Snowflake(jsonscan.ID(value)) }
