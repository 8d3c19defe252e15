package sim

import (
	"fmt"
	"slices"
)

// mutations are the random changes by kind. Each is called with a random guild, under the world's
// lock.
var mutations = map[string]func(*Server, *guild){
	"member":   mutateMember,
	"join":     func(s *Server, g *guild) { s.changes.memberAdd(g) },
	"leave":    func(s *Server, g *guild) { s.changes.memberRemove(g, g.members.pick(s.world.rng)) },
	"rejoin":   func(s *Server, g *guild) { s.changes.memberRejoin(g, g.members.pick(s.world.rng)) },
	"role":     mutateRole,
	"channel":  mutateChannel,
	"thread":   mutateThread,
	"presence": mutatePresence,
	"voice":    mutateVoice,
	"emoji":    mutateEmoji,
	"guild":    mutateGuild,
}

// mixed lists the kinds that "mixed" draws from, in a fixed order. None adds or removes a guild.
var mixed = []string{
	"member", "join", "leave", "rejoin", "role", "channel", "thread", "presence", "voice", "emoji", "guild",
}

// Mutate makes n random changes of a kind: member, join, leave, rejoin, role, channel, thread,
// presence, voice, emoji, guild, or mixed. The same seed and calls give the same changes, except
// for the ids of created objects.
func (s *Server) Mutate(kind string, n int) error {
	w := s.world
	for range n {
		w.mu.Lock()
		k := kind
		if k == "mixed" {
			k = mixed[w.rng.IntN(len(mixed))]
		}
		f, ok := mutations[k]
		if ok && len(w.guilds) > 0 {
			if g := w.at(w.rng.IntN(len(w.guilds))); g != nil {
				f(s, g)
			}
		}
		w.mu.Unlock()
		if !ok {
			return fmt.Errorf("%w: unknown kind %q", ErrLoad, kind)
		}
	}
	return nil
}

func mutateMember(s *Server, g *guild) {
	rng := s.world.rng
	id := g.members.pick(rng)
	switch rng.IntN(3) {
	case 0:
		s.changes.memberUpdate(g, id, obj{"nick": fmt.Sprintf("nick %d", rng.IntN(1000))})
	case 1:
		s.changes.memberUpdate(g, id, obj{"nick": nil})
	default:
		roles := []ID{}
		for _, r := range g.ordinaryRoles() {
			if r != g.id && rng.IntN(3) == 0 {
				roles = append(roles, r)
			}
		}
		s.changes.memberUpdate(g, id, obj{"roles": roles})
	}
}

func mutateRole(s *Server, g *guild) {
	rng := s.world.rng
	roles := g.ordinaryRoles()
	n := len(roles)
	switch op := rng.IntN(4); {
	case op == 0 || n < 2:
		s.changes.roleCreate(g, fmt.Sprintf("role %d", rng.IntN(1000)), obj{"color": rng.IntN(1 << 24)})
	case op == 1 && n > 3:
		s.changes.roleDelete(g, roles[1+rng.IntN(n-1)])
	default:
		s.changes.roleUpdate(g, roles[rng.IntN(n)], obj{"color": rng.IntN(1 << 24), "hoist": rng.IntN(2) == 0})
	}
}

// mutateChannel leaves the text channels that load uses in place.
func mutateChannel(s *Server, g *guild) {
	rng := s.world.rng
	n := len(g.channels.keys)
	switch op := rng.IntN(4); {
	case op == 0 || n == 0:
		kind := 2 * rng.IntN(2)
		if kind == 0 {
			kind = s.opts.ChannelType
		}
		s.changes.channelCreate(g, kind, fmt.Sprintf("channel-%d", rng.IntN(1000)), obj{"nsfw": rng.IntN(2) == 0})
	case op == 1:
		id := g.channels.keys[rng.IntN(n)]
		if !slices.Contains(g.text, id) && n > 2 {
			s.changes.channelDelete(g, id)
		}
	default:
		s.changes.channelUpdate(g, g.channels.keys[rng.IntN(n)], obj{"topic": fmt.Sprintf("topic %d", rng.IntN(1000))})
	}
}

