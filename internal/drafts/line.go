package drafts

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// line holds the turns that use a key, in commit order.
type line struct {
	version uint64 // version of base, the committed item
	base    item
	slots   []slot
}

type slot struct {
	turn  *Turn
	after item // what the key holds once turn is committed
}

// sort orders a line's turns by rank.
func (l *line) sort() {
	slices.SortStableFunc(l.slots, func(a, b slot) int { return cmp.Compare(a.turn.rank(), b.turn.rank()) })
}

func (l *line) before(i int) item {
	if i == 0 {
		return l.base
	}
	return l.slots[i-1].after
}

func (l *line) index(t *Turn) int {
	return slices.IndexFunc(l.slots, func(s slot) bool { return s.turn == t })
}

// committed returns what a key holds in the state.
func (d *Drafts) committed(key string) (it item, version uint64) {
	d.state(func(b *fsm.Bot) { it, version = itemOf(b, key) })
	return it, version
}

// sync reconciles a key's line with the state, and evicts handlers that have blocked the line for too long.
func (d *Drafts) sync(key string) {
	d.dropCleared(key)
	for l := d.lines[key]; l != nil; l = d.lines[key] {
		first := l.slots[0].turn
		if first.running && d.now().Sub(first.since) > first.hold() {
			d.drop(first)
			continue
		}
		if _, version := d.committed(key); version != l.version {
			d.refresh(key)
		}
		return
	}
}

// tail returns what a key holds once all of its line are committed.
func (d *Drafts) tail(key string) item {
	if l := d.lines[key]; l != nil {
		return l.slots[len(l.slots)-1].after
	}
	if slices.ContainsFunc(d.listers, func(t *Turn) bool { return t.clears(key) }) {
		return item{}
	}
	it, _ := d.committed(key)
	return it
}

// refresh replays the keys' lines from the committed state, and evicts turns whose reads are stale.
func (d *Drafts) refresh(keys ...string) {
	for len(keys) > 0 {
		l := d.lines[keys[0]]
		if l != nil {
			for _, t := range d.replay(l, keys[0]) {
				keys = append(keys, d.remove(t)...)
			}
		}
		keys = keys[1:]
	}
}

// refreshAll refreshes all lines of a turn, if it has a place.
func (d *Drafts) refreshAll(t *Turn) {
	if t.placed {
		d.refresh(slices.Sorted(maps.Keys(t.lines))...)
	}
}

// replay recomputes a key's value after each turn of its line. It returns the turns that must leave the line.
func (d *Drafts) replay(l *line, key string) (out []*Turn) {
	d.state(func(b *fsm.Bot) {
		l.base, l.version = itemOf(b, key)
		holds := l.base
		for i := range l.slots {
			t := l.slots[i].turn
			was, depends := t.saw(key)
			if t.sealed && t.applied(b) || depends && !d.same(was, holds) {
				out = append(out, t)
				continue
			}
			holds = t.effect(key, holds)
			l.slots[i].after = holds
		}
	})
	return out
}

// same reports whether a handler that was shown was would get the same answer from is.
func (d *Drafts) same(was seen, is item) bool {
	if was.there == is.there && was.expires == is.expires && bytes.Equal(was.value, is.value) {
		return true
	}
	live := is.live(d.wall())
	return live == was.live && (!live || bytes.Equal(was.value, is.value))
}
