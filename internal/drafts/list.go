package drafts

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// stretch is the part of a range that a loop has read. It only grows, since other reads may rely on it.
type stretch struct {
	fsm.KVRange
	shown map[string]seen // all other keys were absent
}

// stretchOf returns the first stretch that covers a key, or nil.
func (t *Turn) stretchOf(key string) *stretch {
	for _, s := range t.ranges {
		if s.Covers(key) {
			return s
		}
	}
	return nil
}

// listing enters a placed turn into the lines of all keys in the ranges that it has listed or deleted. It joins later
// lines when they are created.
func (d *Drafts) listing(t *Turn) {
	if !t.placed || len(t.ranges)+len(t.cleared) == 0 {
		return
	}
	if !slices.Contains(d.listers, t) {
		d.listers = append(d.listers, t)
	}
	var keys []string
	for _, s := range t.ranges {
		keys = slices.AppendSeq(keys, within(d.index, s.KVRange, false))
	}
	for _, prefix := range t.cleared {
		keys = slices.AppendSeq(keys, within(d.index, fsm.KVRange{Prefix: prefix}, false))
	}
	for _, key := range keys {
		d.enter(t, key)
	}
	if len(t.cleared) > 0 {
		for _, other := range slices.Clone(d.listers) {
			d.shareListed(other)
		}
	}
}

// sums returns the checksums by which the log verifies a turn's listings. Unless from is set, each begins at the start
// of its prefix, as earlier rules require: that conflicts more often, and never less.
func (t *Turn) sums(b *fsm.Bot, from bool) (out []fsm.KVRange) {
	for _, s := range t.ranges {
		r := s.KVRange
		if !from {
			r.From = ""
		}
		var sum fsm.RangeSum
		for key, i := range b.KVWalk(r, false) {
			sum.Add(key, i.Version)
		}
		r.Sum = sum.Sum()
		out = append(out, r)
	}
	return out
}

// unchanged reports whether the state has what each of a turn's listings showed, apart from the keys to skip.
func (d *Drafts) unchanged(b *fsm.Bot, t *Turn, skip func(key string) bool) bool {
	for _, s := range t.ranges {
		missing := len(s.shown)
		for key, i := range b.KVWalk(s.KVRange, false) {
			was, shown := s.shown[key]
			if !skip(key) && !d.same(was, itemFrom(key, i)) {
				return false
			}
			if shown {
				missing--
			}
		}
		if missing == 0 {
			continue
		}
		for key, was := range s.shown {
			if _, there := b.KVGet(key); !there && was.live && !skip(key) {
				return false
			}
		}
	}
	return true
}

// listed reports whether a turn's listings would still be valid if it took its place now.
func (d *Drafts) listed(t *Turn) bool {
	if len(t.ranges) == 0 {
		return true
	}
	d.shareListed(t)
	for _, s := range t.ranges {
		for key := range within(d.index, s.KVRange, false) {
			if !d.same(s.shown[key], d.tail(key)) {
				return false
			}
		}
	}
	same := true
	d.state(func(b *fsm.Bot) {
		same = b.KVRev() == t.rev || d.unchanged(b, t, func(key string) bool { return d.lines[key] != nil })
	})
	return same
}
