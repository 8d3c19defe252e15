package botnode

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/drafts"
	"github.com/botnode/botnode/internal/author/stored"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
)

// KV is a handler's view of the bot's replicated key-value store. It works like a transaction. Reads see what was
// committed before the event, what other handlers of this node are about to commit, and the handler's own writes. The
// writes commit together when the handler returns nil, provided that everything it has read is still current. Otherwise
// there is a conflict, and the handler runs again. One handler's KV is not safe for concurrent use.
//
// Handlers that use the same key at the same time need not wait for each other's requests to Discord. Once a handler
// sends its first request, other handlers see its writes, although those aren't committed yet, and the other handlers
// must commit after it. If another handler has changed the key first, the request isn't sent: it fails with [ErrStale],
// and the handler runs again at once. So read and write first, and then call Discord.
//
// There are three ways to count. Add reads nothing and never conflicts. [Update] reads, and on a conflict reruns only
// its function. A conflict on a key read by Get or Increment reruns the whole handler.
//
// Keys that begin with "botnode/" are hidden and refused: see [ErrReservedKey].
type KV struct {
	txn *drafts.Txn
	bot *Bot // says which keys are reserved; nil for botnode's own code
}

var (
	// ErrNotFound is returned for a key that is absent.
	ErrNotFound = drafts.ErrNotFound
	// ErrTooLarge is returned for a key or value that exceeds the store's limits.
	ErrTooLarge = drafts.ErrTooLarge
	// ErrStale is returned for a request to Discord if another handler has changed what this handler read from the
	// store. The request isn't sent. Once the handler has returned, it runs again from its start, whatever it returns.
	ErrStale = drafts.ErrStale
)

// Get returns a key's value, which must not be changed.
func (kv *KV) Get(key string) ([]byte, error) {
	if err := kv.bot.checkKey(key); err != nil {
		return nil, err
	}
	return kv.txn.Get(key)
}

// Put writes a key.
func (kv *KV) Put(key string, value []byte) error {
	if err := kv.bot.checkKey(key); err != nil {
		return err
	}
	return kv.txn.Put(key, value)
}

// PutFor writes a key that expires after ttl, by this node's clock. The key is
// removed within a second after that.
func (kv *KV) PutFor(key string, value []byte, ttl time.Duration) error {
	if err := kv.bot.checkKey(key); err != nil {
		return err
	}
	return kv.txn.PutFor(key, value, ttl)
}

// Delete removes a key. A missing key is not an error. A reserved key isn't deleted, and a warning is logged.
func (kv *KV) Delete(key string) {
	if kv.bot.reserved(key) {
		kv.bot.warnReserved("ignored a handler's attempt to delete a reserved key", key)
		return
	}
	kv.txn.Delete(key)
}

// Add adds delta to the decimal integer stored at key. A missing key counts as 0. It reads nothing, so any number of
// handlers can add to one key concurrently. If the value isn't an integer, the handler fails.
func (kv *KV) Add(key string, delta int64) error {
	if err := kv.bot.checkKey(key); err != nil {
		return err
	}
	return kv.txn.Add(key, delta)
}

// Increment is Add that returns the sum. It reads the key, so the handler
// runs again if somebody else writes the key meanwhile.
func (kv *KV) Increment(key string, delta int64) (int64, error) {
	if err := kv.bot.checkKey(key); err != nil {
		return 0, err
	}
	return kv.txn.Increment(key, delta)
}

// PutIfAbsent writes a key unless it exists, and reports whether it wrote it.
func (kv *KV) PutIfAbsent(key string, value []byte) (bool, error) {
	if err := kv.bot.checkKey(key); err != nil {
		return false, err
	}
	return kv.txn.PutIfAbsent(key, value)
}

// CompareAndSwap writes a key if it has the value old; a nil old means that it
// is absent. It reports whether it did.
func (kv *KV) CompareAndSwap(key string, old, value []byte) (bool, error) {
	if err := kv.bot.checkKey(key); err != nil {
		return false, err
	}
	return kv.txn.CompareAndSwap(key, old, value)
}

