package lookahead

import (
	"cmp"
	"slices"
	"sort"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// SentAhead has the changes that one gateway connection has got before their turn. It keeps the older events, which
// the connection gets after them, from undoing those changes in the library's cache. Its zero value is empty.
type SentAhead struct {
	entries []*fsm.Entry // ordered by position
	// newest has the newest of them for each object, by guild.
	newest map[discord.Snowflake]map[object]*fsm.Entry
}

// Len counts the changes whose turn hasn't come.
func (a *SentAhead) Len() int { return len(a.entries) }

// Add records a result of Changes.Take.
func (a *SentAhead) Add(e *fsm.Entry) {
	i := sort.Search(len(a.entries), func(i int) bool { return a.entries[i].Pos > e.Pos })
	a.entries = slices.Insert(a.entries, i, e)
	if a.newest == nil {
		a.newest = map[discord.Snowflake]map[object]*fsm.Entry{}
	}
	if a.newest[e.Guild] == nil {
		a.newest[e.Guild] = map[object]*fsm.Entry{}
	}
	s, _ := subjectOf(e)
	a.newest[e.Guild][s.object] = e
}

// Reach records that the turn of a position has come, and reports whether its event was sent ahead.
func (a *SentAhead) Reach(pos uint64) (wasSent bool) {
	for len(a.entries) > 0 && a.entries[0].Pos <= pos {
		e := a.entries[0]
		a.entries[0] = nil // or the slice's array would keep it in memory
		a.entries = a.entries[1:]
		wasSent = e.Pos == pos
		if s, _ := subjectOf(e); a.newest[e.Guild][s.object] == e {
			delete(a.newest[e.Guild], s.object)
		}
	}
	return wasSent
}

// UndoneBy returns the changes that have to be repeated after an older event, because that event replaces whole lists
// in the library's cache.
func (a *SentAhead) UndoneBy(older *fsm.Entry) (again []*fsm.Entry) {
	var isReplaced func(kind) bool
	switch older.Type {
	case discord.EventGuildCreate, fsm.EventRepair:
		isReplaced = kind.isPartOfGuild
	case discord.EventGuildUpdate:
		isReplaced = func(k kind) bool { return k == role || k == emojis || k == stickers }
	case discord.EventThreadListSync:
		isReplaced = func(k kind) bool { return k == channel }
	default:
		return nil
	}
	for _, e := range a.entries {
		if e.Pos > older.Pos && e.Guild == older.Guild && isReplaced(eventTypes[e.Type].kind) {
			again = append(again, e)
		}
	}
	return again
}

// Refresh returns an older event with the members, users, channels and roles inside it as the changes have left them.
// Libraries copy those into their caches, as they do with the member who has written a message.
func (a *SentAhead) Refresh(older *fsm.Entry) *fsm.Entry {
	if len(a.newest[older.Guild]) == 0 || older.Type == discord.EventGuildCreate {
		return older
	}
	refreshed := *older
	refreshed.Raw = refresher{older.Guild, a.newest[older.Guild]}.inside(older.Raw)
	return &refreshed
}

// refresher rewrites the JSON of one guild's events.
type refresher struct {
	guild  discord.Snowflake
	newest map[object]*fsm.Entry
}

// inside refreshes the objects that are fields of another.
func (r refresher) inside(outer []byte) []byte {
	return jsonscan.Rewrite(outer, func(name string, value []byte) []byte {
		switch name {
		case "member": // the last of these ids is that of a mentioned user
			user := cmp.Or(idAt(value, "user.id"), idAt(outer, "author.id"), idAt(outer, "user_id"), idAt(outer, "id"))
			return r.member(user, value)
		case "author", "user":
			return r.user(value)
		case "channel", "thread":
			return r.channel(value)
		case "mentions", "added_members":
			return jsonscan.RewriteElements(value, r.user)
		case "data", "message", "referenced_message", "interaction", "interaction_metadata":
			return r.inside(value)
		case "resolved":
			return jsonscan.Rewrite(value, r.resolved)
		}
		return value
	})
}

// resolved refreshes one list of the objects that an interaction's options name.
func (r refresher) resolved(list string, byID []byte) []byte {
	return jsonscan.Rewrite(byID, func(key string, value []byte) []byte {
		id := idOf([]byte(key))
		switch list {
		case "members":
			return r.member(id, value)
		case "users":
			return r.user(value)
		case "channels":
			return r.channel(value)
		case "roles":
			return overlay(value, jsonscan.Get(r.latest(role, id), "role"))
		}
		return r.inside(value)
	})
}

func (r refresher) member(user discord.Snowflake, old []byte) []byte {
	return overlay(old, r.latest(member, user))
}

func (r refresher) user(old []byte) []byte {
	return r.inside(overlay(old, jsonscan.Get(r.latest(member, idAt(old, "id")), "user")))
}

func (r refresher) channel(old []byte) []byte {
	return overlay(old, r.latest(channel, idAt(old, "id")))
}

// latest returns the payload of an object's newest change, or nil.
func (r refresher) latest(k kind, id discord.Snowflake) []byte {
	if e := r.newest[object{kind: k, guild: r.guild, id: id}]; e != nil {
		return e.Raw
	}
	return nil
}

// overlay returns an object in which the fields that a newer version has too are replaced. It adds no field, so the
// object keeps the form that libraries expect in its place.
func overlay(old, newer []byte) []byte {
	if newer == nil {
		return old
	}
	return jsonscan.Rewrite(old, func(name string, value []byte) []byte {
		if now := jsonscan.Get(newer, name); now != nil {
			return now
		}
		return value
	})
}
