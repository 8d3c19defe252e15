package drafts

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/stored"
)

// A transaction, Txn, collects a handler's writes until its commit. The transactions of one node are kept in an order,
// and each sees the uncommitted writes of those before it, the drafts. So a write may make a later transaction stale,
// if that one has read the key already: its handler then has to run again. t.d is the node's set of drafts, and
// t.running is true until the handler returns.

// writeOp is one write: a fixed change, or an update that is computed from the old value.
type writeOp struct {
	change fsm.KVChange
	update func(old []byte) ([]byte, error)
}

// Update changes a key by a function of its value, which is nil if the key is absent. On a conflict with another
// writer only the function runs again, not the handler.
func (t *Txn) Update(key string, f func([]byte) ([]byte, error)) error {
	return t.update(key, 0, f)
}

// UpdateFor is Update for a key that expires after ttl, by this node's clock.
func (t *Txn) UpdateFor(key string, ttl time.Duration, f func([]byte) ([]byte, error)) error {
	return t.update(key, t.d.wall().Add(ttl).UnixMilli(), f)
}

func (t *Txn) update(key string, expires int64, f func([]byte) ([]byte, error)) error {
	if len(key) == 0 || len(key) > fsm.MaxKey {
		return ErrTooLarge
	}
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.do(writeOp{change: fsm.KVChange{Key: key, Expires: expires}, update: f})
}

// DependOnUpdates makes the commit depend on what the updates so far have read. On a conflict the whole handler then
// runs again, not only the updates' functions.
func (t *Txn) DependOnUpdates() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	for key, was := range t.updateReads {
		if _, read := t.reads[key]; !read && t.running {
			put(&t.reads, key, was)
		}
	}
}

// Decode returns a key's JSON value, or the zero value for nil.
func Decode[T any](key string, value []byte) (T, error) {
	var v, zero T
	if value != nil && json.Unmarshal(value, &v) != nil {
		return zero, fmt.Errorf("botnode: can't decode the value of key %q as %T", key, v)
	}
	return v, nil
}

// JSON turns a function on a key's decoded JSON value into an update function. The latest result is stored in last.
func JSON[T any](key string, f func(*T) error, last *T) func(old []byte) ([]byte, error) {
	return func(old []byte) ([]byte, error) {
		v, err := Decode[T](key, old)
		if err != nil {
			return nil, err
		}
		if err := f(&v); err != nil {
			return nil, err
		}
		*last = v
		encoded, err := json.Marshal(v)
		if err != nil {
			return nil, err
		}
		return stored.KeepUnknown(reflect.TypeFor[T](), old, encoded), nil
	}
}

// do makes a write, and logs it for recompute.
func (t *Txn) do(op writeOp) error {
	if !t.running {
		return errReturned
	}
	if err := t.apply(op); err != nil {
		return err
	}
	t.log = append(t.log, op)
	return nil
}

// apply adds a write to the write set, and shows it to the transactions behind t.
func (t *Txn) apply(op writeOp) error {
	ch := op.change
	if ch.DeletePrefix {
		t.deletePrefix(ch.Key)
		return nil
	}
	if op.update != nil {
		var err error
		running := t.running // false during recompute
		if ch.Value, err = t.runUpdate(ch.Key, op.update); err != nil {
			return err
		}
		if running && !t.running { // the handler has returned while the update's function ran without the lock
			return errReturned
		}
	}
	t.d.access(t, ch.Key)
	// yields means that this run gives way to others, and sent that it has made a request to Discord.
	if t.yields && !t.sent && t.d.readByLater(t, ch.Key) {
		// This run has sent nothing and is cheap to repeat, so repeat it instead of the runs that have read the key.
		t.markStale()
		t.d.drop(t)
	}
	if err := t.write(ch); err != nil {
		return err
	}
	t.d.propagate(t, ch.Key)
	return nil
}

