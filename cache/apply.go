package cache

import "github.com/botnode/botnode/internal/events/jsonscan"

// effect is what one type of event does to the cache. An event of a guild applies only if the bot is in that guild,
// because an event that arrives after the guild's removal must not leave behind something that nothing would ever
// delete.
type effect struct {
	guild bool // d.guild_id must name a guild that the bot is in
	apply func(c *applier, e *event)
}

// appliesTo reports whether the effect applies to an event.
func (eff effect) appliesTo(c *Cache, e *event) bool { return !eff.guild || c.inGuild(e.guild) }

// effects maps each type of event to its effect. The map is read-only. Other events don't change the cache. Adding or
// changing an effect needs new rules, so that all nodes switch at the same log entry: see rules.go.
var effects = map[string]effect{
	"READY":       {apply: (*applier).ready},
	"USER_UPDATE": {apply: (*applier).userUpdate},

	"GUILD_CREATE":          {apply: (*applier).guildCreate},
	"GUILD_UPDATE":          {apply: (*applier).guildUpdate},
	"GUILD_DELETE":          {apply: (*applier).guildDelete},
	"GUILD_EMOJIS_UPDATE":   {true, func(c *applier, e *event) { c.replaceAll(Emojis, e.guild, e.emojis) }},
	"GUILD_STICKERS_UPDATE": {true, func(c *applier, e *event) { c.replaceAll(Stickers, e.guild, e.stickers) }},
	"GUILD_ROLE_CREATE":     {true, func(c *applier, e *event) { c.roleWrite(e, replace) }},
	"GUILD_ROLE_UPDATE":     {true, (*applier).roleUpdate},
	"GUILD_ROLE_DELETE":     {true, (*applier).roleDelete},

	"CHANNEL_CREATE": {true, func(c *applier, e *event) { c.channelWrite(e, replace) }},
	"CHANNEL_UPDATE": {true, (*applier).channelUpdate},
	"CHANNEL_DELETE": {true, func(c *applier, e *event) {
		c.channelDelete(e)
		c.dropScheduledEventsIn(e.guild, e.id)
	}},
	"CHANNEL_PINS_UPDATE":             {true, (*applier).channelPins},
	"CHANNEL_INFO":                    {true, (*applier).channelInfo},
	"VOICE_CHANNEL_STATUS_UPDATE":     {true, func(c *applier, e *event) { c.ownID(Channels, e, amend) }},
	"VOICE_CHANNEL_START_TIME_UPDATE": {true, func(c *applier, e *event) { c.ownID(Channels, e, amend) }},

	"THREAD_CREATE":         {true, (*applier).threadWrite},
	"THREAD_UPDATE":         {true, (*applier).threadWrite},
	"THREAD_DELETE":         {true, (*applier).threadDelete},
	"THREAD_LIST_SYNC":      {true, (*applier).threadSync},
	"THREAD_MEMBER_UPDATE":  {true, func(c *applier, e *event) { c.threadMember(e.guild, e.id, e.d) }},
	"THREAD_MEMBERS_UPDATE": {true, (*applier).threadMembers},

	"GUILD_MEMBER_ADD":    {true, (*applier).memberAdd},
	"GUILD_MEMBER_UPDATE": {true, (*applier).memberUpdate},
	"GUILD_MEMBER_REMOVE": {true, (*applier).memberRemove},
	"GUILD_MEMBERS_CHUNK": {true, (*applier).membersChunk},
	"GUILD_BAN_ADD":       {true, (*applier).banAdd},
	"GUILD_BAN_REMOVE":    {true, func(c *applier, e *event) { c.user(e.user, amend) }},
	"INTERACTION_CREATE":  {true, (*applier).memberSeen},
	"TYPING_START":        {true, (*applier).memberSeen},
	"PRESENCE_UPDATE":     {true, (*applier).presenceUpdate},
	"VOICE_STATE_UPDATE":  {true, (*applier).voiceUpdate},

	"GUILD_SCHEDULED_EVENT_CREATE": {true, func(c *applier, e *event) { c.ownID(ScheduledEvents, e, replace) }},
	"GUILD_SCHEDULED_EVENT_UPDATE": {true, (*applier).scheduledEventUpdate},
	"GUILD_SCHEDULED_EVENT_DELETE": {true, func(c *applier, e *event) {
		c.drop(ScheduledEvents, key{e.guild, e.id})
	}},
	"GUILD_SCHEDULED_EVENT_USER_ADD":    {true, func(c *applier, e *event) { c.subscribers(e, 1) }},
	"GUILD_SCHEDULED_EVENT_USER_REMOVE": {true, func(c *applier, e *event) { c.subscribers(e, -1) }},
	"STAGE_INSTANCE_CREATE":             {true, func(c *applier, e *event) { c.ownID(StageInstances, e, replace) }},
	"STAGE_INSTANCE_UPDATE":             {true, func(c *applier, e *event) { c.ownID(StageInstances, e, overlay) }},
	"STAGE_INSTANCE_DELETE": {true, func(c *applier, e *event) {
		c.drop(StageInstances, key{e.guild, e.id})
	}},
	"GUILD_SOUNDBOARD_SOUND_CREATE": {true, func(c *applier, e *event) { c.soundWrite(e, replace) }},
	"GUILD_SOUNDBOARD_SOUND_UPDATE": {true, func(c *applier, e *event) { c.soundWrite(e, overlay) }},
	"GUILD_SOUNDBOARD_SOUND_DELETE": {true, func(c *applier, e *event) {
		c.drop(SoundboardSounds, key{e.guild, jsonscan.ID(e.soundID)})
	}},
	"GUILD_SOUNDBOARD_SOUNDS_UPDATE": {true, func(c *applier, e *event) {
		c.replaceAll(SoundboardSounds, e.guild, e.sounds)
	}},
	"SOUNDBOARD_SOUNDS": {true, func(c *applier, e *event) {
		c.replaceAll(SoundboardSounds, e.guild, e.sounds)
	}},

	"MESSAGE_CREATE":                {apply: (*applier).messageCreate},
	"MESSAGE_UPDATE":                {apply: (*applier).messageUpdate},
	"MESSAGE_DELETE":                {apply: func(c *applier, e *event) { c.messageDelete(e, e.id) }},
	"MESSAGE_DELETE_BULK":           {apply: (*applier).messageDeleteBulk},
	"MESSAGE_REACTION_ADD":          {apply: (*applier).reactionAdd},
	"MESSAGE_REACTION_REMOVE":       {apply: (*applier).reactionRemove},
	"MESSAGE_REACTION_REMOVE_ALL":   {apply: (*applier).reactionRemoveAll},
	"MESSAGE_REACTION_REMOVE_EMOJI": {apply: (*applier).reactionRemoveEmoji},
}

