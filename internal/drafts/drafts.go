// Package drafts lets a node's handlers use the keys of a bot's store concurrently. It runs the handlers, keeps their
// reads and writes until they are committed, and predicts the order of the commits. It decides nothing: the log does.
// docs/design/store.md gives the reasons.
package drafts

import (
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
)

// draftTime is how long a running handler may hold up the commits of the handlers behind it.
const draftTime = 5 * time.Second

// Drafts are the uncommitted reads and writes of this node's handlers in a bot's store, in their planned commit
// order. Each handler reads what those before it wrote, so any number of handlers can increment one key while their
// requests to Discord are in flight.
//
// The order is only a forecast: the log knows nothing of drafts, and checks each commit by the versions that it read.
// A turn whose reads prove stale leaves the order, along with all turns that built on it.
type Drafts struct {
	state   func(f func(*fsm.Bot)) // shows the state of this node
	changed func() <-chan struct{} // closed at the next change of the state
	rules   func() uint64          // the rules in force
	now     func() time.Time
	wall    func() time.Time // the clock by which keys expire
	time    time.Duration    // draftTime, except in tests

	mu    sync.Mutex // guards what follows, and every Turn
	last  uint64     // the last place given out
	lines map[string]*line
	index keySet           // the keys of lines
	gates map[string]*gate // gates in use
	ended []*Turn          // committed, and perhaps not applied here yet
	again queue
	// listers are the turns that have listed or deleted ranges. They join every new line whose key is in one.
	listers []*Turn
}

// New returns the drafts of a node. state shows the bot's state on that node, changed returns a channel that is
// closed at the state's next change, rules returns the rules in force, and wall is the clock by which keys expire.
func New(
	state func(func(*fsm.Bot)), changed func() <-chan struct{}, rules func() uint64, wall func() time.Time,
) *Drafts {
	return &Drafts{
		state: state, changed: changed, rules: rules, now: time.Now, wall: wall, time: draftTime,
		lines: make(map[string]*line), index: newKeySet(), gates: make(map[string]*gate), again: newQueue(),
	}
}

// place puts a turn behind all others, if its reads are still valid there.
func (d *Drafts) place(t *Turn) bool {
	keys := t.keys()
	for _, key := range keys {
		d.sync(key)
	}
	for _, key := range keys {
		if was, depends := t.saw(key); depends && !d.same(was, d.tail(key)) {
			return false
		}
	}
	if !d.listed(t) {
		return false
	}
	d.last++
	t.place = place{placed: true, at: d.last, since: d.now(), left: make(chan struct{}), lines: make(map[string]struct{})}
	for _, key := range keys {
		d.enter(t, key)
	}
	d.listing(t)
	return true
}

// enter puts a turn that has a place into a key's line.
func (d *Drafts) enter(t *Turn, key string) {
	l := d.lines[key]
	if l == nil && t.placed {
		l = d.begin(key)
	}
	if _, in := t.lines[key]; in || !t.placed {
		return
	}
	t.lines[key] = struct{}{}
	passed := d.passed(t, l)
	l.slots = append(l.slots, slot{turn: t})
	if passed {
		l.sort()
		d.refresh(key)
		return
	}
	i := len(l.slots) - 1
	l.slots[i].after = t.effect(key, l.before(i))
}

// begin creates a key's line, starting with the turns whose ranges cover the key.
func (d *Drafts) begin(key string) *line {
	l := new(line)
	l.base, l.version = d.committed(key)
	for _, t := range d.listers {
		if t.stretchOf(key) != nil || t.clears(key) {
			t.lines[key] = struct{}{}
			l.slots = append(l.slots, slot{turn: t})
		}
	}
	l.sort()
	for i := range l.slots {
		l.slots[i].after = l.slots[i].turn.effect(key, l.before(i))
	}
	d.lines[key] = l
	d.index.Insert(key)
	return l
}

// passed reports whether a line has turns whose place is behind that of t.
func (d *Drafts) passed(t *Turn, l *line) bool {
	return t.at < d.last && slices.ContainsFunc(l.slots, func(s slot) bool { return s.turn.rank() > t.at })
}