// maxUpdateTries is how often an update's function is run in a row because another transaction overwrote the key
// meanwhile. After that, the conflict is left for the commit to detect.
const maxUpdateTries = 10

// runUpdate runs an update's function on a key's value. The function is the author's, so it runs with the drafts
// unlocked.
func (t *Txn) runUpdate(key string, f func([]byte) ([]byte, error)) (value []byte, err error) {
	if _, written := t.writes[key]; !written && t.lockKey(key) {
		defer t.unlockKeys(key)
	}
	for try := 1; ; try++ {
		var was *observed
		old, err := t.peek(key, &was)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		t.unlocked(func() { value, err = f(old) })
		// was is the value that f has started from. If the key has another value by now, run f again.
		if was != nil {
			if !t.d.same(*was, t.baseItem(key).item) && try < maxUpdateTries {
				continue
			}
			put(&t.updateReads, key, *was)
		}
		if err == nil && len(value) > fsm.MaxValue {
			err = ErrTooLarge
		}
		return value, err
	}
}

// peek is like get, but for an update's function, which may be slow: it avoids joining the key's queue. It sets was to
// the item that the value depends on, unless the transaction already depends on the key.
func (t *Txn) peek(key string, was **observed) ([]byte, error) {
	w, written := t.written(key)
	_, alreadyRead := t.readOf(key)
	overwritten := written && w.Add == 0 // unlike an addition, such a write doesn't depend on the old value
	if alreadyRead || overwritten {
		return t.get(key, func(observed) {})
	}
	shown := t.d.observe(t.d.peek(t, key))
	*was = &shown
	return t.overlay(key, shown)
}

// unlocked calls f with the drafts' mutex released.
func (t *Txn) unlocked(f func()) {
	t.d.mu.Unlock()
	defer t.d.mu.Lock()
	f()
}

// write adds a change to the write set.
func (t *Txn) write(ch fsm.KVChange) error {
	if _, again := t.writes[ch.Key]; !again {
		t.order = append(t.order, ch.Key)
	}
	if w, written := t.written(ch.Key); ch.Add != 0 && written {
		var err error
		if ch, err = added(w, ch.Add); err != nil {
			return err
		}
		if ch.Add == 0 && ch.Value == nil { // additions that cancel each other
			delete(t.writes, ch.Key)
			t.order = slices.DeleteFunc(t.order, func(key string) bool { return key == ch.Key })
			return nil
		}
	}
	put(&t.writes, ch.Key, ch)
	return nil
}

// added returns the single write that has the effect of w followed by an addition of delta.
func added(w fsm.KVChange, delta int64) (fsm.KVChange, error) {
	switch {
	case w.Delete:
		return fsm.KVChange{Key: w.Key, Value: strconv.AppendInt(nil, delta, 10)}, nil
	case w.Add != 0:
		sum, ok := sumOf(w.Add, delta)
		if !ok {
			return w, fmt.Errorf("key %q: %w", w.Key, errOverflow)
		}
		w.Add = sum
		return w, nil
	}
	sum, err := plus(w.Key, w.Value, delta)
	if err != nil {
		return w, err
	}
	w.Value = sum
	return w, nil
}

// effect returns what a key holds after the transaction. was is what it held before.
func (t *Txn) effect(key string, was item) item {
	w, written := t.written(key)
	switch {
	case !written:
		return was
	case w.Delete:
		return item{}
	case w.Add == 0:
		return item{value: w.Value, expires: expiry(key, w.Expires), exists: true}
	}
	sum, err := plus(key, was.value, w.Add)
	if err != nil {
		return was // the commit will refuse it
	}
	return item{value: sum, expires: was.expires, exists: true}
}

// DiscardWrites takes back the handler's writes so far. The transaction keeps its position, and its commit still
// depends on all that it has read, the reads of its updates included.
func (t *Txn) DiscardWrites() {
	t.DependOnUpdates()
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.running {
		return
	}
	t.log = nil
	t.writeSet = writeSet{}
	t.d.refreshAll(t)
}
