package lookahead

import (
	"slices"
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

	message
	reaction
	allReactions // of a message, or those with one emoji
	pollVote
	ban
	invite
	integration
	interest // of a user in a scheduled event
	presence
	typing
	// latestOfType is whatever an event reports whole, so that only its newest report counts.
	latestOfType
	// incident is something that has happened, and that no later event of its kind takes back.
	incident
)

// isPartOfGuild reports whether libraries cache the objects of a kind with their guild, and requests change them.
func (k kind) isPartOfGuild() bool { return k >= guildSettings && k <= voiceState }

// isMadeByRequest reports whether a bot may have made an object of a kind itself, and know it from the response.
func (k kind) isMadeByRequest() bool {
	return slices.Contains([]kind{role, channel, sound, stage, scheduledEvent, moderationRule, invite, integration}, k)
}

// object identifies what an event is about.
type object struct {
	kind      kind
	guild, id discord.Snowflake
	// detail tells the objects with the same id apart, such as the reactions to a message.
	detail string
}

// effect is what an event does to its object.
type effect uint8

const (
	creates effect = iota
	updates
	removes
)

// eventType says how to read the events of a type. id and user are the paths of the object's id, and of the member who
// has acted.
type eventType struct {
	kind     kind
	effect   effect
	id, user string
}

// eventTypes lacks the types that nothing supersedes, above all those of payments.
var eventTypes = map[string]eventType{
	discord.EventGuildCreate: {guild, creates, "id", ""},
	discord.EventGuildDelete: {guild, removes, "id", ""},
	discord.EventGuildUpdate: {guildSettings, updates, "id", ""},

	discord.EventGuildRoleCreate: {role, creates, "role.id", ""},
	discord.EventGuildRoleUpdate: {role, updates, "role.id", ""},
	discord.EventGuildRoleDelete: {role, removes, "role_id", ""},

	discord.EventChannelCreate: {channel, creates, "id", ""},
	discord.EventChannelUpdate: {channel, updates, "id", ""},
	discord.EventChannelDelete: {channel, removes, "id", ""},
	discord.EventThreadCreate:  {channel, creates, "id", ""},
	discord.EventThreadUpdate:  {channel, updates, "id", ""},
	discord.EventThreadDelete:  {channel, removes, "id", ""},

	discord.EventGuildEmojisUpdate:   {emojis, updates, "", ""},
	discord.EventGuildStickersUpdate: {stickers, updates, "", ""},

	discord.EventGuildSoundboardSoundCreate:  {sound, creates, "sound_id", ""},
	discord.EventGuildSoundboardSoundUpdate:  {sound, updates, "sound_id", ""},
	discord.EventGuildSoundboardSoundDelete:  {sound, removes, "sound_id", ""},
	discord.EventGuildSoundboardSoundsUpdate: {sound, creates, "", ""},

	discord.EventStageInstanceCreate: {stage, creates, "channel_id", ""},
	discord.EventStageInstanceUpdate: {stage, updates, "channel_id", ""},
	discord.EventStageInstanceDelete: {stage, removes, "channel_id", ""},

	discord.EventGuildScheduledEventCreate:     {scheduledEvent, creates, "id", ""},
	discord.EventGuildScheduledEventUpdate:     {scheduledEvent, updates, "id", ""},
	discord.EventGuildScheduledEventDelete:     {scheduledEvent, removes, "id", ""},
	discord.EventGuildScheduledEventUserAdd:    {interest, creates, "guild_scheduled_event_id", "user_id"},
	discord.EventGuildScheduledEventUserRemove: {interest, removes, "guild_scheduled_event_id", "user_id"},

	discord.EventAutoModerationRuleCreate: {moderationRule, creates, "id", ""},
	discord.EventAutoModerationRuleUpdate: {moderationRule, updates, "id", ""},
	discord.EventAutoModerationRuleDelete: {moderationRule, removes, "id", ""},

	discord.EventGuildMemberAdd:    {member, creates, "user.id", ""},
	discord.EventGuildMemberUpdate: {member, updates, "user.id", ""},
	discord.EventGuildMemberRemove: {member, removes, "user.id", ""},
	discord.EventGuildBanAdd:       {ban, creates, "user.id", ""},
	discord.EventGuildBanRemove:    {ban, removes, "user.id", ""},
	discord.EventVoiceStateUpdate:  {voiceState, creates, "user_id", "user_id"},
	discord.EventPresenceUpdate:    {presence, updates, "user.id", "user.id"},
	discord.EventTypingStart:       {typing, updates, "user_id", "user_id"},

	discord.EventMessageCreate:     {message, creates, "id", "author.id"},
	discord.EventMessageUpdate:     {message, updates, "id", "author.id"},
	discord.EventMessageDelete:     {message, removes, "id", ""},
	discord.EventMessageDeleteBulk: {message, removes, "", ""},

	discord.EventMessageReactionAdd:         {reaction, creates, "message_id", "user_id"},
	discord.EventMessageReactionRemove:      {reaction, removes, "message_id", "user_id"},
	discord.EventMessageReactionRemoveAll:   {allReactions, removes, "message_id", ""},
	discord.EventMessageReactionRemoveEmoji: {allReactions, removes, "message_id", ""},
	discord.EventMessagePollVoteAdd:         {pollVote, creates, "message_id", "user_id"},
	discord.EventMessagePollVoteRemove:      {pollVote, removes, "message_id", "user_id"},

	discord.EventInviteCreate:      {invite, creates, "", ""},
	discord.EventInviteDelete:      {invite, removes, "", ""},
	discord.EventIntegrationCreate: {integration, creates, "id", ""},
	discord.EventIntegrationUpdate: {integration, updates, "id", ""},
	discord.EventIntegrationDelete: {integration, removes, "id", ""},

	discord.EventApplicationCommandPermissionsUpdate: {latestOfType, updates, "id", ""},
	discord.EventChannelPinsUpdate:                   {latestOfType, updates, "channel_id", ""},
	discord.EventGuildIntegrationsUpdate:             {latestOfType, updates, "", ""},
	discord.EventThreadMemberUpdate:                  {latestOfType, updates, "id", ""},
	discord.EventVoiceChannelStartTimeUpdate:         {latestOfType, updates, "id", ""},
	discord.EventVoiceChannelStatusUpdate:            {latestOfType, updates, "id", ""},
	discord.EventWebhooksUpdate:                      {latestOfType, updates, "channel_id", ""},

	discord.EventAutoModerationActionExecution: {incident, creates, "", "user_id"},
	discord.EventGuildAuditLogEntryCreate:      {incident, creates, "", ""},
	discord.EventInteractionCreate:             {incident, creates, "", "member.user.id"},
	discord.EventThreadListSync:                {incident, creates, "", ""},
	discord.EventThreadMembersUpdate:           {incident, creates, "id", ""},
	discord.EventVoiceChannelEffectSend:        {incident, creates, "", "user_id"},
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
	// user is the member who has acted, or 0.
	user discord.Snowflake
}