// reach prepares a key's line for a turn that is about to use the key. The turn goes to the end of the line, unless
// others have built on it.
func (d *Drafts) reach(t *Turn, key string) {
	d.sync(key)
	if !d.open(t) {
		return
	}
	if l := d.lines[key]; l != nil && d.passed(t, l) && !d.forward(t) {
		return
	}
	d.enter(t, key)
}

// open reports whether a turn has a place. A turn that first uses the store after its first request gets a place now,
// since a conflict can no longer be resolved by a cheap rerun without requests.
func (d *Drafts) open(t *Turn) bool {
	return t.placed || t.running && t.sent && t.idle() && d.place(t)
}

// forward moves a turn behind all others, unless some have built on it. It
// reports whether the turn has a place.
func (d *Drafts) forward(t *Turn) bool {
	if !t.placed || t.at == d.last || d.followed(t) {
		return t.placed
	}
	since := t.since
	d.drop(t)
	if !d.place(t) {
		return false
	}
	t.since = since
	return true
}

// show returns an item as a handler sees it now.
func (d *Drafts) show(it item) seen { return seen{item: it, live: it.live(d.wall())} }

// peek is like under, but doesn't add the turn to the key's line unless its place requires that.
func (d *Drafts) peek(t *Turn, key string) item {
	d.sync(key)
	l := d.lines[key]
	if l != nil && d.open(t) && (l.index(t) >= 0 || d.passed(t, l) && d.followed(t)) {
		return d.under(t, key)
	}
	return d.tail(key)
}

// under returns what a key holds for a turn, without its own writes.
func (d *Drafts) under(t *Turn, key string) item {
	d.reach(t, key)
	if l := d.lines[key]; t.placed && l != nil {
		return l.before(l.index(t))
	}
	return d.tail(key)
}

// wrote passes a turn's write on to the turns behind it.
func (d *Drafts) wrote(t *Turn, key string) {
	if !t.placed {
		return
	}
	l := d.lines[key]
	if i := len(l.slots) - 1; l.slots[i].turn == t {
		l.slots[i].after = t.effect(key, l.before(i))
		return
	}
	d.refresh(key)
}

// read reports whether a turn behind t has read a key.
func (d *Drafts) read(t *Turn, key string) bool {
	if !t.placed {
		return false
	}
	l := d.lines[key]
	return slices.ContainsFunc(l.slots[l.index(t)+1:], func(s slot) bool {
		_, saw := s.turn.saw(key)
		return saw
	})
}

// followed reports whether a turn has to commit before another one.
func (d *Drafts) followed(t *Turn) bool {
	for key := range t.lines {
		l := d.lines[key]
		for _, s := range l.slots[l.index(t)+1:] {
			if conflicting(t, s.turn, key) {
				return true
			}
		}
	}
	return false
}

// before returns a turn that has to commit before t, nil for none.
func (d *Drafts) before(t *Turn) *Turn {
	for key := range t.lines {
		l := d.lines[key]
		for _, s := range slices.Backward(l.slots[:l.index(t)]) {
			if conflicting(s.turn, t, key) {
				return s.turn
			}
		}
	}
	return nil
}

// drop takes a turn out of the order, along with the turns that built on it.
func (d *Drafts) drop(t *Turn) { d.refresh(d.remove(t)...) }

// remove takes a turn out of its lines, and returns the keys whose lines need a refresh.
func (d *Drafts) remove(t *Turn) (keys []string) {
	if !t.placed {
		return nil
	}
	t.placed = false
	close(t.left)
	d.listers = slices.DeleteFunc(d.listers, func(other *Turn) bool { return other == t })
	for key := range t.lines {
		l := d.lines[key]
		i := l.index(t)
		l.slots = slices.Delete(l.slots, i, i+1)
		if len(l.slots) == 0 {
			delete(d.lines, key)
			d.index.Delete(key)
		} else if _, wrote := t.written(key); wrote {
			keys = append(keys, key)
		}
	}
	return keys
}
