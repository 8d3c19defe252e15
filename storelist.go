package botnode

import (
	"context"
	"iter"
	"log"
	"maps"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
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

// Item is a key of the store with its value, which must not be changed.
type Item struct {
	Key   string
	Value []byte
}

// Items returns the keys with a prefix and their values, in order of keys, from one consistent snapshot. It fails if
// the node hasn't started, or doesn't have the bot yet.
//
// Deprecated: Use [Store.Range].
func (s *Store) Items(prefix string) ([]Item, error) { return s.Range(Range{Prefix: prefix}) }

// List is [Store.Items] without the error: a store that can't be read looks empty, and a warning is logged.
//
// Deprecated: Use [Store.Range].
func (s *Store) List(prefix string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		items, err := s.Items(prefix)
		if err != nil {
			s.warnUnread("Store.List can't read the store; use Store.Range to handle the error", err)
		}
		for _, item := range items {
			if !yield(item.Key, item.Value) {
				return
			}
		}
	}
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

// Watch is [Store.Changes] but logs errors instead of yielding them. It ends with ctx, or at once if the node hasn't
// started.
//
// Deprecated: Use [Store.Changes].
func (s *Store) Watch(ctx context.Context, prefix string) iter.Seq[KeyChange] {
	return func(yield func(KeyChange) bool) {
		for change, err := range s.Changes(ctx, prefix) {
			if err == nil && !yield(change) {
				return
			}
			if err != nil && ctx.Err() == nil {
				s.warnUnread("Store.Watch can't read the store; use Store.Changes to handle the error", err)
			}
		}
	}
}

// warnUnread logs the error of a method that can't return it.
func (s *Store) warnUnread(message string, err error) {
	rt := s.bot.rt.Load()
	at := logthrottle.Now()
	if rt == nil { // without a node there is no logger, so use the standard one
		log.Printf("%v: %s", err, message)
		return
	}
	rt.warnings.Add(message, func(times int) {
		rt.log().Warn(message, zap.String("code", "store_not_read"), zap.Error(err), zap.Int("times", times), at)
	})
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
