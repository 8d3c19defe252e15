package botnode

import (
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// Range selects keys of the store. Keys are ordered by their bytes, so "10" comes before "9": pad numbers with zeros.
type Range struct {
	// Prefix is what the keys begin with.
	Prefix string
	// From is the whole key to begin at, prefix included. If that key doesn't exist, the range begins at the next key.
	// An empty From means the first key, or with Reverse the last key.
	From string
	// Reverse goes from higher keys to lower ones.
	Reverse bool
	// Limit is the largest number of keys to return. 0 or less means no limit.
	Limit int
}

func (r Range) keys() fsm.KVRange {
	if r.Reverse {
		return fsm.KVRange{Prefix: r.Prefix, To: r.From}
	}
	return fsm.KVRange{Prefix: r.Prefix, From: r.From}
}

// Range iterates over keys and their values, which must not be changed. It includes what the handler has written before
// the loop. Keys are read as the loop goes, so a loop that ends early costs only what it has read. If another writer
// adds, changes or removes a key in the part that the loop has read, the handler runs again.
func (kv *KV) Range(r Range) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		n := 0
		for key, value := range kv.txn.Range(r.keys(), r.Reverse) {
			if kv.bot.hides(key) {
				continue
			}
			n++
			if !yield(key, value) || n == r.Limit {
				return
			}
		}
	}
}

// List is [KV.Range] over the keys with a prefix, in order of keys.
//
// Deprecated: Use [KV.Range].
func (kv *KV) List(prefix string) iter.Seq2[string, []byte] { return kv.Range(Range{Prefix: prefix}) }

// Range returns keys and their values, from one consistent snapshot. It fails if the node hasn't started, or doesn't
// have the bot yet. The node can't apply log entries during the call, so read a large range in parts, with Limit and
// From.
func (s *Store) Range(r Range) (items []Item, err error) {
	err = s.read(func(b *fsm.Bot) {
		for key, item := range b.KVWalk(r.keys(), r.Reverse) {
			if s.bot.hides(key) || !s.live(item) {
				continue
			}
			items = append(items, Item{key, item.Value})
			if len(items) == r.Limit {
				return
			}
		}
	})
	return items, err
}

// DeletePrefix removes all keys and rankings that begin with a prefix, however many. It reads nothing, so it never
// conflicts. The empty prefix is refused, and keys that begin with "botnode/" stay. End the prefix with a separator:
// "guild/1" also matches "guild/12/xp".
func (kv *KV) DeletePrefix(prefix string) error {
	if err := checkPrefix(prefix); err != nil {
		return err
	}
	if kv.bot.deletesPrefixes() {
		return kv.change(fsm.KVChange{Key: prefix, DeletePrefix: true})
	}
	for key := range kv.Range(Range{Prefix: prefix}) {
		if fsm.PrefixDeletes(prefix, key) {
			kv.Delete(key)
		}
	}
	return nil
}

// DeletePrefix removes all keys and rankings that begin with a prefix: see [KV.DeletePrefix].
func (s *Store) DeletePrefix(prefix string) error {
	if err := checkPrefix(prefix); err != nil {
		return err
	}
	if s.bot.deletesPrefixes() {
		return s.change(fsm.KVChange{Key: prefix, DeletePrefix: true})
	}
	items, err := s.Range(Range{Prefix: prefix})
	for _, item := range items {
		if err == nil && fsm.PrefixDeletes(prefix, item.Key) {
			err = s.Delete(item.Key)
		}
	}
	return err
}

func checkPrefix(prefix string) error {
	switch {
	case prefix == "":
		return errors.New("botnode: prefix is required: an empty prefix would delete the whole store")
	case len(prefix) > fsm.MaxKey:
		return ErrTooLarge
	case strings.HasPrefix(prefix, reservedPrefix):
		return fmt.Errorf("%w: prefix %q can't be deleted", ErrReservedKey, prefix)
	case !fsm.DeletablePrefix(prefix):
		return fmt.Errorf("botnode: prefix %q is part of a ranking (leaderboard): use Ranking.Remove or Ranking.Clear",
			prefix)
	}
	return nil
}

// deletesPrefixes reports whether all nodes can delete a prefix in one step. If not, the keys are deleted one by one.
func (b *Bot) deletesPrefixes() bool {
	if b == nil {
		return false
	}
	rt := b.rt.Load()
	return rt != nil && rt.rules() >= fsm.RulesRanges
}

// rules returns the version of the cluster's rules that is in force, or 0 before the node has started. That version
// rises only when every node knows it, so it tells which features all nodes have.
func (rt *runtime) rules() (rules uint64) {
	if n := rt.node.Load(); n != nil {
		n.View(func(s *fsm.State) { rules = s.Rules })
	}
	return rules
}
