package stored

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"

	"github.com/tidwall/gjson"
)

// KeepUnknown returns encoded, which is a value of type t, with those top-level fields of old that t doesn't have.
// Another version of the program has written them, and may run again.
//
// It adds fields only if both are objects, and t is a struct without an encoding of its own, or a pointer to one. Only
// the author knows which fields a type's own encoding leaves out.
func KeepUnknown(t reflect.Type, old, encoded []byte) []byte {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || encoded[0] != '{' || hasOwnEncoding(t) {
		return encoded
	}
	object := gjson.ParseBytes(old)
	if !object.IsObject() {
		return encoded
	}
	written := map[string]bool{}
	for name := range gjson.ParseBytes(encoded).ForEach {
		written[name.Str] = true
	}
	for name, value := range object.ForEach {
		if written[name.Str] || !lacksField(t, name.Raw) {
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

// lacksField reports whether a struct has no place for a name, which is quoted. It asks the decoder, whose rules for
// names change between versions of Go.
func lacksField(t reflect.Type, quotedName string) bool {
	object := []byte("{" + quotedName + ":null}")
	into := reflect.New(t).Interface()
	isRejected := jsonv2.Unmarshal(object, into, json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true)) != nil
	return isRejected && json.Unmarshal(object, into) == nil
}
