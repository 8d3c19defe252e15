package cacheview

import (
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The rules in this file are those of Discord's topics/permissions.mdx.

const (
	// allPermissions includes SET_VOICE_CHANNEL_STATUS, for which disgo has no constant.
	allPermissions = dgo.PermissionsAll | setVoiceStatus
	setVoiceStatus = dgo.Permissions(1 << 48)

	keptInTimeout = dgo.PermissionViewChannel | dgo.PermissionReadMessageHistory
	needSending   = dgo.PermissionSendMessages | dgo.PermissionMentionEveryone | dgo.PermissionSendTTSMessages |
		dgo.PermissionAttachFiles | dgo.PermissionEmbedLinks
	needConnecting = dgo.PermissionManageChannels | dgo.PermissionManageRoles | dgo.PermissionSpeak |
		dgo.PermissionStream | dgo.PermissionMuteMembers | dgo.PermissionDeafenMembers | dgo.PermissionMoveMembers |
		dgo.PermissionUseVAD | dgo.PermissionPrioritySpeaker | dgo.PermissionRequestToSpeak |
		dgo.PermissionUseSoundboard | dgo.PermissionUseExternalSounds | setVoiceStatus

	obfuscatedFlag = 1 << 17
)

// Permissions returns what a member may do in a channel or thread, or in its guild if channel is 0.
func Permissions(c *cache.Cache, m *dgo.Member, channel discord.Snowflake, now time.Time) (dgo.Permissions, error) {
	r, err := rankOf(c, m)
	if err != nil {
		return 0, err
	}
	var raw []byte
	var thread bool
	if channel != 0 {
		if raw, thread, err = governing(c, discord.Snowflake(m.GuildID), channel); err != nil {
			return 0, err
		}
	}
	if r.owner || r.granted.Has(dgo.PermissionAdministrator) {
		return allPermissions, nil
	}
	//nolint:gosec // sets of bits
	p := dgo.Permissions(cache.Overwritten(uint64(r.granted), m.GuildID, m.User.ID, m.RoleIDs, raw))
	if until := m.CommunicationDisabledUntil; until != nil && until.After(now) {
		p &= keptInTimeout
	}
	if channel == 0 {
		return p, nil
	}
	// A channel that is hidden from the bot has only placeholders as its overwrites.
	if number(raw, "flags")&obfuscatedFlag != 0 {
		if c.SelfID() == discord.Snowflake(m.User.ID) {
			return 0, nil
		}
		return 0, missing(c, cache.Channels, "permission overwrites of hidden channel", channel)
	}
	return implied(p, dgo.ChannelType(number(raw, "type")), thread), nil
}

// governing returns the channel whose permission overwrites apply: the channel itself, or the parent of a thread.
func governing(c *cache.Cache, guild, channel discord.Snowflake) (raw []byte, thread bool, err error) {
	raw, thread = c.Object(cache.Threads, cache.Ref{Group: guild, ID: channel})
	if thread {
		channel = discord.Snowflake(jsonscan.ID(jsonscan.Get(raw, "parent_id")))
	}
	raw, ok := c.Object(cache.Channels, cache.Ref{Group: guild, ID: channel})
	if !ok {
		return nil, false, missing(c, cache.Channels, "channel", channel)
	}
	return raw, thread, nil
}

// implied applies Discord's implicit denials: it takes away each permission that depends on one that p lacks.
func implied(p dgo.Permissions, kind dgo.ChannelType, thread bool) dgo.Permissions {
	if !p.Has(dgo.PermissionViewChannel) {
		return 0
	}
	if thread {
		p &^= dgo.PermissionSendMessages
		if p.Has(dgo.PermissionSendMessagesInThreads) {
			p |= dgo.PermissionSendMessages
		}
	}
	if !p.Has(dgo.PermissionSendMessages) {
		p &^= needSending
	}
	voice := kind == dgo.ChannelTypeGuildVoice || kind == dgo.ChannelTypeGuildStageVoice
	if voice && !p.Has(dgo.PermissionConnect) {
		p &^= needConnecting
	}
	return p
}

// bits reads a field that is a set of permissions. Like an id, it is a decimal number in a string.
func bits(obj []byte, field string) dgo.Permissions {
	return dgo.Permissions(jsonscan.ID(jsonscan.Get(obj, field))) //nolint:gosec // a set of bits
}

func number(obj []byte, field string) int64 {
	n, _ := jsonscan.Int(jsonscan.Get(obj, field))
	return n
}
