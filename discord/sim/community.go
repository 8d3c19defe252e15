package sim

import "slices"

// This file has the everyday changes of a guild, for tests that choose each change themselves. Mutate makes random
// changes.

// create calls change for the guild that where names, as a guild or as one of its channels. It returns the id of the
// object that change has made.
func (s *Server) create(where ID, change func(*guild) ID) (id ID, err error) {
	err = s.administer(where, func(g *guild) error {
		id = change(g)
		return nil
	})
	return id, err
}

func idOf(r raw) ID { return read[struct{ ID ID }](r).ID }

// CreateChannel adds a text channel to a guild. Load doesn't use it.
func (s *Server) CreateChannel(guildID ID, name string) (ID, error) {
	return s.create(guildID, func(g *guild) ID { return s.changes.channelCreate(g, 0, name, obj{}) })
}

// CreateThread has the guild's owner begin a thread in a channel.
func (s *Server) CreateThread(channel ID, name string) (ID, error) {
	return s.create(channel, func(g *guild) ID { return idOf(s.changes.threadCreate(g, channel, g.owner, name, 0)) })
}

// CreateRole adds a role to a guild.
func (s *Server) CreateRole(guildID ID, name string) (ID, error) {
	return s.create(guildID, func(g *guild) ID { return idOf(s.changes.roleCreate(g, name, obj{})) })
}

// DeleteRole takes a role from its members, and deletes it.
func (s *Server) DeleteRole(guildID, role ID) error {
	return s.administer(guildID, func(g *guild) error {
		if g.roles.rows[role] == nil {
			return ErrUnknown
		}
		s.changes.roleDelete(g, role)
		return nil
	})
}

// changeMember runs a change if a user is in a guild.
func (s *Server) changeMember(guildID, user ID, change func(*guild) error) error {
	return s.administer(guildID, func(g *guild) error {
		if !g.members.has(user) {
			return ErrUnknown
		}
		return change(g)
	})
}

// GiveRole gives a member a role.
func (s *Server) GiveRole(guildID, user, role ID) error {
	return s.changeMember(guildID, user, func(g *guild) error {
		if g.roles.rows[role] == nil {
			return ErrUnknown
		}
		s.giveRole(g, user, role)
		return nil
	})
}

// JoinVoice puts a member in the guild's first voice channel.
func (s *Server) JoinVoice(guildID, user ID) error {
	return s.changeMember(guildID, user, func(g *guild) error {
		for _, id := range g.channels.keys {
			if read[struct{ Type int }](g.channels.rows[id]).Type == channelVoice {
				s.changes.putVoice(g, user, id, voiceSession(user), false, false)
				return nil
			}
		}
		return ErrUnknown
	})
}

// MoveVoice has a member join a certain voice channel, or move there. With the channel 0 the member leaves voice.
func (s *Server) MoveVoice(guildID, user, channel ID) error {
	return s.changeMember(guildID, user, func(g *guild) error {
		if channel != 0 && g.channels.rows[channel] == nil {
			return ErrUnknown
		}
		s.changes.putVoice(g, user, channel, voiceSession(user), false, false)
		return nil
	})
}

// Leave has a member leave a guild, and before that its voice channel.
func (s *Server) Leave(guildID, user ID) error {
	return s.changeMember(guildID, user, func(g *guild) error {
		s.changes.memberRemove(g, user)
		return nil
	})
}

// DeleteMessage deletes messages of a channel. More than one make a bulk deletion.
func (s *Server) DeleteMessage(channel ID, messages ...ID) error {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	h := s.world.history(channel)
	if len(messages) == 0 || slices.ContainsFunc(messages, func(id ID) bool { return h.rows[id] == nil }) {
		return ErrUnknown
	}
	for _, id := range messages {
		h.remove(id)
	}
	if len(messages) == 1 {
		s.emitIn(channel, "MESSAGE_DELETE", obj{"id": messages[0], "channel_id": channel})
	} else {
		s.emitIn(channel, "MESSAGE_DELETE_BULK", obj{"ids": messages, "channel_id": channel})
	}
	return nil
}
