package cache

import "github.com/botnode/botnode/internal/events/jsonscan"

// event is one dispatch event after it has been scanned. It holds the JSON members of d that any effect reads, as raw
// values. A member that is absent is nil.
type event struct {
	shard, total int
	d            []byte

	id, guild, channel, message, userID uint64
	authorID                            uint64 // the author's id; 0 if it wasn't looked up

	user, author, member, role, roleID, soundID, emoji, unavailable, burst []byte
	memberCount, lastPin, chunkIndex, chunkCount, nonce, status            []byte
	threadMetadata, guildEventID                                           []byte
	mentions, ids, guilds, channels, threads, roles, emojis, stickers      []byte
	members, presences, voiceStates, stages, events, sounds                []byte
	channelIDs, addedMembers, removedIDs                                   []byte
}

// field says where a JSON member of d is stored in an event: either parsed as an id, or as its raw value.
type field struct {
	name string
	id   func(*event) *uint64
	val  func(*event) *[]byte
}

// authorIDField is the one field that is nested in d's author.
const authorIDField = 1

// fields are the JSON members that effects read. Their indexes appear in the results of Slice, and so in the replicated
// log. Never reorder them, and append new ones at the end.
var fields = [...]field{
	{},
	authorIDField: {name: "author.id", id: func(e *event) *uint64 { return &e.authorID }},

	{name: "id", id: func(e *event) *uint64 { return &e.id }},
	{name: "guild_id", id: func(e *event) *uint64 { return &e.guild }},
	{name: "channel_id", id: func(e *event) *uint64 { return &e.channel }},
	{name: "message_id", id: func(e *event) *uint64 { return &e.message }},
	{name: "user_id", id: func(e *event) *uint64 { return &e.userID }},

	{name: "user", val: func(e *event) *[]byte { return &e.user }},
	{name: "author", val: func(e *event) *[]byte { return &e.author }},
	{name: "member", val: func(e *event) *[]byte { return &e.member }},
	{name: "role", val: func(e *event) *[]byte { return &e.role }},
	{name: "role_id", val: func(e *event) *[]byte { return &e.roleID }},
	{name: "sound_id", val: func(e *event) *[]byte { return &e.soundID }},
	{name: "emoji", val: func(e *event) *[]byte { return &e.emoji }},
	{name: "unavailable", val: func(e *event) *[]byte { return &e.unavailable }},
	{name: "burst", val: func(e *event) *[]byte { return &e.burst }},
	{name: "member_count", val: func(e *event) *[]byte { return &e.memberCount }},
	{name: "last_pin_timestamp", val: func(e *event) *[]byte { return &e.lastPin }},
	{name: "chunk_index", val: func(e *event) *[]byte { return &e.chunkIndex }},
	{name: "chunk_count", val: func(e *event) *[]byte { return &e.chunkCount }},
	{name: "nonce", val: func(e *event) *[]byte { return &e.nonce }},
	{name: "status", val: func(e *event) *[]byte { return &e.status }},
	{name: "thread_metadata", val: func(e *event) *[]byte { return &e.threadMetadata }},
	{name: "guild_scheduled_event_id", val: func(e *event) *[]byte { return &e.guildEventID }},
	{name: "mentions", val: func(e *event) *[]byte { return &e.mentions }},
	{name: "ids", val: func(e *event) *[]byte { return &e.ids }},
	{name: "guilds", val: func(e *event) *[]byte { return &e.guilds }},
	{name: "channels", val: func(e *event) *[]byte { return &e.channels }},
	{name: "threads", val: func(e *event) *[]byte { return &e.threads }},
	{name: "roles", val: func(e *event) *[]byte { return &e.roles }},
	{name: "emojis", val: func(e *event) *[]byte { return &e.emojis }},
	{name: "stickers", val: func(e *event) *[]byte { return &e.stickers }},
	{name: "members", val: func(e *event) *[]byte { return &e.members }},
	{name: "presences", val: func(e *event) *[]byte { return &e.presences }},
	{name: "voice_states", val: func(e *event) *[]byte { return &e.voiceStates }},
	{name: "stage_instances", val: func(e *event) *[]byte { return &e.stages }},
	{name: "guild_scheduled_events", val: func(e *event) *[]byte { return &e.events }},
	{name: "soundboard_sounds", val: func(e *event) *[]byte { return &e.sounds }},
	{name: "channel_ids", val: func(e *event) *[]byte { return &e.channelIDs }},
	{name: "added_members", val: func(e *event) *[]byte { return &e.addedMembers }},
	{name: "removed_member_ids", val: func(e *event) *[]byte { return &e.removedIDs }},
}

// fieldOf maps a name to its index in fields. It is read-only.
var fieldOf = func() map[string]uint8 {
	m := make(map[string]uint8, len(fields))
	for i, f := range fields {
		if i > authorIDField {
			m[f.name] = uint8(i)
		}
	}
	return m
}()

// set stores the value of the JSON member that has the index f in fields.
func (e *event) set(f uint8, val []byte) {
	if at := &fields[f]; at.id != nil {
		*at.id(e) = jsonscan.ID(val)
	} else {
		*at.val(e) = val
	}
}

// read fills the event from d, with the help of its slices if they fit. It returns false if d isn't an object.
func (e *event) read(d, slices []byte) bool {
	return (len(slices) > 0 && e.fillFromSlices(d, slices)) || e.scan(d)
}

// idOfAuthor returns the id of a message's author, or 0.
func (e *event) idOfAuthor() uint64 {
	if e.authorID != 0 {
		return e.authorID
	}
	return idOf(e.author)
}

// scan fills the event from the JSON members of d. It returns false if d isn't an object.
func (e *event) scan(d []byte) bool {
	e.d = d
	return jsonscan.Fields(d, func(name, val []byte) bool {
		if f, ok := fieldOf[string(name)]; ok {
			e.set(f, val)
		}
		return true
	}) == nil
}

// clear forgets the event.
func (e *event) clear() { *e = event{} }
