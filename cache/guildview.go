package cache

import (
	"slices"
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
	// Newest, if set, is asked about the members who may have left or changed unseen. AllMembers lists them as Newest
	// has them, and only if it has seen them since. It is also asked for the members in use that aren't cached. It is
	// the same cache, or a later state of it.
	Newest *Cache
	// Large, if set, replaces the field "large", which Discord has set for the node's own session.
	Large *bool
}

// AppendGuildCreate appends the d of a GUILD_CREATE for a cached guild. The list of a kind that is
// off is empty, since libraries expect every list.
func (c *Cache) AppendGuildCreate(dst []byte, guild discord.Snowflake, view GuildView) []byte {
	object, _ := c.Guild(guild)
	if view.Large != nil {
		object = WithLarge(object, *view.Large)
	}
	dst = c.openGuild(dst, uint64(guild), object, func(kind Kind) show {
		if c.tables[kind].policy.Mode == Off {
			return showEmpty
		}
		return showWithCurrentUsers
	})
	// discord.js treats a guild as unavailable unless its GUILD_CREATE says otherwise.
	dst = append(dst, `,"unavailable":false,"presences":[`...)
	if view.Presences {
		for _, o := range c.GuildPresences(guild) {
			dst = appendElement(dst, c.withCurrentUser(Presences, o))
		}
	}
	dst = append(dst, `],"members":[`...)
	if view.Members == AllMembers {
		dst = c.appendAllMembers(dst, guild, view.Newest)
	}
	if view.Members != NoMembers {
		dst = c.appendInUse(dst, guild, view)
	}
	return append(dst, "]}"...)
}

// appendAllMembers appends the cached members to a JSON array whose closing bracket is still missing.
func (c *Cache) appendAllMembers(dst []byte, guild discord.Snowflake, newest *Cache) []byte {
	for user, o := range c.GuildMembersWithUsers(guild, 0) {
		isListed := true
		if newest != nil && c.Unverified(guild, user) {
			o, isListed = newest.verifiedMember(guild, user)
		}
		if isListed {
			dst = appendElement(dst, o)
		}
	}
	return dst
}

// WithLarge sets the field "large" in a guild's object, or in the d of its GUILD_CREATE, if it has that field.
func WithLarge(guild []byte, isLarge bool) []byte {
	if wasLarge, hasField := jsonscan.Bool(jsonscan.Get(guild, "large")); !hasField || wasLarge == isLarge {
		return guild
	}
	return jsonscan.Merge(nil, guild, object("large", strconv.AppendBool(nil, isLarge)), nil)
}

// verifiedMember returns a member with its user, unless the member may have left unseen.
func (c *Cache) verifiedMember(guild, user discord.Snowflake) ([]byte, bool) {
	if c.Unverified(guild, user) {
		return nil, false
	}
	return c.MemberWithUser(guild, user)
}

// userFields names the field in which an object of a kind may have a copy of a user.
var userFields = [kindCount]string{
	Emojis: "user", Stickers: "user", SoundboardSounds: "user", Presences: "user", ScheduledEvents: "creator",
}

// withCurrentUser brings the copy of a user inside an object up to date. A library would put an old one into its cache
// of users.
func (c *Cache) withCurrentUser(kind Kind, obj []byte) []byte {
	if userFields[kind] == "" {
		return obj
	}
	old := jsonscan.Get(obj, userFields[kind])
	if !slices.Contains(old, ',') { // there is no user, or only its id
		return obj
	}
	current, isCached := c.User(discord.Snowflake(idOf(old)))
	if !isCached {
		return obj
	}
	isNotInOld := func(name []byte) bool { return jsonscan.Get(old, string(name)) == nil }
	return jsonscan.Merge(nil, obj, object(userFields[kind], jsonscan.Merge(nil, old, current, isNotInOld)), nil)
}

// appendInUse appends the members that MembersInUse stands for, unless AllMembers has listed them, to a JSON array
// whose closing bracket is still missing.
func (c *Cache) appendInUse(dst []byte, guild discord.Snowflake, view GuildView) []byte {
	seen := make(map[discord.Snowflake]bool)
	add := func(user discord.Snowflake) {
		if seen[user] {
			return
		}
		seen[user] = true
		isCached := c.tables[Members].recs.has(key{uint64(guild), uint64(user)})
		var member []byte
		switch {
		case isCached && view.Members == MembersInUse:
			member, _ = c.MemberWithUser(guild, user)
		case !isCached && view.Newest != nil: // the cluster may have fetched it since
			member, _ = view.Newest.verifiedMember(guild, user)
		}
		if member != nil {
			dst = appendElement(dst, member)
		}
	}
	add(c.SelfID())
	for user := range c.GuildVoiceStates(guild) {
		add(user)
	}
	if view.Presences {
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
	showWithCurrentUsers // like showAll, but see withCurrentUser
)

// openGuild appends a guild's JSON object with the lists in the table exported, but without the closing brace. object
// is nil if the guild's own fields aren't cached.
func (c *Cache) openGuild(dst []byte, guild uint64, object []byte, shows func(Kind) show) []byte {
	if len(object) <= len("{}") {
		object = []byte(`{"id":"` + strconv.FormatUint(guild, 10) + `"}`)
	}
	dst = append(dst, object[:len(object)-1]...)
	for _, list := range exported {
		how := shows(list.kind)
		if how == showNot {
			continue
		}
		dst = append(dst, `,"`+list.name+`":`...)
		dst = c.appendList(dst, list.kind, guild, how)
	}
	return dst
}

// appendList appends a JSON array of a guild's objects of a kind.
func (c *Cache) appendList(dst []byte, kind Kind, guild uint64, how show) []byte {
	if how == showEmpty {
		return append(dst, "[]"...)
	}
	dst = append(dst, '[')
	for _, o := range c.GuildList(kind, discord.Snowflake(guild), 0) {
		if how == showWithCurrentUsers {
			o = c.withCurrentUser(kind, o)
		}
		dst = appendElement(dst, o)
	}
	return append(dst, ']')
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

// MemberCount returns a cached guild's member_count, and whether it has one.
func (c *Cache) MemberCount(guild discord.Snowflake) (members int64, isKnown bool) {
	object, _ := c.Guild(guild)
	return memberCount(object)
}

// memberCount reads a guild's member_count: Discord's last figure, adjusted by later events.
func memberCount(guild []byte) (n int64, ok bool) {
	return jsonscan.Int(jsonscan.Get(guild, "member_count"))
}
