package stored

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/tidwall/gjson"
)

// KeepUnknown returns encoded, which is a value of type t, with those top-level fields of old that t doesn't have.
// Another version of the program has written them, and may run again.
//
// It returns encoded as it is unless both are objects, and t is a struct without an encoding of its own, or a pointer
// to one. A map has all fields anyway, and only the author knows which fields a type's own encoding leaves out.
func KeepUnknown(t reflect.Type, old, encoded []byte) []byte {
	known, isPlainStruct := knownNames(t)
	if !isPlainStruct || encoded[0] != '{' {
		return encoded
	}
	object := gjson.ParseBytes(old)
	if !object.IsObject() {
		return encoded
	}
	for name, value := range object.ForEach {
		// encoding/json ignores the case of a name when it decodes.
		if slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, name.Str) }) {
			continue
		}
		encoded = encoded[:len(encoded)-1]
		if len(encoded) > 1 {
			encoded = append(encoded, ',')
		}
		encoded = append(encoded, name.Raw+":"+value.Raw+"}"...)
	}
	return encoded
}

// namesByType has the results of knownNames for plain structs, as []string by reflect.Type.
var namesByType sync.Map

// knownNames returns the names that the fields of a struct have in JSON.
func knownNames(t reflect.Type) (names []string, isPlainStruct bool) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if cached, found := namesByType.Load(t); found {
		return cached.([]string), true
	}
	if t.Kind() != reflect.Struct || hasOwnEncoding(t) {
		return nil, false
	}
	for _, f := range fieldsOf(t) {
		names = append(names, f.name)
	}
	namesByType.Store(t, names)
	return names, true
}
