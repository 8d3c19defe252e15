package botnode

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/drafts"
	"github.com/botnode/botnode/internal/author/stored"
)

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
	// only a value with an empty object needs the slow check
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
// On a conflict with another writer only f runs again, not the handler. So f may run several times, and must depend on
// nothing but its argument. The committed value may then differ from the value that Update returned. A handler that
// shows the value to a user should therefore use [Context.Announce]: once a handler has announced a message, a conflict
// reruns the whole handler.
func Update[T any](kv Updater, key string, f func(*T) error) (T, error) {
	var last T
	err := kv.update(key, drafts.JSON(key, f, &last))
	return last, err
}