// subjectOf reads an event. It reports false if the event neither supersedes another, nor can be superseded.
func subjectOf(e *fsm.Entry) (s subject, isKnown bool) {
	t, isKnown := eventTypes[e.Type]
	isOutage := t.kind == guild && string(jsonscan.Get(e.Raw, "unavailable")) == "true"
	if !isKnown || isOutage || e.Blanked() {
		return s, false
	}
	s = subject{object{kind: t.kind, guild: e.Guild, id: idAt(e.Raw, t.id)}, t.effect, idAt(e.Raw, t.user)}
	switch t.kind {
	case reaction:
		s.detail = s.user.String() + " " + emojiOf(e)
	case allReactions:
		s.detail = emojiOf(e)
	case pollVote:
		s.detail = s.user.String() + " " + string(jsonscan.Get(e.Raw, "answer_id"))
	case interest:
		s.detail = s.user.String()
	case invite:
		s.detail = string(jsonscan.Get(e.Raw, "code"))
	case latestOfType:
		s.detail = e.Type
	case voiceState:
		if idAt(e.Raw, "channel_id") == 0 {
			s.effect = removes
		}
	}
	return s, true
}

// dependencies returns the objects without which a listener can't act on an event.
func (s subject) dependencies(e *fsm.Entry) []object {
	of := func(k kind, id discord.Snowflake) object { return object{kind: k, guild: e.Guild, id: id} }
	all := []object{of(guild, e.Guild), of(channel, idAt(e.Raw, "channel_id"))}
	if s.effect != removes { // the listeners may have counted what the member takes back
		all = append(all, of(member, s.user))
	}
	switch {
	case e.Type == discord.EventMessageReactionAdd:
		all = append(all, of(message, s.id), of(allReactions, s.id), object{allReactions, e.Guild, s.id, emojiOf(e)})
	case s.kind == reaction || s.kind == allReactions || s.kind == pollVote:
		all = append(all, of(message, s.id))
	case s.kind == interest:
		all = append(all, of(scheduledEvent, s.id))
	case e.Type == discord.EventInteractionCreate && !isForm(e):
		all = append(all, of(message, idAt(e.Raw, "message.id")), of(message, idAt(e.Raw, "data.target_id")))
	case s.kind == latestOfType || strings.HasPrefix(e.Type, "THREAD_"):
		all = append(all, of(channel, s.id), of(channel, idAt(e.Raw, "parent_id")))
	}
	// An event that removes an object doesn't need that object.
	return slices.DeleteFunc(all, func(o object) bool { return o.id == 0 || o == s.object })
}

// isForm reports whether an interaction is a submitted form, whose text counts even if its button is gone.
func isForm(e *fsm.Entry) bool {
	const modalSubmit = "5"
	return string(jsonscan.Get(e.Raw, "type")) == modalSubmit
}

// emojiOf identifies the emoji of a reaction. A custom emoji's name may change, or be missing.
func emojiOf(e *fsm.Entry) string {
	if id := idAt(e.Raw, "emoji.id"); id != 0 {
		return id.String()
	}
	return jsonscan.String(valueAt(e.Raw, "emoji.name"))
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

// elements returns the values of a JSON array, and nil for anything else.
func elements(array []byte) (values [][]byte) {
	_ = jsonscan.Elements(array, func(value []byte) bool {
		values = append(values, value)
		return true
	})
	return values
}
