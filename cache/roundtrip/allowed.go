package roundtrip

import "slices"

// History says what a cache has seen of a guild.
type History uint8

// The values of History.
const (
	Stored  History = iota // only its GUILD_CREATE
	Updated                // an earlier GUILD_CREATE, and then the events that have changed the guild
)

// addition lists fields that a rebuilt guild may have although Discord's lacks them.
type addition struct {
	fields []string
	value  string  // the only value that is allowed, or "" for any
	from   History // the least history that can cause it
}

// allowed has each difference that is no fault, with its reason. All are additions: a rebuilt guild may never lack or
// change what Discord has sent. Besides, the order of the lists in cachedLists isn't compared.
var allowed = []addition{
	// Discord leaves this out when the bot is invited. A rebuilt guild is one that the bot is in already.
	{fields: []string{"unavailable"}, value: "false"},
	// Libraries expect every list, and the cache can't tell a missing list from an empty one.
	{value: "[]", fields: []string{
		"channels", "threads", "roles", "emojis", "stickers", "stage_instances", "guild_scheduled_events",
		"soundboard_sounds", "voice_states", "members", "presences",
	}},
	// Events have some fields that a GUILD_CREATE lacks. The cache keeps them, as a library that kept running does.
	{from: Updated, fields: []string{
		"guild_id", "max_presences", "widget_channel_id", "widget_enabled", "channels[].nsfw",
		"channels[].voice_start_time", "guild_scheduled_events[].creator", "members[].unusual_dm_activity_until",
		"soundboard_sounds[].user", "voice_states[].discoverable",
	}},
}

func isAllowed(d Difference, history History) bool {
	return d.Sent == "" && slices.ContainsFunc(allowed, func(a addition) bool {
		hasValue := a.value == "" || a.value == d.Rebuilt
		return history >= a.from && hasValue && slices.Contains(a.fields, d.Field)
	})
}
