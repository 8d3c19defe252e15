package sim

import (
	"encoding/json"
	"slices"
)

// This file makes members with given rights and rank.

// JoinAs has a known user, such as OwnerID, join a guild. It does nothing if the user is a member.
func (s *Server) JoinAs(guildID, user ID) error {
	return s.administer(guildID, func(g *guild) error {
		r, known := s.world.user(user)
		if !known {
			return ErrUnknown
		}
		if !g.members.has(user) {
			s.changes.memberPut(g, user, r)
		}
		return nil
	})
}

// Appoint gives a member a new role with the permissions p. In the hierarchy, the new role comes directly above the
// highest role of the member whose id is above. If above is 0, the role comes directly below the bot's role.
func (s *Server) Appoint(guildID, user ID, p Permissions, above ID) error {
	return s.changeMember(guildID, user, func(g *guild) error {
		position := g.role(g.botRole).Position
		if above != 0 {
			if !g.members.has(above) {
				return ErrUnknown
			}
			position = g.rightsOf(above).top.Position + 1
		}
		for _, id := range slices.Backward(g.roles.keys) {
			if r := g.role(id); r.Position >= position {
				s.changes.roleUpdate(g, id, obj{"position": r.Position + 1})
			}
		}
		made := s.changes.roleCreate(g, "role of "+user.String(), obj{"permissions": p, "position": position})
		s.giveRole(g, user, idOf(made))
		return nil
	})
}

// GuildOwner returns a guild's owner, who has all permissions. With Options.AllRights the first owner has only those
// of @everyone, so the first call hands the guild over to a new member.
func (s *Server) GuildOwner(guildID ID) (ID, error) {
	return s.create(guildID, func(g *guild) ID {
		if g.lenient && !g.handedOver {
			g.owner = s.changes.memberAdd(g)
			g.handedOver = true
			s.changes.guildUpdate(g, obj{"owner_id": g.owner})
		}
		return g.owner
	})
}

// PermissionsOf returns what a user may do in a channel.
func (s *Server) PermissionsOf(user, channel ID) Permissions {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return s.world.may(user, channel)
}

// User returns a user's object, or nil for an unknown user.
func (s *Server) User(id ID) json.RawMessage {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	if user, known := s.world.user(id); known {
		return user
	}
	return nil
}
