package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// RulesRanges are the first rules under which a range may have a From, and a change may delete a prefix.
const RulesRanges = 7

// KVRange is a range of keys that a handler listed: those with the prefix, from From up to and including To. An empty
// bound leaves that side open. Sum is their RangeSum.
type KVRange struct {
	Prefix, To string
	Sum        uint64
	From       string // needs RulesRanges
}

// Covers reports whether a key is in the range.
func (r KVRange) Covers(key string) bool {
	withinTo := r.To == "" || key <= r.To
	return strings.HasPrefix(key, r.Prefix) && key >= r.From && withinTo
}

// Start returns where a walk through the range begins. The range ends at the first key that it doesn't cover.
func (r KVRange) Start(reverse bool) string {
	if !reverse {
		return max(r.Prefix, r.From)
	}
	toIsAfterPrefix := r.To >= r.Prefix && !strings.HasPrefix(r.To, r.Prefix)
	if r.To == "" || toIsAfterPrefix {
		return r.Prefix + strings.Repeat("\xff", MaxKey)
	}
	return r.To
}

// KVWalk returns the items of a range, in order of keys or in reverse.
func (kv *kv) KVWalk(r KVRange, reverse bool) iter.Seq2[string, KVItem] {
	return func(yield func(string, KVItem) bool) {
		visit := func(key string, item KVItem) bool {
			if !r.Covers(key) {
				return false
			}
			if kv.deleted(key, item.Version) {
				return true
			}
			return yield(key, item)
		}
		if reverse {
			kv.items.Descend(r.Start(true), visit)
			return
		}
		kv.items.Ascend(r.Start(false), visit)
	}
}

// RangeSum hashes the keys and versions of a range in order. Adding, deleting or changing a key
// changes the sum.
type RangeSum struct{ w writer }

// Add takes the next key.
func (r *RangeSum) Add(key string, version uint64) {
	r.w.string(key)
	r.w.uint(version)
}

// Sum returns the sum of what was added.
func (r *RangeSum) Sum() uint64 { return xxh3.Hash(r.w.b) }

// unchanged reports whether every range is as it was listed. If not, it returns a changed range's
// prefix.
func (kv *kv) unchanged(ranges []KVRange) (prefix string, ok bool) {
	for _, rg := range ranges {
		var sum RangeSum
		for key, item := range kv.KVWalk(rg, false) {
			sum.Add(key, item.Version)
		}
		if sum.Sum() != rg.Sum {
			return rg.Prefix, false
		}
	}
	return "", true
}

func anyFrom(ranges []KVRange) bool {
	return slices.ContainsFunc(ranges, func(r KVRange) bool { return r.From != "" })
}

// needsRulesRanges reports whether nodes of earlier rules would find a command malformed.
func needsRulesRanges(cmd Command) bool {
	prefix := func(ch KVChange) bool { return ch.DeletePrefix }
	switch c := cmd.(type) {
	case *Done:
		return anyFrom(c.Ranges) || slices.ContainsFunc(c.Writes, prefix)
	case *KVWrite:
		return prefix(c.Change)
	}
	return false
}
