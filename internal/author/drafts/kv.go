package drafts

import (
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
)

// ErrNotFound is returned for a key that is absent.
var ErrNotFound = errors.New("botnode: no such key")

// ErrTooLarge is returned for a key or value that exceeds the store's limits.
var ErrTooLarge = fmt.Errorf("botnode: a key must be 1 to %d bytes and a value at most %d bytes",
	fsm.MaxKey, fsm.MaxValue)

// errNotInteger is returned for an addition to a key that holds no number.
var errNotInteger = errors.New("botnode: value is not an integer")

// errOverflow is returned for an addition that overflows 64 bits.
var errOverflow = errors.New("botnode: incrementing the value overflows int64")

// Get returns a key's value, which must not be changed.
func (t *Txn) Get(key string) ([]byte, error) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.read(key)
}

func (t *Txn) read(key string) ([]byte, error) {
	if !t.running {
		return nil, errReturned
	}
	return t.get(key, func(was observed) {
		if _, again := t.reads[key]; !again {
			put(&t.reads, key, was)
		}
	})
}

// get reads a key, including the handler's own writes. If the result depends on what the key held before those writes,
// get passes that earlier item to note.
func (t *Txn) get(key string, note func(observed)) ([]byte, error) {
	if w, written := t.written(key); written && w.Add == 0 {
		if was, made := t.updateReads[key]; made {
			note(was) // an update computed the value from was
		}
		return t.overlay(key, observed{})
	}
	was := t.baseItem(key)
	note(was)
	return t.overlay(key, was)
}

// baseItem returns what a key holds without the handler's own writes. Repeated reads get the same item.
func (t *Txn) baseItem(key string) observed {
	if was, again := t.readOf(key); again {
		return was
	}
	return t.d.observe(t.d.baseItem(t, key))
}

// overlay returns what a key holds once the handler's write to it, if any, is applied to was.
func (v *writeSet) overlay(key string, was observed) ([]byte, error) {
	w, written := v.written(key)
	switch {
	case w.Delete, !written && !was.live:
		return nil, ErrNotFound
	case !written:
		return was.value, nil
	case w.Add == 0:
		return w.Value, nil
	case !was.live:
		return plus(key, nil, w.Add)
	}
	return plus(key, was.value, w.Add)
}

// Put writes a key.
func (t *Txn) Put(key string, value []byte) error {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.put(key, value, 0)
}

// PutFor writes a key that expires after ttl, by this node's clock.
func (t *Txn) PutFor(key string, value []byte, ttl time.Duration) error {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.put(key, value, t.d.wall().Add(ttl).UnixMilli())
}

// Change makes a write that the caller has already built.
func (t *Txn) Change(ch fsm.KVChange) error {
	if len(ch.Key) == 0 || len(ch.Key) > fsm.MaxKey || len(ch.Value) > fsm.MaxValue {
		return ErrTooLarge
	}
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.do(writeOp{change: ch})
}

func (t *Txn) put(key string, value []byte, expires int64) error {
	if len(key) == 0 || len(key) > fsm.MaxKey || len(value) > fsm.MaxValue {
		return ErrTooLarge
	}
	return t.do(writeOp{change: fsm.KVChange{Key: key, Value: append([]byte{}, value...), Expires: expires}})
}

// Delete removes a key, if it exists.
func (t *Txn) Delete(key string) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if len(key) > 0 && len(key) <= fsm.MaxKey {
		_ = t.do(writeOp{change: fsm.KVChange{Key: key, Delete: true}}) // a deletion can't fail
	}
}

// Add adds to the decimal number in a key; an absent key counts as 0. The commit doesn't depend on the old value.
func (t *Txn) Add(key string, delta int64) error {
	if len(key) == 0 || len(key) > fsm.MaxKey {
		return ErrTooLarge
	}
	if delta == 0 {
		return nil
	}
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.do(writeOp{change: fsm.KVChange{Key: key, Add: delta}})
}

// Increment is like Add, but returns the sum, so the commit depends on the old value.
func (t *Txn) Increment(key string, delta int64) (int64, error) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	v, err := t.read(key)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return 0, err
	}
	sum, err := plus(key, v, delta)
	if err != nil {
		return 0, err
	}
	if err := t.put(key, sum, 0); err != nil {
		return 0, err
	}
	return number(sum)
}

// PutIfAbsent writes a key that is absent, and reports whether it was.
func (t *Txn) PutIfAbsent(key string, value []byte) (bool, error) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	_, err := t.read(key)
	if !errors.Is(err, ErrNotFound) {
		return false, err
	}
	return true, t.put(key, value, 0)
}

// CompareAndSwap writes a key if it has the value old; a nil old means that it
// is absent. It reports whether it did.
func (t *Txn) CompareAndSwap(key string, old, value []byte) (bool, error) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	now, err := t.read(key)
	switch {
	case errors.Is(err, ErrNotFound):
		if old != nil {
			return false, nil
		}
	case err != nil:
		return false, err
	case old == nil || string(now) != string(old):
		return false, nil
	}
	return true, t.put(key, value, 0)
}