func mutateThread(s *Server, g *guild) {
	rng := s.world.rng
	n := len(g.threads.keys)
	op := rng.IntN(4)
	creates := op == 0 || n == 0
	switch {
	case creates && len(g.text) > 0:
		s.changes.threadCreate(g, g.text[rng.IntN(len(g.text))], g.members.pick(rng),
			fmt.Sprintf("thread %d", rng.IntN(1000)), 0)
	case n == 0:
		return // there is no thread to change, and no channel to create one in
	case op == 1:
		s.changes.threadDelete(g, g.threads.keys[rng.IntN(n)], true)
	default:
		s.changes.threadUpdate(g, g.threads.keys[rng.IntN(n)], obj{"name": fmt.Sprintf("thread %d", rng.IntN(1000))})
	}
}

func mutatePresence(s *Server, g *guild) {
	rng := s.world.rng
	if id := g.members.pick(rng); id != 0 {
		s.changes.presenceUpdate(g, id, []string{"online", "idle", "dnd", "offline"}[rng.IntN(4)])
	}
}

// mutateVoice creates a voice channel if there is none, so that the mutation still yields an event.
func mutateVoice(s *Server, g *guild) {
	rng := s.world.rng
	id := g.members.pick(rng)
	var channels []ID
	for _, c := range g.channels.keys {
		if fmt.Sprint(decode(g.channels.rows[c])["type"]) == "2" {
			channels = append(channels, c)
		}
	}
	if id == 0 {
		return // the bot is the guild's only member
	}
	_, in := g.voice[id]
	switch {
	case in && rng.IntN(2) == 0:
		s.changes.putVoice(g, id, 0, "", false, false)
	case len(channels) > 0:
		s.changes.putVoice(g, id, channels[rng.IntN(len(channels))], voiceSession(id), rng.IntN(2) == 0, false)
	default:
		s.changes.channelCreate(g, 2, fmt.Sprintf("voice-%d", rng.IntN(1000)), obj{})
	}
}

func mutateEmoji(s *Server, g *guild) {
	rng := s.world.rng
	n := len(g.emojis.keys)
	if n > 1 && rng.IntN(2) == 0 {
		g.emojis.del(g.emojis.keys[rng.IntN(n)])
	} else {
		id := s.world.ids.next()
		g.emojis.put(id, emojiObject(id, fmt.Sprintf("emoji_%d", rng.IntN(1000))))
	}
	s.changes.emojisUpdate(g)
}

func mutateGuild(s *Server, g *guild) {
	s.changes.guildUpdate(g, obj{"name": fmt.Sprintf("Guild %d.%d", g.index, s.world.rng.IntN(1000))})
}

// AddGuild invites the bot to a new guild and returns its id.
func (s *Server) AddGuild(members int) ID {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return s.changes.guildAdd(max(1, members)).id
}

// Invite invites the bot back to a guild that it was removed from.
func (s *Server) Invite(id ID) error {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, g := range s.world.guilds {
		if g.id == id && s.world.byID[id] == nil {
			s.changes.guildReturn(g)
			return nil
		}
	}
	return ErrUnknown
}

// inGuild reports whether the bot is in a guild.
func (s *Server) inGuild(id ID) bool {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return s.world.guildOf(id) != nil
}

// RemoveGuild removes the bot from a guild, and deletes its commands there.
func (s *Server) RemoveGuild(id ID) error {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	g := s.world.guildOf(id)
	if g == nil {
		return ErrUnknown
	}
	s.changes.guildRemove(g)
	return nil
}

// Join has a new user join a guild.
func (s *Server) Join(guild ID) (user ID, err error) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	g := s.world.guildOf(guild)
	if g == nil {
		return 0, ErrUnknown
	}
	return s.changes.memberAdd(g), nil
}
