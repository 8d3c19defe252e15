package drafts

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// rangeRead is the part of a range that a loop has read. It never shrinks, since other reads may rely on it.
type rangeRead struct {
	fsm.KVRange
	shown map[string]observed // the keys that the loop found; all other keys were absent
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

// rangesValid reports whether a transaction's range reads would still be valid if it were enqueued now.
func (d *Drafts) rangesValid(t *Txn) bool {
	if len(t.ranges) == 0 {
		return true
	}
	d.trackListed(t)
	for _, s := range t.ranges {
		for key := range within(d.index, s.KVRange, false) {
			if !d.same(s.shown[key], d.tail(key)) {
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
