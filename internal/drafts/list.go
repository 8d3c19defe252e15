package drafts

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// stretch is a range that a handler has listed: the keys with a prefix, up to and including to, or all of them if to
// is empty.
type stretch struct{ prefix, to string }

func (s *stretch) covers(key string) bool {
	return strings.HasPrefix(key, s.prefix) && (s.to == "" || key <= s.to)
}

func (t *Turn) covers(key string) bool {
	return slices.ContainsFunc(t.ranges, func(s *stretch) bool { return s.covers(key) })
}

// List returns the keys with a prefix and their values, sorted by key and including the handler's own writes. The
// commit depends on the whole range that was iterated over.
func (t *Turn) List(prefix string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		all, s := t.list(prefix)
		keys := slices.Sorted(maps.Keys(all))
		for i, key := range keys {
			if yield(key, all[key]) {
				continue
			}
			if i < len(keys)-1 {
				t.shorten(s, key)
			}
			return
		}
	}
}

// list returns what a prefix holds, and notes that the turn depends on it.
func (t *Turn) list(prefix string) (all map[string][]byte, s *stretch) {
	d := t.d
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open(t) {
		d.forward(t)
	}
	shown := d.list(t, prefix)
	all = make(map[string][]byte, len(shown))
	for key, was := range shown {
		if was.live {
			all[key] = was.value
		}
	}
	for key := range t.writes {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		delete(all, key)
		if value, err := t.get(key, func(seen) {}); err == nil {
			all[key] = value
		}
	}
	s = &stretch{prefix: prefix}
	if t.running {
		t.ranges = append(t.ranges, s)
		if t.listed == nil {
			t.listed = shown
		}
		maps.Copy(t.listed, shown)
		d.listing(t)
	}
	return all, s
}

// shorten ends a stretch at a key, since the handler went no further.
func (t *Turn) shorten(s *stretch, to string) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	s.to = to
	maps.DeleteFunc(t.listed, func(key string, _ seen) bool { return !t.covers(key) })
}

// list returns what the keys with a prefix hold for a turn, without its own writes.
func (d *Drafts) list(t *Turn, prefix string) map[string]seen {
	shown := make(map[string]seen)
	d.state(func(b *fsm.Bot) {
		if len(t.ranges) == 0 {
			t.rev = b.KVRev()
		}
		for key, i := range b.KVScan(prefix, "") {
			shown[key] = d.show(itemFrom(key, i))
		}
	})
	for key := range d.lines {
		if strings.HasPrefix(key, prefix) {
			shown[key] = seen{}
		}
	}
	for key := range shown {
		if was, again := t.saw(key); again {
			shown[key] = was
		} else if d.lines[key] != nil {
			shown[key] = d.show(d.under(t, key))
		}
	}
	return shown
}

// listing enters a placed turn into the lines of all keys that it has listed. It joins later lines when they are
// created.
func (d *Drafts) listing(t *Turn) {
	if !t.placed || len(t.ranges) == 0 {
		return
	}
	if !slices.Contains(d.listers, t) {
		d.listers = append(d.listers, t)
	}
	for _, key := range slices.Sorted(maps.Keys(d.lines)) {
		if t.covers(key) {
			d.enter(t, key)
		}
	}
}

// sums returns the checksums by which the log verifies a turn's listings, and whether the listed keys still hold what
// the turn was shown. That comparison leaves out keys for which skip is true.
func (d *Drafts) sums(b *fsm.Bot, t *Turn, skip func(key string) bool) (out []fsm.KVRange, same bool) {
	same = true
	for _, s := range t.ranges {
		var sum fsm.RangeSum
		for key, i := range b.KVScan(s.prefix, "") {
			if !s.covers(key) {
				break
			}
			sum.Add(key, i.Version)
			if was, _ := t.saw(key); !skip(key) && !d.same(was, itemFrom(key, i)) {
				same = false
			}
		}
		out = append(out, fsm.KVRange{Prefix: s.prefix, To: s.to, Sum: sum.Sum()})
	}
	for key, was := range t.listed {
		if _, there := b.KVGet(key); !there && was.live && !skip(key) {
			same = false
		}
	}
	return out, same
}

// listed reports whether a turn's listings would still be valid if it took its place now.
func (d *Drafts) listed(t *Turn) (same bool) {
	if same = true; len(t.ranges) == 0 {
		return same
	}
	for key := range d.lines {
		if was, _ := t.saw(key); t.covers(key) && !d.same(was, d.tail(key)) {
			return false
		}
	}
	d.state(func(b *fsm.Bot) {
		if b.KVRev() != t.rev {
			_, same = d.sums(b, t, func(key string) bool { return d.lines[key] != nil })
		}
	})
	return same
}
