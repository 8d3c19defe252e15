package controller

import (
	"bytes"
	"fmt"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// replay prepares old events about the messages of one guild, or about direct messages, for a new copy.
//
// A replay adds messages, and nothing else. But a message has other objects inside, which libraries copy into their
// caches. There an old object would undo later changes, or bring back what is gone. So at any depth of the event, a
// user or a member is replaced by the present one, and the guild's other objects are left out. The add-ons see to the
// rest: they keep the library from counting the message in its channel a second time.
type replay struct {
	guilds *cache.Cache
	guild  discord.Snowflake
	// followsMembers means that the copy has the members intent. Without it, a member would stay in the library's
	// cache as it is, whereas after a plain restart the library asks Discord.
	followsMembers bool
}

// rewrite returns an event's d, or a value inside it, as the copy is to get it.
//
// A member that can't be replaced moves to the field botnode_member, which libraries don't read. From there an add-on
// takes what its library needs for the message alone.
func (r replay) rewrite(value []byte) []byte {
	if bytes.HasPrefix(value, []byte("[")) {
		return jsonscan.RewriteElements(value, r.rewrite)
	}
	var isUser bool
	var oldMember []byte
	present := jsonscan.Rewrite(value, func(key string, field []byte) []byte {
		switch key {
		case "username":
			isUser = true
		case "member":
			member := r.member(userOf(value))
			if member == nil {
				oldMember = r.rewrite(field)
			}
			return member
		case "thread", "resolved": // resolved has the channels, roles and members that a menu has as its defaults
			return nil
		}
		return r.rewrite(field)
	})
	if oldMember != nil {
		present = jsonscan.Merge(nil, present, fmt.Appendf(nil, `{"botnode_member":%s}`, oldMember), nil)
	}
	if !isUser {
		return present
	}
	user, _ := r.guilds.User(userOf(value))
	return jsonscan.Merge(nil, present, user, nil)
}

// member returns a user's present member, or nil if it isn't known, or the copy wouldn't hear of its changes.
func (r replay) member(user discord.Snowflake) []byte {
	member, isKnown := r.guilds.MemberWithUser(r.guild, user)
	if !isKnown || !r.followsMembers || r.guilds.Unverified(r.guild, user) {
		return nil
	}
	return member
}

// userOf returns the user of a message, an interaction or a reaction, or a user's own id.
func userOf(object []byte) discord.Snowflake {
	for _, field := range []string{"author", "user"} {
		if user := jsonscan.Get(object, field); user != nil {
			return userOf(user)
		}
	}
	id := jsonscan.Get(object, "user_id")
	if id == nil {
		id = jsonscan.Get(object, "id")
	}
	return discord.Snowflake(jsonscan.ID(id))
}