func (kv *KV) change(ch fsm.KVChange) error {
	if err := kv.bot.checkKey(ch.Key); err != nil {
		return err
	}
	return kv.txn.Change(ch)
}

func (kv *KV) update(key string, f func([]byte) ([]byte, error)) error {
	if err := kv.bot.checkKey(key); err != nil {
		return err
	}
	return kv.txn.Update(key, f)
}

// warnOfWait is called when a run has waited long for another handler that uses one of its keys.
func (c *Context) warnOfWait(w drafts.Wait) {
	log := c.Logger()
	c.rt.warnings.Add("wait of "+c.handler+" "+c.command, func(times int) {
		log.Warn("a handler waits for another one that uses the same key", "code", "handler_waits", "key", w.Key,
			"for", "handler "+w.Handler, "for_pos", w.Pos, "state", w.State, "times", times)
	})
}

// Store is the bot's replicated key-value store for code outside of handlers. Each write commits by itself, and is
// committed when its method returns nil. After an error, the write may or may not have been committed. Reads see the
// state of this node, which includes every completed write of this Store. A Store is safe for concurrent use.
type Store struct {
	bot *Bot
	ctx context.Context
	// If lock is set, a write commits only while the lock is held under fence.
	lock  string
	fence uint64
}

// Store returns the store for work outside of handlers. ctx bounds its calls.
func (b *Bot) Store(ctx context.Context) *Store { return &Store{bot: b, ctx: ctx} }

// ErrLockLost is returned for a write under a lock that this process has lost.
var ErrLockLost = errors.New("botnode: lock is no longer held")

func (s *Store) read(f func(*fsm.Bot)) error {
	rt, n, err := s.bot.running()
	if err != nil {
		return err
	}
	_, err = n.Bot(rt.name, func(b *fsm.Bot) { f(b) })
	return err
}

func (s *Store) item(key string) (item fsm.KVItem, err error) {
	if err := s.bot.checkKey(key); err != nil {
		return item, err
	}
	err = s.read(func(b *fsm.Bot) { item, _ = b.KVGet(key) })
	return item, err
}

// live reports whether an item exists and hasn't expired.
func (s *Store) live(item fsm.KVItem) bool {
	if item.Version == 0 {
		return false
	}
	return item.Expires == 0 || item.Expires > s.bot.Now().UnixMilli()
}

