package drafts

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// place is where a turn stands among the drafts.
type place struct {
	placed    bool
	sealed    bool // its commit is in flight
	committed bool
	at        uint64
	since     time.Time
	left      chan struct{}       // closed when the turn leaves, or is committed
	lines     map[string]struct{} // the keys in whose lines it stands
}

// rank is the sort key of lines. A sealed turn can no longer wait for others, so it comes first.
func (p *place) rank() uint64 {
	if p.sealed {
		return 0
	}
	return p.at
}

// run is the state of one run of a handler.
type run struct {
	entry   *fsm.Entry // the entry being handled
	handler string
	running bool // the handler hasn't returned
	sent    bool // a request to Discord has gone out
	stale   bool // the run must be repeated; its requests are rejected
	lenient bool // after freeRuns reruns, requests go out even if reads are stale
	yields  bool // until it sends a request, it reruns itself rather than make others rerun

	begun  time.Time
	took   time.Duration // set when the handler returns
	wasted time.Duration // the longest of the handler's discarded runs at this entry
	urgent *urgency      // see Urge
}

// applied reports whether the state shows the handler as finished with its entry.
func (r *run) applied(b *fsm.Bot) bool {
	if r.entry == nil {
		return false
	}
	e, pending := b.Entry(r.entry.Shard, r.entry.Pos)
	return !pending || !slices.Contains(e.Handlers, r.handler)
}

// saw returns the value of a key that the turn depends on, if it depends on the key.
func (t *Turn) saw(key string) (was seen, depends bool) {
	if was, depends = t.reads[key]; depends { // an older read decides
		return was, true
	}
	if was, depends = t.seen[key]; depends {
		return was, true
	}
	if s := t.stretchOf(key); s != nil {
		return s.shown[key], true // absent, if the listing didn't show it
	}
	return seen{}, false
}

// keys lists what the turn has read and written.
func (t *Turn) keys() []string {
	all := make(map[string]struct{}, len(t.reads)+len(t.writes))
	for key := range t.reads {
		all[key] = struct{}{}
	}
	for key := range t.seen {
		all[key] = struct{}{}
	}
	for key := range t.writes {
		all[key] = struct{}{}
	}
	return slices.Sorted(maps.Keys(all))
}

// conflicting reports whether it matters which of two turns commits first.
func conflicting(a, b *Turn, key string) bool {
	x, wrote := a.written(key)
	y, wroteToo := b.written(key)
	_, read := a.saw(key)
	_, readToo := b.saw(key)
	if x.Add != 0 && y.Add != 0 && !read && !readToo {
		return false
	}
	return wrote && wroteToo || wrote && readToo || read && wroteToo
}

// holds reports whether the handler's reads and listings would still be valid if the turn took its place now. It
// ignores what updates have read.
func (t *Turn) holds() bool {
	for key, was := range t.reads {
		t.d.sync(key)
		if !t.d.same(was, t.d.tail(key)) {
			return false
		}
	}
	return t.d.listed(t)
}

// used is keys for callers that don't hold the drafts' mutex. A goroutine that the handler left behind may still be
// in an update.
func (t *Turn) used() []string {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.keys()
}

// idle reports whether the turn has nothing to commit but its acknowledgement.
func (t *Turn) idle() bool {
	return len(t.reads)+len(t.seen)+len(t.ranges)+len(t.writes)+len(t.cleared) == 0
}

// Turn is the store as a handler sees it in one run, with the writes to commit. It is not safe for concurrent use.
type Turn struct {
	// Committed, if set before the handler runs, is called when an outcome with reads or writes has committed.
	Committed func()

	d *Drafts
	run
	place

	reads  map[string]seen // what the commit depends on
	ranges []*stretch
	rev    uint64           // the version of the store at the first listing
	log    []action         // the handler's writes, in order
	gates  map[string]*gate // gates that the turn is inside
	hasty  bool             // a wait at a gate has timed out, so it waits at no other
	view
}

// view is the net effect of a handler's writes.
type view struct {
	writes map[string]fsm.KVChange
	order  []string        // keys in the order of their first write
	seen   map[string]seen // the values that updates were computed from
	// cleared are the deleted prefixes. They commit before writes, which has only what holds after them.
	cleared []string
}

func newTurn(d *Drafts, r run) *Turn {
	r.running, r.begun = true, d.now()
	return &Turn{d: d, run: r}
}

// put sets a key of a map that is made on first use: most handlers never use the store.
func put[V any](m *map[string]V, key string, v V) {
	if *m == nil {
		*m = make(map[string]V)
	}
	(*m)[key] = v
}
