package fsm

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

// This file holds the parts of a user's erasure that RulesEraseNames has added: the user's names and pictures, the
// bot's direct messages, and cached members that would otherwise stay for ever.

// withoutNames removes the names and pictures of the erased user from a JSON object, if the object is that user, the
// user's member, or a map of ids to members. The user's id stays, so that lists and references still fit together.
func (m *matcher) withoutNames(obj []byte) []byte {
	switch {
	case idIn(obj, "id") == m.User && jsonscan.Get(obj, "username") != nil:
		return fmt.Appendf(nil, `{"id":"%s","username":"","discriminator":"0000","avatar":null}`, m.User)
	case idIn(jsonscan.Get(obj, "user"), "id") == m.User:
		return namelessMember(obj)
	}
	if member := jsonscan.Get(obj, m.User.String()); jsonscan.Get(member, "roles") != nil {
		return jsonscan.Merge(nil, obj, fmt.Appendf(nil, `{"%s":%s}`, m.User, namelessMember(member)), nil)
	}
	return obj
}

func namelessMember(member []byte) []byte {
	return jsonscan.Merge(nil, nil, member, func(key []byte) bool {
		return slices.Contains([]string{"nick", "avatar", "banner"}, string(key))
	})
}

// sentDirectly reports whether a user is being erased and an object is a direct message that the bot has sent. Discord
// doesn't name the recipient in such a message, so all of the bot's direct messages are erased. They are left out of
// the erasure's counts, since most were sent to other users.
func (m *matcher) sentDirectly(message []byte) bool {
	if !m.names || !origin.ByBot(message) || idIn(message, "guild_id") != 0 {
		return false
	}
	_, inGuild := m.cache.ChannelGuild(idIn(message, "channel_id")) // REST's messages name no guild
	return !inGuild
}

// withoutSent returns a copy of an entry without the direct message of the bot that the entry holds. It returns nil if
// the entry holds no such message.
func (m *matcher) withoutSent(e *Entry) *Entry {
	if e.Guild != 0 {
		return nil
	}
	if !m.sentDirectly(e.Raw) && !m.sentDirectly(e.Before) {
		return nil
	}
	next := *e
	next.Before = nil
	if e.Type != discord.EventMessageDelete {
		next.Raw = []byte(blankPayload)
	}
	return &next
}

// members drops the user's cached member from the guilds in which the bot isn't told when members leave. Nothing else
// would ever remove the member there. The user's next event caches the member again.
func (x *scanStep) members() (more bool) {
	if !x.match.names {
		return false
	}
	x.b.cache.EraseMember(x.User, x.b.HearsOfMembers)
	for i, cp := range x.b.consumers.checkpoints {
		c := cp.frozen.Thaw()
		c.EraseMember(x.User, x.b.HearsOfMembers)
		x.b.consumers.checkpoints[i].frozen = c.Freeze()
	}
	return false
}
