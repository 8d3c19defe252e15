package cache

import (
	"strconv"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// MemberChoice says which of the cached members of a guild AppendGuildCreate lists.
type MemberChoice uint8

// The choices. What Discord sends to whom is in events/gateway-events.mdx,
// "Request Guild Members".
const (
	NoMembers MemberChoice = iota // an empty list
	// MembersInUse lists the bot, the members in voice, and those with a presence if GuildView.Presences is set.
	MembersInUse
	AllMembers // all that are cached
)

// GuildView says what AppendGuildCreate shows of a guild besides the guild itself.
type GuildView struct {
	Members   MemberChoice
	Presences bool
	// VoiceStates includes the voice states. Without it, their list is empty.
	VoiceStates bool
	// Newest, if set, makes AllMembers leave out the members who may have left unseen, unless Newest has seen them
	// since. It is the same cache, or a later state of it.
	Newest *Cache
}

// AppendGuildCreate appends the d of a GUILD_CREATE for a cached guild. The list of a kind that is
// off is empty, since libraries expect every list.
func (c *Cache) AppendGuildCreate(dst []byte, guild discord.Snowflake, view GuildView) []byte {
	dst = c.openGuild(dst, uint64(guild), func(kind Kind) show {
		notWanted := kind == VoiceStates && !view.VoiceStates
		if notWanted || c.tables[kind].policy.Mode == Off {
			return showEmpty
		}
		return showAll
	})
	// discord.js treats a guild as unavailable unless its GUILD_CREATE says otherwise.
	dst = append(dst, `,"unavailable":false,"presences":[`...)
	if view.Presences {
		for _, o := range c.GuildPresences(guild) {
			dst = appendElement(dst, o)
		}
	}
	dst = append(dst, `],"members":[`...)
	switch view.Members {
	case AllMembers:
		for user, o := range c.GuildMembersWithUsers(guild, 0) {
			if view.Newest == nil || !c.Unverified(guild, user) || view.Newest.isVerifiedMember(guild, user) {
				dst = appendElement(dst, o)
			}
		}
	case MembersInUse:
		dst = c.appendInUse(dst, guild, view.Presences)
	case NoMembers:
	}
	return append(dst, "]}"...)
}

// isVerifiedMember reports whether a member is cached, and can't have left unseen.
func (c *Cache) isVerifiedMember(guild, user discord.Snowflake) bool {
	return c.tables[Members].recs.has(key{uint64(guild), uint64(user)}) && !c.Unverified(guild, user)
}

// appendInUse appends the members that MembersInUse stands for to a JSON array whose closing bracket is still missing.
func (c *Cache) appendInUse(dst []byte, guild discord.Snowflake, presences bool) []byte {
	seen := make(map[discord.Snowflake]bool)
	add := func(user discord.Snowflake) {
		if seen[user] {
			return
		}
		seen[user] = true
		if o, ok := c.MemberWithUser(guild, user); ok {
			dst = appendElement(dst, o)
		}
	}
	add(c.SelfID())
	for user := range c.GuildVoiceStates(guild) {
		add(user)
	}
	if presences {
		for user := range c.GuildPresences(guild) {
			add(user)
		}
	}
	return dst
}

// show says how much of a list a GUILD_CREATE has.
type show uint8

const (
	showNot show = iota
	showEmpty
	showAll
)

// openGuild appends a guild's JSON object with the lists in the table exported, but without the closing brace.
func (c *Cache) openGuild(dst []byte, guild uint64, shows func(Kind) show) []byte {
	object, ok := c.Guild(discord.Snowflake(guild))
	if !ok || len(object) <= len("{}") {
		object = []byte(`{"id":"` + strconv.FormatUint(guild, 10) + `"}`)
	}
	dst = append(dst, object[:len(object)-1]...)
	for _, list := range exported {
		how := shows(list.kind)
		if how == showNot {
			continue
		}
		dst = append(dst, `,"`+list.name+`":[`...)
		if how == showAll {
			for _, o := range c.GuildList(list.kind, discord.Snowflake(guild), 0) {
				dst = appendElement(dst, o)
			}
		}
		dst = append(dst, ']')
	}
	return dst
}

// HomeGuilds walks the guilds that the bot is in, of all its shards, and says
// which of them Discord can't serve now.
func (c *Cache) HomeGuilds(yield func(guild discord.Snowflake, unavailable bool) bool) {
	c.stores.guildShards.ascend(key{}, func(k key, h guildShard) bool {
		return yield(discord.Snowflake(k.a), h.unavailable)
	})
}

// Home reports whether the bot is in a guild, and whether Discord can't serve
// it now.
func (c *Cache) Home(guild discord.Snowflake) (unavailable, in bool) {
	h, in := c.stores.guildShards.get(key{uint64(guild), 0})
	return h.unavailable, in
}

// MembersComplete reports whether all members of a guild are cached: their number equals
// member_count, and none is unverified.
func (c *Cache) MembersComplete(guild discord.Snowflake) bool {
	object, ok := c.Guild(guild)
	if !ok {
		return false
	}
	if c.stores.unverified.hasGroup(uint64(guild)) {
		return false
	}
	want, ok := memberCount(object)
	if !ok {
		return false
	}
	n := int64(0)
	c.tables[Members].recs.group(uint64(guild), func(uint64, rec) bool {
		n++
		return n <= want
	})
	return n == want
}

// memberCount reads a guild's member_count: Discord's last figure, adjusted by later events.
func memberCount(guild []byte) (n int64, ok bool) {
	return jsonscan.Int(jsonscan.Get(guild, "member_count"))
}
