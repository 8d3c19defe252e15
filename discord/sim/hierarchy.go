package sim

import "slices"

// This file checks requests about roles and members (topics/permissions.mdx, "Permission Hierarchy").

// mayManage lets the bot change only roles below its highest one. An unknown role is left to the route's 404.
func (g *guild) mayManage(id ID) *reply {
	bot := g.rightsOf(BotID)
	if _, known := g.roles.rows[id]; known && !g.lenient && !bot.owner && !bot.top.above(g.role(id)) {
		return missingPermissions()
	}
	return nil
}

// mayGrant lets the bot give a role only permissions that it has itself.
func mayGrant(c *call, g *guild) *reply {
	added := read[role](c.body).Permissions & allPermissions
	if len(c.p) > 1 {
		added &^= g.role(c.id(1)).Permissions
	}
	return require(g.rightsOf(BotID).granted, added)
}

func mayEditRole(c *call, g *guild) *reply {
	if no := g.mayManage(c.id(1)); no != nil {
		return no
	}
	return mayGrant(c, g)
}

func mayAssignRole(c *call, g *guild) *reply { return g.mayManage(c.id(2)) }

// mayModerate lets the bot act only on members whose highest role is below its own.
func mayModerate(c *call, g *guild) *reply {
	if user := c.user(1); g.members.has(user) && !g.rightsOf(BotID).outranks(g.rightsOf(user)) {
		return missingPermissions()
	}
	return nil
}

// memberFields are the permissions that the fields of Modify Guild Member need.
var memberFields = map[string]Permissions{
	"nick": ManageNicknames, "roles": ManageRoles, "mute": MuteMembers, "deaf": DeafenMembers,
	"channel_id": MoveMembers, "communication_disabled_until": ModerateMembers,
}

func mayEditMember(c *call, g *guild) *reply {
	f := c.fields()
	target := g.rightsOf(c.user(1))
	var needed Permissions
	for name := range f {
		needed |= memberFields[name]
	}
	if target.user == BotID && needed.has(ManageNicknames) {
		needed = needed&^ManageNicknames | ChangeNickname
	}
	if no := require(g.rightsOf(BotID).granted, needed); no != nil {
		return no
	}
	if needed.has(ModerateMembers) && target.granted.has(Administrator) {
		return missingPermissions()
	}
	if needed.has(ManageRoles) {
		if no := g.mayReplaceRoles(target.roles, read[struct{ Roles []ID }](c.body).Roles); no != nil {
			return no
		}
	}
	if needed&(ManageNicknames|ModerateMembers) != 0 {
		return mayModerate(c, g)
	}
	return nil
}

// mayReplaceRoles checks the roles that a member gains or loses.
func (g *guild) mayReplaceRoles(before, after []ID) *reply {
	for _, id := range slices.Concat(before, after) {
		if slices.Contains(before, id) == slices.Contains(after, id) {
			continue
		}
		if no := g.mayManage(id); no != nil {
			return no
		}
	}
	return nil
}
