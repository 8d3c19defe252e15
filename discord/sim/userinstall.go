package sim

import (
	"fmt"
	"slices"
)

// These are foreign places: a guild and channels that the bot isn't in. Any user can act there, and counts as having
// installed the application on their own account. From there the bot gets only interactions, on shard 0, and only for
// commands that are registered for user installs.
const (
	// ForeignGuild is a guild that hasn't installed the application, and ForeignChannel its channel.
	ForeignGuild   ID = 40_000_000_001<<22 | 1
	ForeignChannel ID = 40_000_000_001<<22 | 2
	// GroupDM is a channel of direct messages among users.
	GroupDM ID = 40_000_000_001<<22 | 3
)

// Of interactions/receiving-and-responding.mdx: "Interaction Context Types", "Create Followup Message".
const (
	contextGuild          = 0
	contextBotDM          = 1
	contextPrivateChannel = 2

	userInstall             = 1 // an integration type
	maxUserInstallFollowUps = 5
	userInstallPermissions  = AttachFiles | EmbedLinks | MentionEveryone
)

// IsForeign reports whether a channel is ForeignChannel or GroupDM, which the bot isn't in.
func IsForeign(channel ID) bool { return channel == ForeignChannel || channel == GroupDM }

func foreignContext(channel ID) int {
	if channel == GroupDM {
		return contextPrivateChannel
	}
	return contextGuild
}

// offers returns an error unless a user can run a command in a channel. AllRights doesn't stand in for an install.
func (s *Server) offers(f *commandForm, by actor) error {
	switch {
	case !IsForeign(by.channel) && s.opts.AllRights:
		return nil
	case !IsForeign(by.channel):
		return f.offeredTo(by)
	case !slices.Contains(f.Installs, userInstall):
		return fmt.Errorf("%w: /%s isn't registered for user installs", ErrRefused, f.Name)
	case len(f.Contexts) > 0 && !slices.Contains(f.Contexts, foreignContext(by.channel)):
		return fmt.Errorf("%w: the contexts of /%s don't include this kind of channel", ErrRefused, f.Name)
	}
	return nil
}

// owners returns the interaction's authorizing_integration_owners.
func (x *interaction) owners() obj {
	if IsForeign(x.channel) {
		return obj{"1": x.user.String()}
	}
	return obj{"0": x.guild.String()}
}

// describeForeign adds the user and the channel to an interaction that comes from a foreign channel.
func (w *world) describeForeign(body obj, x *interaction) {
	user, _ := w.user(x.user)
	body["context"] = foreignContext(x.channel)
	body["app_permissions"] = userInstallPermissions
	if x.channel == GroupDM {
		body["user"] = user
		body["channel"] = obj{"id": GroupDM, "type": 3, "name": "friends", "owner_id": x.user, "flags": 0}
		return
	}
	member := foreignMember()
	if x.onlyPrivate {
		member["permissions"] = memberPermissions &^ UseExternalApps
	}
	body["member"] = splice(encode(member), "user", user)
	body["guild_id"] = ForeignGuild
	body["guild_locale"] = "en-US"
	body["guild"] = obj{"id": ForeignGuild, "locale": "en-US", "features": []any{}}
	body["channel"] = with(channelObject(ForeignChannel, 0, "foreign", 0), obj{"guild_id": ForeignGuild})
}

// foreignMember is any member of ForeignGuild, without its user.
func foreignMember() obj {
	return obj{"roles": []ID{}, "joined_at": ts(ForeignGuild.Time()), "flags": 0, "permissions": memberPermissions}
}
