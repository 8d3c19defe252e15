package jsonscan

import (
	"bytes"
	"slices"
)

// Rewrite returns a JSON object in which each field has the value that f returns for it. A field for which f returns
// nil is left out. If object is any other JSON value, Rewrite returns it unchanged.
// object has to be valid, and the names of the fields that change must need no escapes.
func Rewrite(object []byte, f func(key string, val []byte) []byte) []byte {
	if len(object) == 0 || object[0] != '{' {
		return object
	}
	var dropped []string
	patch := []byte{'{'}
	_ = Fields(object, func(key, val []byte) bool {
		switch now := f(string(key), val); {
		case now == nil:
			dropped = append(dropped, string(key))
		case string(now) != string(val):
			if len(patch) > 1 {
				patch = append(patch, ',')
			}
			patch = append(append(patch, `"`+string(key)+`":`...), now...)
		}
		return true
	})
	if len(dropped) > 0 {
		object = Merge(nil, []byte("{}"), object, func(key []byte) bool {
			return slices.Contains(dropped, string(key))
		})
	}
	if len(patch) == 1 {
		return object
	}
	return Merge(nil, object, append(patch, '}'), nil)
}

// RewriteElements is Rewrite for an array, none of whose elements is left out.
func RewriteElements(array []byte, f func(val []byte) []byte) []byte {
	var values [][]byte
	err := Elements(array, func(val []byte) bool {
		values = append(values, f(val))
		return true
	})
	if err != nil || len(values) == 0 {
		return array
	}
	return slices.Concat([]byte("["), bytes.Join(values, []byte(",")), []byte("]"))
}
