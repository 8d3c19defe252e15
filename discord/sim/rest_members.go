package sim

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

func memberRoutes() []route {
	const one = "/guilds/{guild}/members/{user}"
	return []route{
		on("GET", "/guilds/{guild}/members", "members.list", listMembers),
		on("GET", "/guilds/{guild}/members/search", "members.search", searchMembers),
		on("GET", one, "members.get", getMember),
		on("PATCH", one, "members.edit", editMember).checks(mayEditMember),
		on("DELETE", one, "members.remove", kickMember).needs(KickMembers).checks(mayModerate),
		on("PUT", one+"/roles/{role}", "members.roles", addMemberRole).needs(ManageRoles).checks(mayAssignRole),
		on("DELETE", one+"/roles/{role}", "members.roles", dropMemberRole).needs(ManageRoles).checks(mayAssignRole),
		on("GET", "/guilds/{guild}/bans", "bans.list", listBans).needs(BanMembers),
		on("PUT", "/guilds/{guild}/bans/{user}", "bans.modify", banMember).needs(BanMembers).checks(mayModerate),
		on("DELETE", "/guilds/{guild}/bans/{user}", "bans.modify", unbanMember).needs(BanMembers),
	}
}

func (c *call) limit(def, most int) int {
	n, err := strconv.Atoi(c.r.URL.Query().Get("limit"))
	if err != nil || n < 1 {
		n = def
	}
	return min(n, most)
}

// listMembers pages by user id (resources/guild.mdx, "List Guild Members").
func listMembers(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		after := ParseID(c.r.URL.Query().Get("after"))
		limit := c.limit(1, 1000)
		ids := slices.DeleteFunc(g.members.ids(), func(id ID) bool { return id <= after })
		slices.Sort(ids)
		out := []raw{}
		for _, id := range ids[:min(len(ids), limit)] {
			r, _ := g.members.get(id)
			out = append(out, r)
		}
		return ok(joinArray(out))
	})
}

func searchMembers(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		query := strings.ToLower(c.r.URL.Query().Get("query"))
		limit := c.limit(1, 1000)
		out := []raw{}
		g.members.each(func(_ ID, r raw) bool {
			if strings.HasPrefix(memberName(r), query) {
				out = append(out, r)
			}
			return len(out) < limit
		})
		return ok(joinArray(out))
	})
}

// withMember runs f for the member of the path.
func (c *call) withMember(f func(*guild, ID, raw) reply) reply {
	return c.inGuild(func(g *guild) reply {
		id := c.user(1)
		if r, has := g.members.get(id); has {
			return f(g, id, r)
		}
		return unknown(10007, "Member")
	})
}

func getMember(c *call) reply {
	return c.withMember(func(_ *guild, _ ID, r raw) reply { return ok(r) })
}

func editMember(c *call) reply {
	return c.withMember(func(g *guild, id ID, _ raw) reply {
		f := c.fields()
		if ch, has := f["channel_id"]; has {
			c.srv.changes.putVoice(g, id, idIn(ch), "moved", false, false)
		}
		return ok(c.srv.changes.memberUpdate(g, id,
			pickFields(f, "nick", "roles", "mute", "deaf", "communication_disabled_until", "flags")))
	})
}

func kickMember(c *call) reply {
	return c.withMember(func(g *guild, id ID, _ raw) reply {
		c.srv.changes.memberRemove(g, id)
		return noContent()
	})
}

func addMemberRole(c *call) reply { return c.memberRole(true) }

func dropMemberRole(c *call) reply { return c.memberRole(false) }

func (c *call) memberRole(add bool) reply {
	return c.withMember(func(g *guild, id ID, r raw) reply {
		if _, has := g.roles.rows[c.id(2)]; !has {
			return unknown(10011, "Role")
		}
		roles, _ := decode(r)["roles"].([]any)
		roles = slices.DeleteFunc(roles, func(x any) bool { return x == c.p[2] })
		if add {
			roles = append(roles, c.p[2])
		}
		c.srv.changes.memberUpdate(g, id, obj{"roles": roles})
		return noContent()
	})
}

func banMember(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		c.srv.changes.memberRemove(g, c.id(1))
		user := c.srv.world.people.render(c.id(1), 0)
		g.bans.put(c.id(1), encode(obj{"reason": nil, "user": user}))
		c.srv.hub.emit(g.id, "GUILD_BAN_ADD", encode(obj{"guild_id": g.id, "user": user}))
		return noContent()
	})
}

func listBans(c *call) reply {
	return c.inGuild(func(g *guild) reply { return ok(g.bans.array()) })
}

func unbanMember(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		if _, banned := g.bans.rows[c.id(1)]; !banned {
			return unknown(10026, "Ban")
		}
		g.bans.del(c.id(1))
		user := c.srv.world.people.render(c.id(1), 0)
		c.srv.hub.emit(g.id, "GUILD_BAN_REMOVE", encode(obj{"guild_id": g.id, "user": user}))
		return reply{status: http.StatusNoContent}
	})
}
