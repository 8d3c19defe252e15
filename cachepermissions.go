package botnode

import (
	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/cacheview"
)

// Permissions returns what a member may do in a channel or an active thread, or in the guild if channel is 0. It
// follows Discord's rules for the owner, administrators, overwrites, timeouts and implicit denials: a member who can't
// view a channel has no permissions there. In a thread, SendMessages is set if SendMessagesInThreads is. It doesn't
// check whether a thread is private or locked.
//
// The member's roles are those of m. Pass the member that came with the event, or one from [Context.FetchMember]:
// then the result is right without the Server Members Intent. The error is [ErrNotCached] if the guild, its roles or
// the channel aren't cached.
func (v *Cache) Permissions(m dgo.Member, channel snowflake.ID) (dgo.Permissions, error) {
	now := v.now()
	return cacheview.Compute(v.read, func(c *cache.Cache) (dgo.Permissions, error) {
		return cacheview.Permissions(c, &m, discord.Snowflake(channel), now)
	})
}

// Outranks reports whether a is above b in the role hierarchy, which Discord requires to kick, ban, time out or rename
// b. The owner outranks everybody else; being an administrator doesn't count. Nobody outranks themselves. As in
// [Cache.Permissions], the roles are those of the members that you pass, not those in the cache.
func (v *Cache) Outranks(a, b dgo.Member) (bool, error) {
	return cacheview.Compute(v.read, func(c *cache.Cache) (bool, error) { return cacheview.Outranks(c, &a, &b) })
}

// OutranksRole reports whether a member owns the guild, or has a role above the given role. Discord requires that to
// give, take or edit the role.
func (v *Cache) OutranksRole(m dgo.Member, role snowflake.ID) (bool, error) {
	return cacheview.Compute(v.read, func(c *cache.Cache) (bool, error) { return cacheview.OutranksRole(c, &m, role) })
}

// SelfMember returns the bot's own member in a guild. Discord keeps it current without the Server Members Intent.
func (v *Cache) SelfMember(guild snowflake.ID) (dgo.Member, error) {
	self, err := v.Self()
	if err != nil {
		return dgo.Member{}, err
	}
	return v.Member(guild, self.ID)
}
