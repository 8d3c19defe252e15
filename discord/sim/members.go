package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

// memberSet is the members of a guild. Members that never changed are not
// stored but rendered from their number, so that a guild may have a million.
type memberSet struct {
	users   users
	varied  bool  // see Options.Varied
	first   int64 // world-wide user number of member 0
	n       int   // members 0 <= i < n were there from the start; 0 is the bot
	roles   []ID
	staff   map[int]ID // by member number: a staff role, which replaces the ordinary roles
	gone    map[int]bool
	changed map[ID]raw // members that changed, and later ones
	extra   []ID       // members that joined later
	// version increases with every change, which makes cached templates stale.
	version int
}

// count is the number of members.
func (m *memberSet) count() int { return m.n - len(m.gone) + len(m.extra) }

// index is the number of an original member.
func (m *memberSet) index(id ID) (int, bool) {
	if id == BotID {
		return 0, true
	}
	number := m.users.number(id)
	i := number - m.first
	return int(i), i > 0 && i < int64(m.n) && m.users.id(number) == id
}

func (m *memberSet) id(i int) ID {
	if i == 0 {
		return BotID
	}
	return m.users.id(m.first + int64(i))
}

// has reports whether a user is a member.
func (m *memberSet) has(id ID) bool {
	if m.changed[id] != nil {
		return true
	}
	i, original := m.index(id)
	return original && !m.gone[i]
}

// get returns a member.
func (m *memberSet) get(id ID) (raw, bool) {
	if r, ok := m.changed[id]; ok {
		return r, true
	}
	i, ok := m.index(id)
	if !ok || m.gone[i] {
		return nil, false
	}
	return m.render(i), true
}

// render is original member i as it was at the start.
func (m *memberSet) render(i int) raw {
	if m.varied {
		return m.variedMember(i)
	}
	var roles []ID
	if role, isStaff := m.staff[i]; isStaff {
		roles = []ID{role}
	} else if len(m.roles) > 0 {
		roles = append(roles, m.roles[i%len(m.roles)])
		if second := m.roles[(i/3)%len(m.roles)]; i%3 == 0 && second != roles[0] {
			roles = append(roles, second)
		}
	}
	return newMember(m.users.render(m.id(i), m.first+int64(i)), roles, 2017+i%8, i%7 == 3)
}

func newMember(user raw, roles []ID, year int, nick bool) raw {
	b := make([]byte, 0, 560)
	b = append(b, `{"user":`...)
	b = append(b, user...)
	b = append(b, `,"nick":`...)
	if nick {
		b = append(b, `"Nick the `...)
		b = strconv.AppendInt(b, int64(year), 10)
		b = append(b, '"')
	} else {
		b = append(b, `null`...)
	}
	b = append(b, `,"avatar":null,"banner":null,"roles":[`...)
	for i, r := range roles {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, quoted(r)...)
	}
	b = fmt.Appendf(b, `],"joined_at":"%d-05-17T09:41:23.123000+00:00","premium_since":null,"deaf":false,"mute":false,`+
		`"flags":0,"pending":false,"unusual_dm_activity_until":null,"communication_disabled_until":null}`, year)
	return b
}

// set stores a changed or a new member.
func (m *memberSet) set(id ID, r raw) {
	if _, ok := m.get(id); !ok {
		if i, was := m.index(id); was {
			delete(m.gone, i)
		} else {
			m.extra = append(m.extra, id)
		}
	}
	m.changed[id] = r
	m.version++
}

func (m *memberSet) del(id ID) {
	if _, ok := m.get(id); !ok {
		return
	}
	m.version++
	delete(m.changed, id)
	if i, ok := m.index(id); ok {
		m.gone[i] = true
		return
	}
	for i, x := range m.extra {
		if x == id {
			m.extra = append(m.extra[:i], m.extra[i+1:]...)
			return
		}
	}
}

// each calls f for every member in a stable order until it returns false.
func (m *memberSet) each(f func(ID, raw) bool) {
	for i := range m.n {
		if m.gone[i] {
			continue
		}
		id := m.id(i)
		r, ok := m.changed[id]
		if !ok {
			r = m.render(i)
		}
		if !f(id, r) {
			return
		}
	}
	for _, id := range m.extra {
		if !f(id, m.changed[id]) {
			return
		}
	}
}

// ids is the members in the order of each, without rendering them.
func (m *memberSet) ids() []ID {
	out := make([]ID, 0, m.count())
	for i := range m.n {
		if !m.gone[i] {
			out = append(out, m.id(i))
		}
	}
	return append(out, m.extra...)
}

// pick is a random member that isn't the bot, or 0 when there is none.
func (m *memberSet) pick(rng *rand.Rand) ID {
	total := m.n + len(m.extra)
	for range 32 {
		i := rng.IntN(max(1, total))
		switch {
		case i >= m.n:
			return m.extra[i-m.n]
		case i > 0 && !m.gone[i]:
			return m.id(i)
		}
	}
	return 0
}

// author returns a member other than the bot: a remaining original member, searching from i, else
// the first who joined later, else 0.
func (m *memberSet) author(i int) ID {
	for k := range min(m.n, 64) {
		j := 1 + (i+k)%max(1, m.n-1)
		if j < m.n && !m.gone[j] {
			return m.id(j)
		}
	}
	if len(m.extra) > 0 {
		return m.extra[0]
	}
	return 0
}
