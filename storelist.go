package botnode

import (
	"context"
	"iter"
	"maps"
	"slices"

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

// Range returns keys and their values, from one consistent snapshot. It fails if the node hasn't started, or doesn't
// have the bot yet. The node can't apply log entries during the call, so read a large range in parts, with Limit and
// From.
func (s *Store) Range(r Range) (items []Item, err error) {
	err = s.read(func(b *fsm.Bot) {
		stored := b.KVWalk(r.keys(), r.Reverse)
		items = slices.Grow(items, countKeys(stored, r.Limit))
		for key, item := range stored {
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

// countKeys returns the number of keys, or limit if that is lower and above 0. Counting them first costs less than a
// long list that grows, and leaves no garbage.
func countKeys(stored iter.Seq2[string, fsm.KVItem], limit int) (n int) {
	for range stored {
		n++
		if n == limit {
			break
		}
	}
	return n
}

// Item is a key of the store with its value, which must not be changed.
type Item struct {
	Key   string
	Value []byte
}

// KeyChange is a change of a key that [Store.Changes] reports.
type KeyChange struct {
	Key     string
	Value   []byte // nil if the key was deleted
	Deleted bool
}

// Changes reports the current keys with a prefix, and then each key that changes. It reports states, not writes: of
// several writes in quick succession it may show only the last. It scans the prefix after each log entry that changed
// the store. After the restore of a backup it reports all keys again.
//
// Unless the loop breaks, the last item is an error: [ErrNotRunning], or context.Cause(ctx). Any other error means that
// the node doesn't have the bot, for example because it hasn't joined its cluster yet. Such an error is reported once,
// and a loop that continues gets the keys as soon as they are available.
func (s *Store) Changes(ctx context.Context, prefix string) iter.Seq2[KeyChange, error] {
	return func(yield func(KeyChange, error) bool) {
		_, n, err := s.bot.running()
		if err != nil {
			yield(KeyChange{}, err)
			return
		}
		w := watcher{store: s, prefix: prefix, known: make(map[string]uint64)}
		for {
			wake := n.Changed()
			if !w.report(yield) {
				return
			}
			select {
			case <-wake:
			case <-ctx.Done():
				yield(KeyChange{}, context.Cause(ctx))
				return
			}
		}
	}
}

// watcher remembers what Changes has reported.
type watcher struct {
	store   *Store
	prefix  string
	known   map[string]uint64 // the keys' versions
	rev     uint64            // the store's revision
	failing bool              // the last read failed

	generation uint64 // the state's generation when rev and known were read
}

// report yields the changes since the last call, and reports whether the caller's loop goes on.
func (w *watcher) report(yield func(KeyChange, error) bool) bool {
	var changes []KeyChange
	generation := w.store.bot.rt.Load().generation()
	err := w.store.read(func(b *fsm.Bot) { changes = w.changes(b, generation) })
	reported := w.failing
	w.failing = err != nil
	if err != nil {
		return reported || yield(KeyChange{}, err)
	}
	for _, change := range changes {
		if !yield(change, nil) {
			return false
		}
	}
	return true
}

// changes returns what has changed since the last call. After the restore of a backup all keys count as changed,
// because a restore may bring other values under the same versions and the same revision.
func (w *watcher) changes(b *fsm.Bot, generation uint64) (out []KeyChange) {
	restored := generation != w.generation
	if b.KVRev() == w.rev && !restored {
		return nil
	}
	w.rev = b.KVRev()
	w.generation = generation
	gone := maps.Clone(w.known)
	for key, item := range b.KVScan(w.prefix, "") {
		delete(gone, key)
		changed := restored || w.known[key] != item.Version
		if changed && !w.store.bot.hides(key) {
			w.known[key] = item.Version
			out = append(out, KeyChange{Key: key, Value: item.Value})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		delete(w.known, key)
		out = append(out, KeyChange{Key: key, Deleted: true})
	}
	return out
}
