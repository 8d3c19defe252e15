package sim

import (
	"fmt"
	"maps"
)

// This file has the objects that make a guild, with the fields that Discord always sends. Tests hold them against its
// OpenAPI file and against samples.

// objectVersion is the undocumented field "version" that the gateway gives a guild and its objects.
const objectVersion = 1_700_000_000_000

// threadTime is when every thread was created and joined.
const threadTime = "2024-01-02T03:04:05.000000+00:00"

func baseGuild(g *guild) raw {
	return encode(obj{
		"id": g.id, "name": fmt.Sprintf("Guild %d", g.index), "icon": nil, "description": nil, "splash": nil,
		"discovery_splash": nil, "features": []string{}, "banner": nil, "owner_id": g.owner, "application_id": nil,
		"region": "deprecated", "afk_channel_id": nil, "afk_timeout": 300, "system_channel_id": nil,
		"system_channel_flags": 0, "widget_enabled": false, "widget_channel_id": nil, "verification_level": 0,
		"default_message_notifications": 0, "mfa_level": 0, "explicit_content_filter": 0, "max_presences": nil,
		"max_members": 25_000_000, "max_video_channel_users": 25, "max_stage_video_channel_users": 50,
		"vanity_url_code": nil, "premium_tier": 0, "premium_subscription_count": 0, "preferred_locale": "en-US",
		"rules_channel_id": nil, "safety_alerts_channel_id": nil, "public_updates_channel_id": nil, "hub_type": nil,
		"premium_progress_bar_enabled": false, "nsfw": false, "nsfw_level": 0, "incidents_data": nil,
		"latest_onboarding_question_id": nil, "home_header": nil, "inventory_settings": nil, "profile": nil,
		"owner_configured_content_level": 0, "premium_progress_bar_enabled_user_updated_at": nil,
		"version": objectVersion,
	})
}

func roleObject(id ID, name string, pos int) raw {
	return encode(obj{
		"id": id, "name": name, "color": pos * 1001, "hoist": false, "position": pos, "permissions": memberPermissions,
		"managed": false, "mentionable": false, "icon": nil, "unicode_emoji": nil, "flags": 0, "description": nil,
		"colors": obj{"primary_color": pos * 1001, "secondary_color": nil, "tertiary_color": nil},
		"tags":   obj{}, "version": objectVersion,
	})
}

func channelObject(id ID, kind int, name string, pos int) raw {
	o := obj{
		"id": id, "type": kind, "name": name, "position": pos, "permission_overwrites": []any{}, "parent_id": nil,
		"flags": 0, "version": objectVersion,
	}
	if kind != channelCategory {
		maps.Copy(o, obj{"nsfw": false, "rate_limit_per_user": 0, "last_message_id": nil})
	}
	maps.Copy(o, channelFields[kind])
	return encode(o)
}

// channelFields has the fields that only some types of channel have.
var channelFields = map[int]obj{
	channelText:         {"topic": nil, "last_pin_timestamp": nil},
	channelAnnouncement: {"topic": nil, "last_pin_timestamp": nil},
	channelVoice:        {"bitrate": 64000, "user_limit": 0, "rtc_region": nil, "status": nil},
	channelStage:        {"bitrate": 64000, "user_limit": 0, "rtc_region": nil, "status": nil, "topic": nil},
	channelForum: {
		"topic": nil, "template": "", "available_tags": []any{}, "default_reaction_emoji": nil,
		"default_sort_order": nil, "default_forum_layout": 0, "default_tag_setting": "match_some",
	},
}

func emojiObject(id ID, name string) raw {
	return encode(obj{
		"id": id, "name": name, "roles": []any{}, "require_colons": true, "managed": false,
		"animated": false, "available": true, "version": objectVersion,
	})
}

func threadObject(id, parent, owner ID, name string) raw {
	return encode(obj{
		"id": id, "type": 11, "parent_id": parent, "owner_id": owner, "name": name, "last_message_id": nil,
		"rate_limit_per_user": 0, "message_count": 0, "member_count": 1, "total_message_sent": 0, "flags": 0,
		"thread_metadata": obj{
			"archived": false, "auto_archive_duration": 1440, "archive_timestamp": threadTime,
			"create_timestamp": threadTime, "locked": false,
		},
	})
}

// ownMembership is the field "member" of a thread that the bot has joined, as GUILD_CREATE has it.
var ownMembership = encode(obj{"flags": 1, "join_timestamp": threadTime, "muted": false, "mute_config": nil})