// applier applies events to a cache, and holds the event that is being applied.
type applier struct {
	writer
	ev      event
	effects Effects // set by Follow; not part of the state
	// selfID is the id in parsedSelf, which is the bot's own user as ownUserID has last seen it.
	parsedSelf string
	selfID     uint64
}

// Apply applies a dispatch event. name and d are the fields t and d of its payload. shard is the index of the shard
// that has received the event, and total is the number of shards. The caller may reuse d afterwards.
func (c *Cache) Apply(shard, total int, name string, d []byte) {
	c.ApplySliced(shard, total, name, d, nil)
}

// ApplySliced is Apply with the result of Slice, which saves scanning d. If the slices don't fit d,
// d is scanned after all.
func (c *Cache) ApplySliced(shard, total int, name string, d, slices []byte) {
	eff, ok := effectOf(name)
	if !ok {
		return
	}
	e := &c.by.ev
	e.shard = shard
	e.total = total
	if e.read(d, slices) && eff.appliesTo(c, e) {
		eff.apply(c.by, e)
	}
	c.by.reset()
}

// reset clears the event, whose slices would keep a whole batch alive, and drops scratch buffers
// that one huge object made large.
func (c *applier) reset() {
	c.ev.clear()
	for _, b := range [...]*[]byte{&c.old, &c.buf, &c.hashed, &c.packed} {
		if cap(*b) > maxKeptBuffer {
			*b = nil
		}
	}
}

// inGuild reports whether the bot is in a guild.
func (c *Cache) inGuild(guild uint64) bool {
	return guild != 0 && c.stores.guildShards.has(key{guild, 0})
}

// ownID writes the object of an event whose d is the object itself, with its id in the field "id".
func (c *applier) ownID(kind Kind, e *event, m writeMode) {
	if e.id != 0 {
		c.store(kind, key{e.guild, e.id}, e.d, m, skipGuildID)
	}
}

// The following functions name the fields that aren't stored with an object. The guild's id is in the key, users are
// stored once for all guilds, and lists are cached as kinds of their own. The remaining fields describe the event, not
// the object.

func skipGuildID(name []byte) bool { return string(name) == "guild_id" }

func skipMember(name []byte) bool {
	switch string(name) {
	case "guild_id", "user", "permissions", "presence":
		return true
	}
	return false
}

func skipVoice(name []byte) bool {
	switch string(name) {
	case "guild_id", "member":
		return true
	}
	return false
}

func skipUser(name []byte) bool { return string(name) == "member" }

func skipThread(name []byte) bool {
	switch string(name) {
	case "guild_id", "newly_created":
		return true
	}
	return false
}

// skipOwnMembership leaves the bot's membership of a thread as a GUILD_CREATE has it. A library would take the guild
// member inside for the present one.
func skipOwnMembership(name []byte) bool {
	switch string(name) {
	case "guild_id", "id", "user_id", "member", "presence":
		return true
	}
	return false
}

func skipGuild(name []byte) bool {
	switch string(name) {
	case "channels", "threads", "roles", "emojis", "stickers", "members", "presences", "voice_states",
		"stage_instances", "guild_scheduled_events", "soundboard_sounds", "unavailable":
		return true
	}
	return false
}
