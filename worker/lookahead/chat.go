package lookahead

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/urgency"
)

// The types of the messages that members write (resources/message.mdx, "Message Types"). Discord writes the others.
const (
	plainMessage = 0
	replyMessage = 19
)

// IsModeratedChat reports whether an event is chat in a channel where the bot may punish. guilds is the present cache.
func IsModeratedChat(e *fsm.Entry, guilds *cache.Cache) bool {
	return isChat(e, guilds.SelfID()) && mayPunish(guilds, e.Guild, idAt(e.Raw, "channel_id"))
}

// isChat reports whether an event is a message of another member that isn't addressed to the bot.
func isChat(e *fsm.Entry, self discord.Snowflake) bool {
	if e.Type != discord.EventMessageCreate || e.Guild == 0 {
		return false
	}
	messageType, _ := jsonscan.Int(jsonscan.Get(e.Raw, "type"))
	isWritten := messageType == plainMessage || messageType == replyMessage
	isOfOtherMember := idAt(e.Raw, "webhook_id") == 0 && idAt(e.Raw, "author.id") != self
	return isWritten && isOfOtherMember && !isAddressedTo(self, e.Raw)
}

func isAddressedTo(self discord.Snowflake, message []byte) bool {
	text := jsonscan.String(jsonscan.Get(message, "content"))
	hasPrefix := text != "" && urgency.IsCommandPrefix(text[0])
	isReply := idAt(message, "referenced_message.author.id") == self
	isSelf := func(user []byte) bool { return idAt(user, "id") == self }
	return hasPrefix || isReply || slices.ContainsFunc(elements(jsonscan.Get(message, "mentions")), isSelf)
}

// The permissions with which a bot can punish a member (topics/permissions.mdx).
const (
	kickMembers     = 1 << 1
	banMembers      = 1 << 2
	administrator   = 1 << 3
	manageMessages  = 1 << 13
	manageRoles     = 1 << 28
	moderateMembers = 1 << 40

	punishing = kickMembers | banMembers | administrator | manageMessages | manageRoles | moderateMembers
)

// mayPunish reports whether the bot has one of those permissions in a guild, or by an overwrite in one of its channels.
// If the cache can't tell, it may.
func mayPunish(guilds *cache.Cache, guildID, channelID discord.Snowflake) bool {
	self := guilds.SelfID()
	ownMember, isCached := guilds.Member(guildID, self)
	settings, _ := guilds.Guild(guildID)
	if !isCached || idAt(settings, "owner_id") == self {
		return true
	}
	roles := []discord.Snowflake{guildID} // the role @everyone has the guild's id
	for _, id := range elements(jsonscan.Get(ownMember, "roles")) {
		roles = append(roles, idOf(id))
	}
	roleAllows := func(id discord.Snowflake) bool {
		fields, isCached := guilds.Role(guildID, id)
		return !isCached || idAt(fields, "permissions")&punishing != 0
	}
	overwriteAllows := func(overwrite []byte) bool {
		target := idAt(overwrite, "id")
		isForBot := target == self || slices.Contains(roles, target)
		return isForBot && idAt(overwrite, "allow")&punishing != 0
	}
	return slices.ContainsFunc(roles, roleAllows) || slices.ContainsFunc(overwrites(guilds, channelID), overwriteAllows)
}

// overwrites returns the overwrites that apply in a channel or a thread.
func overwrites(guilds *cache.Cache, id discord.Snowflake) [][]byte {
	fields, _ := guilds.Channel(id)
	if isThread := jsonscan.Get(fields, "thread_metadata") != nil; isThread {
		fields, _ = guilds.Channel(idAt(fields, "parent_id"))
	}
	return elements(jsonscan.Get(fields, "permission_overwrites"))
}
