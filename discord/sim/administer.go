package sim

import (
	"maps"
	"slices"
	"time"
)

// This file has the actions of a guild's administrators, and the changes that users make to their own accounts. Each
// action sends the events that Discord would send.

// Deny takes permissions from a member, such as BotID, or from a role.
//
// If where is a channel, it sets an overwrite there. If it is a guild, it changes the role; for a member it
// changes all of the member's roles, @everyone too, so others lose the permissions as well. Nothing can be denied
// to an administrator, so Administrator is replaced by all other permissions first.
func (s *Server) Deny(who, where ID, p Permissions) error {
	return s.administer(where, func(g *guild) error {
		roles := []ID{who}
		if g.members.has(who) {
			roles = append([]ID{g.id}, g.rightsOf(who).roles...)
		} else if g.roles.rows[who] == nil {
			return ErrUnknown
		}
		for _, id := range roles {
			before := g.role(id).Permissions
			after := before
			if before.has(Administrator) {
				after = allPermissions &^ Administrator
			}
			if where == g.id {
				after &^= p
			}
			if after != before {
				s.changes.roleUpdate(g, id, obj{"permissions": after})
			}
		}
		if where != g.id {
			s.overwrite(g, who, where, 0, p)
		}
		return nil
	})
}

// Allow gives permissions to a member, such as BotID, or to a role. If where is a channel, it sets an overwrite
// there. If it is a guild, it changes the role, or the bot's role; any other member gets a new role.
func (s *Server) Allow(who, where ID, p Permissions) error {
	return s.administer(where, func(g *guild) error {
		if who == BotID && where == g.id {
			who = g.botRole
		}
		isRole := g.roles.rows[who] != nil
		switch {
		case !isRole && !g.members.has(who):
			return ErrUnknown
		case where != g.id:
			s.overwrite(g, who, where, p, 0)
		case isRole:
			s.changes.roleUpdate(g, who, obj{"permissions": g.role(who).Permissions | p})
		default:
			made := s.changes.roleCreate(g, "role of "+who.String(), obj{"permissions": p})
			s.giveRole(g, who, read[role](made).ID)
		}
		return nil
	})
}

// overwrite adds to the permission overwrite of a role or a member in a channel. A thread has no overwrites, so for a
// thread the parent channel is changed.
func (s *Server) overwrite(g *guild, who, channel ID, allow, deny Permissions) {
	if c := g.state(channel); c.Thread != nil {
		channel = c.Parent
	}
	list := slices.Clone(g.state(channel).Overwrites)
	i := slices.IndexFunc(list, func(o overwrite) bool { return o.ID == who })
	if i < 0 {
		i = len(list)
		list = append(list, overwrite{ID: who, Type: overwriteMember})
	}
	o := &list[i]
	if g.roles.rows[who] != nil {
		o.Type = overwriteRole
	}
	o.Allow = o.Allow&^deny | allow
	o.Deny = o.Deny&^allow | deny
	s.changes.channelUpdate(g, channel, obj{"permission_overwrites": list})
}

// Promote makes a member a moderator, who may kick, ban, time out, and manage messages and threads. The
// moderators' role is above the bot's, so the bot can't do those things to a moderator.
func (s *Server) Promote(guildID, user ID) error {
	return s.administer(guildID, func(g *guild) error {
		if !g.members.has(user) {
			return ErrUnknown
		}
		if g.roles.rows[g.moderators] == nil {
			g.addModerators()
			s.hub.emit(g.id, "GUILD_ROLE_CREATE", encode(obj{"guild_id": g.id, "role": g.roles.rows[g.moderators]}))
		}
		s.giveRole(g, user, g.moderators)
		return nil
	})
}

func (s *Server) giveRole(g *guild, user, role ID) {
	if roles := g.rightsOf(user).roles; !slices.Contains(roles, role) {
		s.changes.memberUpdate(g, user, obj{"roles": append(slices.Clip(roles), role)})
	}
}

// Members returns the users of a guild without the bot, in the order of their ids. In a new guild the first is
// the owner and the second a moderator, unless Options.AllRights is set.
func (s *Server) Members(guildID ID) (users []ID) {
	_ = s.administer(guildID, func(g *guild) error { // an unknown guild has no members
		users = slices.DeleteFunc(g.members.ids(), func(id ID) bool { return id == BotID })
		return nil
	})
	slices.Sort(users)
	return users
}

// DeleteChannel deletes a channel or a thread. Requests about it get 404 with code 10003.
func (s *Server) DeleteChannel(channel ID) error {
	return s.administer(channel, func(g *guild) error {
		switch {
		case g.threads.rows[channel] != nil:
			s.changes.threadDelete(g, channel, true)
		case g.channels.rows[channel] != nil:
			s.changes.channelDelete(g, channel)
		default:
			return ErrUnknown
		}
		return nil
	})
}

// SetThread archives and locks a thread, or undoes that. Only a member with ManageThreads can write in a locked thread.
// The bot has that permission until a test denies it.
func (s *Server) SetThread(thread ID, archived, locked bool) error {
	return s.administer(thread, func(g *guild) error {
		if g.threads.rows[thread] == nil {
			return ErrUnknown
		}
		s.changes.threadUpdate(g, thread, g.threadMetadata(thread, obj{"archived": archived, "locked": locked}))
		return nil
	})
}

// threadMetadata returns the update of a thread that replaces some fields of its metadata.
func (g *guild) threadMetadata(thread ID, fields obj) obj {
	meta, _ := decode(g.threads.rows[thread])["thread_metadata"].(obj)
	maps.Copy(meta, fields)
	return obj{"thread_metadata": meta}
}

// SetSlowMode sets the time between two messages of one user in a channel or a thread, in whole seconds; 0 turns
// it off. It holds for everybody without BypassSlowMode.
func (s *Server) SetSlowMode(channel ID, pause time.Duration) error {
	return s.administer(channel, func(g *guild) error {
		fields := obj{"rate_limit_per_user": int((pause + time.Second - 1) / time.Second)}
		switch {
		case g.threads.rows[channel] != nil:
			s.changes.threadUpdate(g, channel, fields)
		case g.channels.rows[channel] != nil:
			s.changes.channelUpdate(g, channel, fields)
		default:
			return ErrUnknown
		}
		return nil
	})
}

// CloseDMs has a user refuse direct messages. The bot can still open the channel, but its messages get 403 with
// code 50007.
func (s *Server) CloseDMs(user ID) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	s.world.closedDMs[user] = true
}

// OpenDMs undoes CloseDMs.
func (s *Server) OpenDMs(user ID) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	delete(s.world.closedDMs, user)
}

// administer runs f under the world's lock, for a guild or for the guild of a channel.
func (s *Server) administer(where ID, f func(*guild) error) error {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.owner[where]
	if g == nil {
		g = w.guildOf(where)
	}
	if g == nil {
		return ErrUnknown
	}
	return f(g)
}
