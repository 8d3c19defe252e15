package cache

import (
	"maps"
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

// dropScheduledEventsIn drops the scheduled events of a channel that has been deleted.
func (c *applier) dropScheduledEventsIn(guild, channel uint64) {
	if !c.effects.Implied || !c.effects.Venues {
		return
	}
	for _, id := range c.tables[ScheduledEvents].recs.ids(guild) {
		r, _ := c.tables[ScheduledEvents].recs.get(key{guild, id})
		if jsonscan.ID(jsonscan.Get(r.json(), "channel_id")) == channel {
			c.drop(ScheduledEvents, key{guild, id})
		}
	}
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
// hidden before stays: Discord has sent it, and so knows better. channel is the channel that changes, or 0.
func (c *applier) changeAccess(guild, channel uint64, change func()) {
	if !c.effects.Implied || !c.tables[Threads].recs.hasGroup(guild) {
		change()
		return
	}
	before, wasKnown := c.ownAccess(guild, channel)
	change()
	after, isKnown := c.ownAccess(guild, channel)
	// Dragging one channel or role can cause hundreds of updates, which mustn't each read a thousand threads.
	if !wasKnown || !isKnown || before.equal(&after) {
		return
	}
	var hidden []uint64
	c.tables[Threads].recs.group(guild, func(id uint64, r rec) bool {
		if thread := r.json(); before.canView(thread) && !after.canView(thread) {
			hidden = append(hidden, id)
		}
		return true
	})
	for _, thread := range hidden {
		c.dropChannel(Threads, guild, thread)
	}
}

// dropIfHidden drops a thread that the bot has left, if it could view the thread only as a member.
func (c *applier) dropIfHidden(k key, asMember, now []byte) {
	if own, isKnown := c.ownAccess(k.a, 0); c.effects.Implied && isKnown && own.canView(asMember) && !own.canView(now) {
		c.dropChannel(Threads, k.a, k.b)
	}
}

// The permissions that decide which threads the bot can view (topics/permissions.mdx).
const (
	permissionAdministrator = 1 << 3
	permissionViewChannel   = 1 << 10
	permissionManageThreads = 1 << 34

	threadPermissions = permissionAdministrator | permissionViewChannel | permissionManageThreads
)

// access is the bot's permissions in a guild at one moment, as far as they decide which threads it can view.
type access struct {
	cache       *Cache
	guild, user uint64
	roles       []uint64
	granted     uint64            // by the roles and @everyone together
	inChannel   map[uint64]uint64 // those that have been computed so far
}

// ownAccess returns the bot's permissions in a guild. Those in channel are computed at once, and those in any other
// when they are needed. isKnown is false if the cache lacks what decides them.
func (c *applier) ownAccess(guild, channel uint64) (own access, isKnown bool) {
	own = access{cache: c.Cache, guild: guild, user: c.ownUserID(), inChannel: map[uint64]uint64{}}
	member, hasMember := c.Member(discord.Snowflake(guild), discord.Snowflake(own.user))
	object, hasGuild := c.Guild(discord.Snowflake(guild))
	everyone, hasEveryone := c.Role(discord.Snowflake(guild), discord.Snowflake(guild))
	// Only if all roles are kept does a missing role mean that it was deleted.
	keepsAllRoles := c.tables[Roles].policy.Mode == On && c.tables[Roles].policy.Filter == nil
	if !hasMember || !hasGuild || !hasEveryone || !keepsAllRoles {
		return own, false
	}
	own.granted = permissionsIn(everyone, "permissions")
	if jsonscan.ID(jsonscan.Get(object, "owner_id")) == own.user {
		own.granted |= permissionAdministrator
	}
	_ = jsonscan.Elements(jsonscan.Get(member, "roles"), func(val []byte) bool {
		id := jsonscan.ID(val)
		if role, exists := c.Role(discord.Snowflake(guild), discord.Snowflake(id)); exists {
			own.roles = append(own.roles, id)
			own.granted |= permissionsIn(role, "permissions")
		}
		return true
	})
	own.granted &= threadPermissions
	if channel != 0 {
		own.in(channel)
	}
	return own, true
}

func (a *access) equal(b *access) bool {
	return a.granted == b.granted && slices.Equal(a.roles, b.roles) && maps.Equal(a.inChannel, b.inChannel)
}

// in returns the permissions in a channel. The bot counts as having all in one that isn't cached.
func (a *access) in(channel uint64) uint64 {
	permissions, isComputed := a.inChannel[channel]
	if isComputed {
		return permissions
	}
	permissions = threadPermissions
	object, isCached := a.cache.object(Channels, discord.Snowflake(a.guild), discord.Snowflake(channel))
	if isCached && a.granted&permissionAdministrator == 0 {
		permissions &= Overwritten(a.granted, a.guild, a.user, a.roles, object)
	}
	a.inChannel[channel] = permissions
	return permissions
}

func (a *access) canView(thread []byte) bool {
	const privateThread = 12
	permissions := a.in(jsonscan.ID(jsonscan.Get(thread, "parent_id")))
	typ, _ := jsonscan.Int(jsonscan.Get(thread, "type"))
	isMember := len(jsonscan.Get(thread, "member")) > len("null")
	isAdmitted := typ != privateThread || isMember || permissions&permissionManageThreads != 0
	return isAdmitted && permissions&permissionViewChannel != 0
}
