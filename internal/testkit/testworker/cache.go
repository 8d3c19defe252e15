package testworker

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/botnode/botnode/discord"
)

// Cache has members' roles and channels. As in the libraries, events of every mode update it, and responses don't.
type Cache struct {
	mu     sync.Mutex
	guilds map[discord.Snowflake]CachedGuild
}

// CachedGuild is what a process knows of a guild.
type CachedGuild struct {
	Roles    map[discord.Snowflake][]discord.Snowflake // by member
	Channels map[discord.Snowflake]CachedChannel
	// MemberCount is as the guild has come.
	MemberCount int
}

// CachedChannel has the fields of a channel that are cached.
type CachedChannel struct {
	ID       discord.Snowflake
	Name     string
	SlowMode int `json:"rate_limit_per_user"`
}

type user struct{ ID discord.Snowflake }

type member struct {
	User  user
	Roles []discord.Snowflake
}

// Guild returns a copy of a guild, and whether the process has got that guild.
func (c *Cache) Guild(id discord.Snowflake) (CachedGuild, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g, isCached := c.guilds[id]
	return CachedGuild{maps.Clone(g.Roles), maps.Clone(g.Channels), g.MemberCount}, isCached
}

// Roles returns a member's roles.
func (c *Cache) Roles(guild, user discord.Snowflake) []discord.Snowflake {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.guilds[guild].Roles[user])
}

func (c *Cache) update(m payload) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.T == discord.EventGuildCreate {
		c.addGuild(m.D)
		return
	}
	var e struct {
		member
		CachedChannel
		Guild        discord.Snowflake `json:"guild_id"`
		Author       user
		AuthorMember member `json:"member"`
	}
	_ = json.Unmarshal(m.D, &e) // the types below have this form
	g, isCached := c.guilds[e.Guild]
	if !isCached {
		return
	}
	switch m.T {
	case discord.EventChannelCreate, discord.EventChannelUpdate:
		g.Channels[e.ID] = e.CachedChannel
	case discord.EventGuildMemberAdd, discord.EventGuildMemberUpdate:
		g.Roles[e.User.ID] = e.Roles
	case discord.EventMessageCreate:
		if e.AuthorMember.Roles != nil {
			g.Roles[e.Author.ID] = e.AuthorMember.Roles
		}
	}
}

func (c *Cache) addGuild(data json.RawMessage) {
	var e struct {
		ID       discord.Snowflake
		Members  []member
		Channels []CachedChannel
		Count    int `json:"member_count"`
	}
	_ = json.Unmarshal(data, &e) // the node has encoded it
	g := CachedGuild{map[discord.Snowflake][]discord.Snowflake{}, map[discord.Snowflake]CachedChannel{}, e.Count}
	for _, m := range e.Members {
		g.Roles[m.User.ID] = m.Roles
	}
	for _, channel := range e.Channels {
		g.Channels[channel.ID] = channel
	}
	if c.guilds == nil {
		c.guilds = map[discord.Snowflake]CachedGuild{}
	}
	c.guilds[e.ID] = g
}
