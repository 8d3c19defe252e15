package cacheview

import (
	"errors"
	"fmt"
	"math"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// role holds the fields of a role that permissions and the hierarchy depend on.
type role struct {
	id          snowflake.ID
	position    int64
	permissions dgo.Permissions
}

// above reports whether r ranks above other. Of two roles at the same position, the older role is higher.
func (r role) above(other role) bool {
	if r.position != other.position {
		return r.position > other.position
	}
	return r.id < other.id
}

func roleOf(c *cache.Cache, guild, id snowflake.ID) (role, error) {
	raw, ok := c.Role(discord.Snowflake(guild), discord.Snowflake(id))
	if !ok {
		return role{}, missing(c, cache.Roles, "role", discord.Snowflake(id))
	}
	r := role{id: id, position: number(raw, "position"), permissions: bits(raw, "permissions")}
	if id == guild {
		r.position = math.MinInt64 // @everyone is the oldest role, but must rank lowest
	}
	return r, nil
}

// rank sums up a member's roles: the highest role, and the permissions that all of them grant together.
type rank struct {
	owner   bool
	top     role
	granted dgo.Permissions
}

var errNoGuild = errors.New("botnode: the member has no GuildID: set it, or use a member that came with an event")

func rankOf(c *cache.Cache, m *dgo.Member) (r rank, err error) {
	if m.GuildID == 0 {
		return r, errNoGuild
	}
	guild, ok := c.Guild(discord.Snowflake(m.GuildID))
	if !ok {
		return r, missing(c, cache.Guilds, "guild", discord.Snowflake(m.GuildID))
	}
	if r.top, err = roleOf(c, m.GuildID, m.GuildID); err != nil {
		return r, err
	}
	r.owner = jsonscan.ID(jsonscan.Get(guild, "owner_id")) == uint64(m.User.ID)
	r.granted = r.top.permissions
	for _, id := range m.RoleIDs {
		has, err := roleOf(c, m.GuildID, id)
		if err != nil && keepsAll(c, cache.Roles) {
			continue // the role is deleted; Discord sends no update for the members who had it
		}
		if err != nil {
			return r, err
		}
		r.granted |= has.permissions
		if has.above(r.top) {
			r.top = has
		}
	}
	return r, nil
}

// keepsAll reports whether the cache keeps every object of a kind, so that a missing object doesn't exist.
func keepsAll(c *cache.Cache, kind cache.Kind) bool {
	p := c.Policies()[kind]
	return p.Mode == cache.On && p.Filter == nil
}

// IsRole reports whether an id is that of a role of a guild. It fails if the cache may lack the role.
func IsRole(c *cache.Cache, guild, id snowflake.ID) (bool, error) {
	_, err := roleOf(c, guild, id)
	if err == nil || !keepsAll(c, cache.Roles) {
		return err == nil, err
	}
	_, err = roleOf(c, guild, guild) // @everyone is missing only if the guild hasn't arrived
	return false, err
}

// Outranks reports whether a is above b in the hierarchy of their guild.
func Outranks(c *cache.Cache, a, b *dgo.Member) (bool, error) {
	higher, err := rankOf(c, a)
	if err != nil {
		return false, err
	}
	lower, err := rankOf(c, b)
	if err != nil {
		return false, err
	}
	if a.GuildID != b.GuildID {
		return false, fmt.Errorf("botnode: can't compare members of different guilds, %d and %d", a.GuildID, b.GuildID)
	}
	if a.User.ID == b.User.ID || lower.owner {
		return false, nil
	}
	return higher.owner || higher.top.above(lower.top), nil
}

// OutranksRole reports whether a member is above a role of its guild.
func OutranksRole(c *cache.Cache, m *dgo.Member, id snowflake.ID) (bool, error) {
	r, err := rankOf(c, m)
	if err != nil {
		return false, err
	}
	other, err := roleOf(c, m.GuildID, id)
	if err != nil {
		return false, err
	}
	return r.owner || r.top.above(other), nil
}

// missing returns the error for an object that a computation needs, and that the cache doesn't have.
func missing(c *cache.Cache, kind cache.Kind, what string, id discord.Snowflake) error {
	if err := CheckEnabled(c, kind); err != nil {
		return err
	}
	return fmt.Errorf("%w: %s %d", ErrNotCached, what, id)
}
