package lookahead

import (
	"slices"
	"sort"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// SentAhead has the changes that one gateway connection has got before their turn. It keeps the older events, which
// the connection gets after them, from undoing those changes in the library's cache. Its zero value is empty.
type SentAhead struct {
	Newest
	entries []*fsm.Entry // ordered by position
}

// Len counts the changes whose turn hasn't come.
func (a *SentAhead) Len() int { return len(a.entries) }

// Add records a result of Changes.Take.
func (a *SentAhead) Add(e *fsm.Entry) {
	i := sort.Search(len(a.entries), func(i int) bool { return a.entries[i].Pos > e.Pos })
	a.entries = slices.Insert(a.entries, i, e)
	a.Note(e)
}

// Reach records that the turn of a position has come, and reports whether its event was sent ahead.
func (a *SentAhead) Reach(pos uint64) (wasSent bool) {
	for len(a.entries) > 0 && a.entries[0].Pos <= pos {
		e := a.entries[0]
		a.entries[0] = nil // or the slice's array would keep it in memory
		a.entries = a.entries[1:]
		wasSent = e.Pos == pos
		if s, _ := subjectOf(e); a.byGuild[e.Guild][s.object] == e {
			delete(a.byGuild[e.Guild], s.object)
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