// threadMember is a user's membership of a thread, as the REST API has it.
func threadMember(thread, user ID) raw {
	return with(ownMembership, obj{"id": thread, "user_id": user})
}

func presenceObject(user ID, status string) raw {
	return encode(obj{
		"user": obj{"id": user}, "status": status, "activities": []any{}, "client_status": obj{"desktop": status},
	})
}

func voiceObject(user, channel ID, session string, mute, deaf bool) raw {
	return encode(obj{
		"user_id": user, "channel_id": channel, "session_id": session, "deaf": false, "mute": false,
		"self_deaf": deaf, "self_mute": mute, "self_video": false, "suppress": false,
		"request_to_speak_timestamp": nil, "discoverable": true,
	})
}

// voiceSession returns the session_id of a simulated user's voice state.
func voiceSession(user ID) string { return fmt.Sprintf("%032x", uint64(user)) }

// guildView is what decides which members a GUILD_CREATE lists.
type guildView struct {
	intents   int64
	threshold int
}

// hugeGuild is the number of members above which GUILD_CREATE is always as without the presence intent.
const hugeGuild = 75_000

// create renders GUILD_CREATE (events/gateway-events.mdx, "Guild Create" and "Request Guild Members"). It doesn't
// always list all members. Without the presence intent, it lists only the bot and the members in voice channels. In a
// guild above the large threshold, it lists only the members who are online or in voice channels.
func (g *guild) create(v guildView) raw {
	if g.members.count() > hugeGuild {
		v.intents &^= intentPresences
	}
	var members []raw
	all := v.intents&intentPresences != 0 && g.members.count() <= v.threshold
	if all {
		g.members.each(func(_ ID, r raw) bool {
			members = append(members, r)
			return true
		})
	} else {
		members = g.someMembers(v)
	}
	presences := []raw{}
	if v.intents&intentPresences != 0 {
		presences = sortedRows(g.presences)
	}
	b := append([]byte(nil), g.base[:len(g.base)-1]...)
	b = fmt.Appendf(b, `,"joined_at":%q,"large":%t,"unavailable":false,"member_count":%d`,
		g.joined, g.members.count() > v.threshold, g.members.count())
	for _, part := range []struct {
		key string
		val raw
	}{
		{"roles", g.roles.array()},
		{"emojis", g.emojis.array()},
		{"stickers", g.listOf(stickers)},
		{"channels", g.shownChannels()},
		{"threads", g.allIn(g.visible(&g.threads))},
		{"voice_states", joinArray(sortedRows(g.voice))},
		{"members", joinArray(members)},
		{"presences", joinArray(presences)},
		{"stage_instances", g.listOf(stages)},
		{"guild_scheduled_events", g.listOf(scheduledEvents)},
		{"soundboard_sounds", g.listOf(sounds)},
		{"embedded_activities", raw("[]")},
		{"activity_instances", raw("[]")},
		{"lazy", raw("true")},
		{"premium_features", raw("null")},
		{"moderator_reporting", raw("null")},
		{"application_command_counts", raw("{}")},
	} {
		b = append(b, `,"`+part.key+`":`...)
		b = append(b, part.val...)
	}
	return append(b, '}')
}

func (g *guild) someMembers(v guildView) []raw {
	var out []raw
	add := func(id ID) {
		if r, ok := g.members.get(id); ok {
			out = append(out, r)
		}
	}
	add(BotID)
	for _, id := range sortedKeys(g.voice) {
		if id != BotID {
			add(id)
		}
	}
	if v.intents&intentPresences == 0 {
		return out
	}
	for _, id := range sortedKeys(g.presences) {
		if _, inVoice := g.voice[id]; !inVoice && id != BotID {
			add(id)
		}
	}
	for i := 1; g.members.varied && i < g.members.n; i++ {
		if id := g.members.id(i); listed(i) && g.presences[id] == nil && g.voice[id] == nil {
			add(id)
		}
	}
	return out
}

// object is the guild as GET /guilds/{id} answers it.
func (g *guild) object() raw {
	b := append([]byte(nil), g.base[:len(g.base)-1]...)
	b = append(b, `,"roles":`...)
	b = append(b, g.roles.array()...)
	b = append(b, `,"emojis":`...)
	b = append(b, g.emojis.array()...)
	b = append(b, `,"stickers":`...)
	b = append(b, g.listOf(stickers)...)
	return append(b, '}')
}
