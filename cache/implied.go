package cache

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Some events imply changes for which Discord sends no event, and which only the next GUILD_CREATE would show. With
// Effects.Implied the cache makes these changes itself.

// hasEnded reports whether a scheduled event with this status is over. A GUILD_CREATE doesn't list such an event.
func hasEnded(status []byte) bool {
	const completed, canceled = 3, 4
	n, _ := jsonscan.Int(status)
	return n == completed || n == canceled
}

// countThreadMessage counts a new message, if its channel is a thread.
func (c *applier) countThreadMessage(e *event) {
	thread := key{e.guild, e.channel}
	// The first message of a forum's post has the thread's own id, and doesn't count (resources/channel.mdx).
	if !c.effects.Implied || e.id == e.channel || !c.tables[Threads].recs.has(thread) {
		return
	}
	c.count(Threads, thread, "message_count", 1)
	c.count(Threads, thread, "total_message_sent", 1)
}

// uncountThreadMessage counts a message's deletion, if its channel is a thread.
func (c *applier) uncountThreadMessage(e *event, message uint64) {
	if c.effects.Implied && message != e.channel {
		c.count(Threads, key{e.guild, e.channel}, "message_count", -1)
	}
}

// changeAccess makes a change that may affect the bot's permissions in a guild, and drops the threads that the bot can
// view before the change but not after it (topics/threads.mdx, "Losing Access to Channels"). A thread that seemed
// hidden before stays: Discord has sent it, and so knows better.
func (c *applier) changeAccess(guild uint64, change func()) {
	if !c.effects.Implied || !c.tables[Threads].recs.hasGroup(guild) {
		change()
		return
	}
	hiddenBefore, wasKnown := c.hiddenThreads(guild)
	change()
	if !wasKnown {
		return
	}
	hidden, _ := c.hiddenThreads(guild)
	for _, thread := range hidden {
		if _, wasHidden := slices.BinarySearch(hiddenBefore, thread); !wasHidden {
			c.dropChannel(Threads, guild, thread)
		}
	}
}

// The permissions that decide which threads the bot can view (topics/permissions.mdx).
const (
	permissionAdministrator = 1 << 3
	permissionViewChannel   = 1 << 10
	permissionManageThreads = 1 << 34
)

// hiddenThreads returns, sorted, the cached threads of a guild that the bot can't view. isKnown is false if the cache
// lacks what decides that.
func (c *applier) hiddenThreads(guild uint64) (hidden []uint64, isKnown bool) {
	const privateThread = 12
	self, isKnown := c.ownRoles(guild)
	if !isKnown || self.granted&permissionAdministrator != 0 {
		return nil, isKnown
	}
	inParent := map[uint64]uint64{}
	c.tables[Threads].recs.group(guild, func(id uint64, r rec) bool {
		thread := r.json()
		parent := jsonscan.ID(jsonscan.Get(thread, "parent_id"))
		permissions, isComputed := inParent[parent]
		if !isComputed {
			channel, isCached := c.object(Channels, discord.Snowflake(guild), discord.Snowflake(parent))
			if !isCached {
				return true
			}
			permissions = Overwritten(self.granted, guild, c.ownUserID(), self.roles, channel)
			inParent[parent] = permissions
		}
		typ, _ := jsonscan.Int(jsonscan.Get(thread, "type"))
		isMember := len(jsonscan.Get(thread, "member")) > len("null")
		isAdmitted := typ != privateThread || isMember || permissions&permissionManageThreads != 0
		if permissions&permissionViewChannel == 0 || !isAdmitted {
			hidden = append(hidden, id)
		}
		return true
	})
	return hidden, true
}

// roleSet is a member's roles, and the permissions that they grant together with @everyone.
type roleSet struct {
	roles   []uint64
	granted uint64
}

// ownRoles returns the bot's roles in a guild. The guild's owner counts as an administrator.
func (c *applier) ownRoles(guild uint64) (own roleSet, isKnown bool) {
	member, hasMember := c.Member(discord.Snowflake(guild), discord.Snowflake(c.ownUserID()))
	object, hasGuild := c.Guild(discord.Snowflake(guild))
	policy := c.tables[Roles].policy
	// Only if all roles are kept does a missing role mean that it was deleted.
	hasAllRoles := policy.Mode == On && policy.Filter == nil && c.tables[Roles].recs.has(key{guild, guild})
	if !hasMember || !hasGuild || !hasAllRoles {
		return own, false
	}
	if jsonscan.ID(jsonscan.Get(object, "owner_id")) == c.ownUserID() {
		own.granted = permissionAdministrator
	}
	everyone, _ := c.Role(discord.Snowflake(guild), discord.Snowflake(guild))
	own.granted |= permissionsIn(everyone, "permissions")
	_ = jsonscan.Elements(jsonscan.Get(member, "roles"), func(val []byte) bool {
		id := jsonscan.ID(val)
		if role, exists := c.Role(discord.Snowflake(guild), discord.Snowflake(id)); exists {
			own.roles = append(own.roles, id)
			own.granted |= permissionsIn(role, "permissions")
		}
		return true
	})
	return own, true
}
