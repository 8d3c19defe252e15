package drafts

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// rangeRead is the part of a range that a loop has read. It never shrinks, since other reads may rely on it.
type rangeRead struct {
	fsm.KVRange
	reverse bool
	// shown has the keys that the loop found, in its order. All other keys were absent. In a map each key would cost
	// more the more there are, since the processor's caches can't hold a large one.
	shown []shownKey
}

type shownKey struct {
	key string
	was observed
}

// show records the next key of the loop.
func (s *rangeRead) show(key string, was observed) {
	if len(s.shown) == cap(s.shown) {
		s.shown = slices.Grow(s.shown, len(s.shown)) // append alone would copy a long list five times over
	}
	s.shown = append(s.shown, shownKey{key, was})
}

// find returns what the loop was shown for a key, or the zero value if it didn't find the key.
func (s *rangeRead) find(key string) (was observed, isShown bool) {
	i, isShown := slices.BinarySearchFunc(s.shown, key, func(at shownKey, key string) int {
		if s.reverse {
			return strings.Compare(key, at.key)
		}
		return strings.Compare(at.key, key)
	})
	if !isShown {
		return observed{}, false
	}
	return s.shown[i].was, true
}

// rangeReadOf returns the first range read that covers a key, or nil.
func (t *Txn) rangeReadOf(key string) *rangeRead {
	for _, s := range t.ranges {
		if s.Covers(key) {
			return s
		}
	}
	return nil
}

// joinRanges adds a queued transaction to the existing queues of all keys in the ranges that it has read or deleted.
// newKeyQueue adds it to the queues that are created later.
func (d *Drafts) joinRanges(t *Txn) {
	if !t.queued || len(t.ranges)+len(t.deletedPrefixes) == 0 {
		return
	}
	if !slices.Contains(d.rangeTxns, t) {
		d.rangeTxns = append(d.rangeTxns, t)
	}
	var keys []string
	for _, s := range t.ranges {
		keys = slices.AppendSeq(keys, within(d.index, s.KVRange, false))
	}
	for _, prefix := range t.deletedPrefixes {
		keys = slices.AppendSeq(keys, within(d.index, fsm.KVRange{Prefix: prefix}, false))
	}
	for _, key := range keys {
		d.join(t, key)
	}
	if len(t.deletedPrefixes) > 0 {
		for _, other := range slices.Clone(d.rangeTxns) {
			d.trackListed(other)
		}
	}
}

// rangeChecksums returns the checksums by which the log verifies a transaction's range reads.
func (t *Txn) rangeChecksums(b *fsm.Bot) (out []fsm.KVRange) {
	for _, s := range t.ranges {
		r := s.KVRange
		var sum fsm.RangeSum
		for key, i := range b.KVWalk(r, false) {
			sum.Add(key, i.Version)
		}
		r.Sum = sum.Sum()
		out = append(out, r)
	}
	return out
}

// unchanged reports whether the state still has what each of a transaction's range reads found, apart from the keys for
// which skip returns true.
func (d *Drafts) unchanged(b *fsm.Bot, t *Txn, skip func(key string) bool) bool {
	for _, s := range t.ranges {
		missing := len(s.shown)
		for key, i := range b.KVWalk(s.KVRange, false) {
			was, shown := s.find(key)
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
		for _, shown := range s.shown {
			if _, there := b.KVGet(shown.key); !there && shown.was.live && !skip(shown.key) {
				return false
			}
		}
	}
	return true
}

// rangesValid reports whether a transaction's range reads would still be valid if it were enqueued now.
func (d *Drafts) rangesValid(t *Txn) bool {
	if len(t.ranges) == 0 {
		return true
	}
	d.trackListed(t)
	for _, s := range t.ranges {
		for key := range within(d.index, s.KVRange, false) {
			if was, _ := s.find(key); !d.same(was, d.tail(key)) {
				return false
			}
		}
	}
	same := true
	d.state(func(b *fsm.Bot) {
		same = b.KVRev() == t.rev || d.unchanged(b, t, func(key string) bool { return d.queues[key] != nil })
	})
	return same
}
