package fsm

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/origin"
)

// withoutNames returns an object without names and pictures, if it is the user, the user's member, or a map of ids to
// members. The id stays, so that lists and references still fit together.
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

// sentDirectly reports whether an object is a direct message of the bot, while a user is erased. Discord doesn't name
// the recipient in it, so all of them go. They aren't counted, since most are others'.
func (m *matcher) sentDirectly(message []byte) bool {
	if !m.names || !origin.ByBot(message) || idIn(message, "guild_id") != 0 {
		return false
	}
	_, inGuild := m.cache.ChannelGuild(idIn(message, "channel_id")) // REST's messages name no guild
	return !inGuild
}

// withoutSent returns a copy of an entry without a message that the bot has sent directly, or nil if it has none.
func (m *matcher) withoutSent(e *Entry) *Entry {
	if e.Guild != 0 || !m.sentDirectly(e.Raw) && !m.sentDirectly(e.Before) {
		return nil
	}
	next := *e
	next.Before = nil
	if e.Type != discord.EventMessageDelete {
		next.Raw = []byte(blankPayload)
	}
	return &next
}

// members drops the user from the guilds whose departures the bot isn't told of: nothing else ever would. The user's
// next event caches the member again.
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
