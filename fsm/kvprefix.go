package fsm

import (
	"slices"
	"strings"
)

// ReservedPrefix is the prefix of the keys that botnode itself keeps in a bot's store. No deletion of a prefix removes
// them.
const ReservedPrefix = "botnode/"

// deletionStep is how many keys the deletion of a prefix visits at once. Sweeps remove the rest.
const deletionStep = 200

// deletion is a deleted prefix whose items are still in memory, until Sweep commands have removed them. Every read
// skips these items, so the deletion is atomic however many keys it has.
type deletion struct {
	prefix string
	rev    uint64 // items up to this version are deleted
	next   string // the items before this key are removed already
}

// PrefixDeletes reports whether the deletion of a prefix includes a key.
func PrefixDeletes(prefix, key string) bool {
	return strings.HasPrefix(key, prefix) && !strings.HasPrefix(key, ReservedPrefix)
}

// DeletablePrefix reports whether a prefix may be deleted. A prefix that covers only part of a ranking may not, because
// a ranking's index can only be dropped as a whole.
func DeletablePrefix(prefix string) bool {
	_, _, member := splitRankingKey(prefix)
	return prefix != "" && !strings.HasPrefix(prefix, ReservedPrefix) && !member
}

// deleted reports whether a version of a key is deleted with a prefix.
func (kv *kv) deleted(key string, version uint64) bool {
	for _, d := range kv.deletions {
		if version <= d.rev && PrefixDeletes(d.prefix, key) {
			return true
		}
	}
	return false
}

// deletePrefix deletes all keys with a prefix that exist now.
func (kv *kv) deletePrefix(prefix string) {
	kv.deletions = append(kv.deletions, deletion{prefix: prefix, rev: kv.rev, next: prefix})
	kv.sweep(len(kv.deletions)-1, deletionStep)
}

// sweep visits the next keys of the i-th deletion, and removes those that are deleted. The parameter most limits how
// many keys it visits.
func (kv *kv) sweep(i, most int) {
	d := &kv.deletions[i]
	done := true
	var keys []string
	kv.items.Ascend(d.next, func(key string, item KVItem) bool {
		if !strings.HasPrefix(key, d.prefix) {
			return false
		}
		if most == 0 {
			d.next = key
			done = false
			return false
		}
		most--
		if kv.deleted(key, item.Version) {
			keys = append(keys, key)
		}
		return true
	})
	for _, key := range keys {
		kv.drop(key)
	}
	if done {
		kv.deletions = slices.Delete(kv.deletions, i, i+1)
	}
}

// botsWithDeletions returns the bots that have deleted prefixes to sweep, by name.
func (s *State) botsWithDeletions() []*Bot {
	return slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return len(b.kv.deletions) == 0 })
}

func (s *State) wireDeletions(x codec) {
	for b := range x.bots(s, x.counted(s.botsWithDeletions(), 2), "a saved deletion of keys refers to an unknown bot") {
		for d := range x.list(&b.kv.deletions, 3) {
			x.string(&d.prefix)
			x.uint(&d.rev)
			x.string(&d.next)
		}
	}
}
