package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// share is how many of a hundred events of a blend are of one kind.
type share struct {
	percent int
	send    func(*blend)
}

// ordinaryShares are the events of a bot that has all intents but that for presences.
var ordinaryShares = []share{
	{45, (*blend).message},
	{25, (*blend).typing},
	{10, (*blend).edit},
	{10, (*blend).reaction},
	{5, (*blend).deletion},
	{5, (*blend).memberChange},
}

// recentMessages is how many messages a blend remembers, to edit them, react to them and delete them.
const recentMessages = 256

// blend generates the load of kind "blend": the mix of events that a real bot gets all day. Every member is equally
// active, so a guild's share of the events follows its size. The methods of blend need the world's lock.
type blend struct {
	*Server
	dice dice

	presences int // of a hundred events
	pingEvery int
	messages  int // sent so far

	// kinds holds what is left of a shuffled deck of a hundred events. Drawing from a deck keeps the shares exact even
	// in a short run.
	kinds  []func(*blend)
	recent []chat
}

// chat is a message of a blend.
type chat struct {
	actor
	id ID
	at time.Time
}

// blendLoad returns the function that sends one event of a "blend" load.
func (s *Server) blendLoad(l *Load) (func(int), error) {
	if l.Presences < 0 || l.Presences > 100 || l.PingEvery < 0 {
		return nil, fmt.Errorf("%w: presences must be 0 to 100, and ping_every must not be negative", ErrLoad)
	}
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	b := &blend{Server: s, dice: newDice(w.rng.Uint64()), presences: l.Presences, pingEvery: cmp.Or(l.PingEvery, 100)}
	return func(int) {
		w.mu.Lock()
		defer w.mu.Unlock()
		b.next()
	}, nil
}

func (b *blend) next() {
	if b.dice.chance(b.presences) {
		b.presence()
		return
	}
	if len(b.kinds) == 0 {
		for _, s := range ordinaryShares {
			b.kinds = append(b.kinds, slices.Repeat([]func(*blend){s.send}, s.percent)...)
		}
		b.dice.Shuffle(len(b.kinds), func(i, j int) { b.kinds[i], b.kinds[j] = b.kinds[j], b.kinds[i] })
	}
	send := b.kinds[0]
	b.kinds = b.kinds[1:]
	send(b)
}

// somebody picks a random member of any guild, and a text channel in that guild. It returns false if the guild has no
// text channel or is gone.
func (b *blend) somebody() (actor, bool) {
	w := b.world
	if len(w.guilds) == 0 {
		return actor{}, false
	}
	after, _ := slices.BinarySearchFunc(w.guilds, b.dice.Int64N(w.users)+1, func(g *guild, number int64) int {
		return cmp.Compare(g.members.first, number)
	})
	g := w.guilds[after-1]
	if !b.open(g) || len(g.text) == 0 {
		return actor{}, false
	}
	a := actor{guild: g, channel: drawFrom(b.dice, g.text), user: g.members.pick(b.dice.Rand)}
	return a, a.user != 0
}

// open reports whether a guild sends events.
func (b *blend) open(g *guild) bool { return b.world.guildOf(g.id) == g && !g.unavailable }

// earlier picks the index of a recent message. If there is none to pick, it sends a new message instead, and returns
// false.
func (b *blend) earlier() (int, bool) {
	if len(b.recent) > 0 {
		i := b.dice.IntN(len(b.recent))
		if m := b.recent[i]; b.open(m.guild) && m.guild.members.has(m.user) {
			return i, true
		}
	}
	b.message()
	return 0, false
}

func (b *blend) message() {
	a, found := b.somebody()
	if !found {
		return
	}
	m := chat{actor: a, id: b.world.ids.next(), at: time.Now()}
	b.messages++
	if b.messages%b.pingEvery == 0 {
		b.sendPing(a.guild, a.channel, m.at, func(content string) raw { return b.render(m, content, "null") })
		return
	}
	b.recent = append(b.recent[max(0, len(b.recent)+1-recentMessages):], m)
	b.emitMessage(a.guild, a.channel, "MESSAGE_CREATE", b.render(m, b.dice.text(2, 120), "null"))
}

func (b *blend) edit() {
	if i, found := b.earlier(); found {
		m := b.recent[i]
		b.emitMessage(m.guild, m.channel, "MESSAGE_UPDATE", b.render(m, b.dice.text(2, 120), `"`+ts(time.Now())+`"`))
	}
}

func (b *blend) deletion() {
	if i, found := b.earlier(); found {
		m := b.recent[i]
		b.recent = slices.Delete(b.recent, i, i+1)
		b.emitIn(m.channel, "MESSAGE_DELETE", obj{"id": m.id, "channel_id": m.channel})
	}
}

func (b *blend) reaction() {
	i, found := b.earlier()
	if !found {
		return
	}
	m := b.recent[i]
	user := cmp.Or(m.guild.members.pick(b.dice.Rand), m.user)
	member, _ := m.guild.members.get(user)
	emoji := drawFrom(b.dice, []string{"👍", "😂", "🔥", "👀"})
	b.emitIn(m.channel, "MESSAGE_REACTION_ADD", obj{
		"user_id": user, "type": 0, "message_id": m.id, "message_author_id": m.user, "member": member,
		"emoji": emojiOf(emoji), "channel_id": m.channel, "burst": false,
	})
}

func (b *blend) typing() {
	if a, found := b.somebody(); found {
		member, _ := a.guild.members.get(a.user)
		b.emitIn(a.channel, "TYPING_START", obj{
			"user_id": a.user, "timestamp": time.Now().Unix(), "member": member, "channel_id": a.channel,
		})
	}
}

func (b *blend) memberChange() {
	a, found := b.somebody()
	if !found {
		return
	}
	change := obj{"nick": b.dice.name()}
	if b.dice.chance(50) {
		change = obj{"roles": someRoles(b.dice, a.guild.members.roles)}
	}
	b.changes.memberUpdate(a.guild, a.user, change)
}

func (b *blend) presence() {
	if a, found := b.somebody(); found {
		status := drawFrom(b.dice, []string{"online", "online", "idle", "dnd", "offline"})
		b.changes.putPresence(a.guild, a.user, status, variedPresence(b.dice, a.user, status))
	}
}
