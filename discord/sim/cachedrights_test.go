package sim

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/cacheview"
)

// comparedPermissions are those that the rules treat specially, and two that they don't.
var comparedPermissions = []Permissions{
	ViewChannel, SendMessages, SendMessagesInThreads, ReadMessageHistory, EmbedLinks, AttachFiles, MentionEveryone,
	SendTTSMessages, ManageMessages, BanMembers,
}

func drawPermissions(t *rapid.T) (p Permissions) {
	for _, bit := range comparedPermissions {
		if rapid.Bool().Draw(t, "bit") {
			p |= bit
		}
	}
	if rapid.IntRange(0, 15).Draw(t, "administrator") == 7 {
		p |= Administrator
	}
	return p
}

// drawRights gives a guild's roles, members and text channels random rights.
func drawRights(t *rapid.T, s *Server, g *guild) {
	roles := slices.DeleteFunc(slices.Clone(g.roles.keys), func(id ID) bool { return id == g.id })
	s.changes.roleUpdate(g, g.id, obj{"permissions": drawPermissions(t)})
	for _, id := range roles {
		position := rapid.IntRange(1, 3).Draw(t, "position")
		s.changes.roleUpdate(g, id, obj{"permissions": drawPermissions(t), "position": position})
	}
	someRoles := rapid.SliceOfNDistinct(rapid.SampledFrom(roles), 0, 3, rapid.ID)
	timeouts := []any{nil, nil, ts(time.Now().Add(-24 * time.Hour)), ts(time.Now().Add(24 * time.Hour))}
	for _, id := range g.members.ids() {
		s.changes.memberUpdate(g, id, obj{
			"roles":                        someRoles.Draw(t, "roles"),
			"communication_disabled_until": rapid.SampledFrom(timeouts).Draw(t, "timeout"),
		})
	}
	anybody := rapid.SampledFrom(slices.Concat(g.roles.keys, g.members.ids()))
	for _, channel := range g.text {
		list := []overwrite{}
		for _, id := range rapid.SliceOfDistinct(anybody, rapid.ID).Draw(t, "overwrites") {
			o := overwrite{ID: id, Allow: drawPermissions(t), Deny: drawPermissions(t)}
			if g.members.has(id) {
				o.Type = overwriteMember
			}
			list = append(list, o)
		}
		s.changes.channelUpdate(g, channel, obj{"permission_overwrites": list})
	}
}

// cached returns a cache with the whole guild but for its members, and the members as events would bring them.
func cached(t *rapid.T, g *guild) (*cache.Cache, map[ID]*dgo.Member) {
	c := cache.New(cache.DefaultPolicies())
	c.Apply(0, 1, "GUILD_CREATE", with(g.base, obj{
		"roles": g.roles.array(), "channels": g.channels.array(), "threads": g.threads.array(),
	}))
	members := make(map[ID]*dgo.Member)
	g.members.each(func(id ID, r raw) bool {
		members[id] = new(dgo.Member)
		if err := json.Unmarshal(g.in(r), members[id]); err != nil {
			t.Fatal(err)
		}
		return true
	})
	return c, members
}

// TestCacheAgreesOnRights compares two independent readings of Discord's rules: the simulator's and the cache's.
func TestCacheAgreesOnRights(t *testing.T) {
	t.Parallel()
	mask := Administrator
	for _, bit := range comparedPermissions {
		mask |= bit
	}
	rapid.Check(t, func(t *rapid.T) {
		s := New(Options{Guilds: 1, Members: 5, Channels: 2, Roles: 4, Threads: 2})
		defer s.Close()
		g := s.world.guilds[0]
		drawRights(t, s, g)
		c, members := cached(t, g)
		for id, m := range members {
			r := g.rightsOf(id)
			for _, channel := range slices.Concat(g.text, g.threads.keys) {
				got, err := cacheview.Permissions(c, m, discord.Snowflake(channel), time.Now())
				if want := g.permissions(r, channel) & mask; err != nil || Permissions(got)&mask != want {
					t.Fatalf("%d in %d: %b, %v; want %b", id, channel, Permissions(got)&mask, err, want)
				}
			}
			for other, o := range members {
				if got, err := cacheview.Outranks(c, m, o); err != nil || got != r.outranks(g.rightsOf(other)) {
					t.Fatalf("%d outranks %d: %v, %v", id, other, got, err)
				}
			}
			for _, role := range g.roles.keys {
				got, err := cacheview.OutranksRole(c, m, snowflake.ID(role))
				if err != nil || got != (r.owner || r.top.above(g.role(role))) {
					t.Fatalf("%d outranks the role %d: %v, %v", id, role, got, err)
				}
			}
		}
	})
}