// Get returns a key's value, which must not be changed, or ErrNotFound.
func (s *Store) Get(key string) ([]byte, error) {
	item, err := s.item(key)
	if err == nil && !s.live(item) {
		err = ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	return item.Value, nil
}

// change writes a key that the program has named.
func (s *Store) change(ch fsm.KVChange) error {
	if err := s.bot.checkKey(ch.Key); err != nil {
		return err
	}
	return s.write(ch, nil)
}

// write commits ch, together with also, and waits until this node has applied it. If ifVersion isn't nil, the write
// fails with errs.ErrConflict unless the key has that version. Reserved keys aren't refused here.
func (s *Store) write(ch fsm.KVChange, ifVersion *uint64, also ...fsm.KVChange) error {
	rt, n, err := s.bot.running()
	if err != nil {
		return err
	}
	cmd := &fsm.KVWrite{Bot: rt.name, Change: ch, Also: also, Lock: s.lock, Fence: s.fence}
	if ifVersion != nil {
		cmd.Conditional = true
		cmd.IfVersion = *ifVersion
	}
	generation := rt.generation()
	version, err := n.WriteKV(s.ctx, cmd)
	if errors.Is(err, replica.ErrFenced) {
		return fmt.Errorf("%w: %w", ErrLockLost, err)
	}
	if err == nil {
		err = s.applied(rt, version, generation)
	}
	return err
}

// applied waits until this node has applied the write that gave a key this version. generation is the state's
// generation from before the write. If that changes, a backup has been restored, which may have undone the write, and
// then the store may never reach the version.
func (s *Store) applied(rt *runtime, version, generation uint64) error {
	n := rt.node.Load()
	for {
		changed := n.Changed()
		there := false
		if _, err := n.Bot(rt.name, func(b *fsm.Bot) { there = b.KVRev() >= version }); err != nil || there {
			return err
		}
		if rt.generation() != generation {
			return n.Sync(s.ctx) // the write may also have come after the restore
		}
		select {
		case <-changed:
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
	}
}

// Put writes a key.
func (s *Store) Put(key string, value []byte) error {
	return s.change(fsm.KVChange{Key: key, Value: value})
}

// PutFor writes a key that expires after ttl: see [KV.PutFor].
func (s *Store) PutFor(key string, value []byte, ttl time.Duration) error {
	return s.change(fsm.KVChange{Key: key, Value: value, Expires: s.bot.Now().Add(ttl).UnixMilli()})
}

// Delete removes a key. A missing key is not an error.
func (s *Store) Delete(key string) error { return s.change(fsm.KVChange{Key: key, Delete: true}) }

// Add adds delta to the decimal integer stored at key. A missing key counts as 0.
func (s *Store) Add(key string, delta int64) error {
	if delta == 0 {
		return nil
	}
	return s.change(fsm.KVChange{Key: key, Add: delta})
}

// PutIfAbsent writes a key unless it exists, and reports whether it wrote it.
func (s *Store) PutIfAbsent(key string, value []byte) (bool, error) {
	return s.CompareAndSwap(key, nil, value)
}

// CompareAndSwap writes a key if it has the value old; a nil old means that it
// is absent. It reports whether it did.
func (s *Store) CompareAndSwap(key string, old, value []byte) (bool, error) {
	item, err := s.item(key)
	if err != nil {
		return false, err
	}
	if mustExist := old != nil; s.live(item) != mustExist {
		return false, nil
	}
	if s.live(item) && string(item.Value) != string(old) {
		return false, nil
	}
	err = s.write(fsm.KVChange{Key: key, Value: value}, &item.Version)
	if errors.Is(err, errs.ErrConflict) {
		return false, nil
	}
	return err == nil, err
}

func (s *Store) update(key string, f func([]byte) ([]byte, error)) error {
	for {
		item, err := s.item(key)
		if err != nil {
			return err
		}
		var old []byte
		if s.live(item) {
			old = item.Value
		}
		value, err := f(old)
		if err != nil {
			return err
		}
		err = s.write(fsm.KVChange{Key: key, Value: value}, &item.Version)
		if !errors.Is(err, errs.ErrConflict) {
			return err
		}
		select {
		case <-time.After(time.Millisecond): // the conflicting write isn't applied here yet
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
	}
}

// DeletePrefix removes all keys and rankings that begin with a prefix, however many. It reads nothing, so it never
// conflicts. The empty prefix is refused, and keys that begin with "botnode/" stay. End the prefix with a separator:
// "guild/1" also matches "guild/12/xp".
func (kv *KV) DeletePrefix(prefix string) error {
	if err := checkPrefix(prefix); err != nil {
		return err
	}
	return kv.change(fsm.KVChange{Key: prefix, DeletePrefix: true})
}

// DeletePrefix removes all keys and rankings that begin with a prefix: see [KV.DeletePrefix].
func (s *Store) DeletePrefix(prefix string) error {
	if err := checkPrefix(prefix); err != nil {
		return err
	}
	return s.change(fsm.KVChange{Key: prefix, DeletePrefix: true})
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

// Updater is a store for [Get], [Put] and [Update]: a handler's KV, or a Store.
type Updater interface {
	get(key string) ([]byte, error)
	change(ch fsm.KVChange) error
	update(key string, f func(old []byte) ([]byte, error)) error
}

func (kv *KV) get(key string) ([]byte, error)   { return kv.Get(key) }
func (s *Store) get(key string) ([]byte, error) { return s.Get(key) }

// Get returns the JSON value of a key. An absent key is not an error, and gives the zero value. To tell the two apart,
// ask for a pointer: Get[*Ticket] returns nil.
func Get[T any](kv Updater, key string) (T, error) {
	value, err := kv.get(key)
	if err != nil && !errors.Is(err, ErrNotFound) {
		var zero T
		return zero, err
	}
	return drafts.Decode[T](key, value)
}

// Put writes a value to a key, as JSON.
func Put[T any](kv Updater, key string, value T) error {
	encoded, err := json.Marshal(value)
	// CheckType uses reflection, so it is called only for a value that contains an empty object.
	if err == nil && bytes.Contains(encoded, []byte("{}")) {
		err = stored.CheckType(reflect.TypeFor[T]())
	}
	if err != nil {
		return Final(fmt.Errorf("botnode: key %q: %w", key, err))
	}
	return kv.change(fsm.KVChange{Key: key, Value: encoded})
}

// Update changes the JSON value of a key, and returns the new value. f gets a pointer to the current value, or to the
// zero value if the key is absent, and changes that value.
//
// If T is a struct, the top-level fields of the stored object that T lacks are kept, so that a program that was rolled
// back doesn't erase what its newer version has added. That doesn't hold if T has its own MarshalJSON or UnmarshalJSON.
// [Put] replaces the whole value.
//
// On a conflict with another writer only f runs again, not the handler. So f may run several times, and must depend on
// nothing but its argument. The committed value may then differ from the value that Update returned. A handler that
// shows the value to a user should therefore use [Context.Announce]: once a handler has announced a message, a conflict
// reruns the whole handler.
func Update[T any](kv Updater, key string, f func(*T) error) (T, error) {
	var last T
	err := kv.update(key, drafts.JSON(key, f, &last))
	return last, err
}

// reservedPrefix begins the keys that botnode keeps in a bot's store.
const reservedPrefix = fsm.ReservedPrefix

// ownPrefixes are the prefixes below reservedPrefix that botnode uses. Any other key below reservedPrefix was stored by
// an operator, or by the program before the prefix was reserved.
var ownPrefixes = []string{
	"botnode/asked/", "botnode/commands/", limitsPrefix, oncePrefix, "botnode/timeline/", "botnode/timer/",
}

// ErrReservedKey is returned for a key that begins with "botnode/", where botnode keeps its timers and the like.
// Lists leave such keys out. See [Bot.UnreservedPrefixes].
var ErrReservedKey = errors.New(`botnode: keys that begin with "botnode/" are reserved`)

const reservedHint = "use another key, or add your keys' prefix to Bot.UnreservedPrefixes"

func hasAnyPrefix(key string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// reserved reports whether the program must not use a key. A nil Bot stands for botnode's own code, which may use every
// key.
func (b *Bot) reserved(key string) bool {
	return b != nil && strings.HasPrefix(key, reservedPrefix) && !hasAnyPrefix(key, b.UnreservedPrefixes)
}

// checkKey refuses a reserved key.
func (b *Bot) checkKey(key string) error {
	if b.reserved(key) {
		return fmt.Errorf("%w: %q: %s", ErrReservedKey, key, reservedHint)
	}
	return nil
}

// hides reports whether listings leave a key out. If a hidden key isn't one of botnode's own, it logs a warning, since
// the program may expect to find that key.
func (b *Bot) hides(key string) bool {
	if !b.reserved(key) {
		return false
	}
	if !hasAnyPrefix(key, ownPrefixes) {
		b.warnReserved("one of the bot's keys was left out of a store listing, "+
			"because it begins with the reserved prefix botnode/", key)
	}
	return true
}

// warnReserved logs the use of a reserved key by a method that can't return an error.
func (b *Bot) warnReserved(message, key string) {
	rt := b.rt.Load()
	at := logthrottle.Now()
	if rt == nil {
		return
	}
	rt.warnings.Add(message, func(times int) {
		rt.log().Warn(message, zap.String("code", "reserved_key"), zap.String("key", key),
			zap.String("hint", reservedHint), zap.Int("times", times), at)
	})
}
