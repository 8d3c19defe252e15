package cache

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// hasFields reports whether an object has each field of another with an equal value, except the fields that skip names.
// It may have further fields, which events have brought, and so may its user.
func hasFields(obj, other []byte, skip func([]byte) bool) bool {
	if bytes.Equal(obj, other) {
		return true
	}
	isEqual := true
	_ = jsonscan.Fields(other, func(name, val []byte) bool {
		own := jsonscan.Get(obj, string(name))
		switch {
		case skip(name) || bytes.Equal(own, val):
		case string(name) == "user":
			isEqual = hasFields(own, val, isUserField)
		case string(name) == "roles", string(name) == "features": // their order means nothing
			isEqual = slices.Equal(sortedElements(own), sortedElements(val))
		default:
			isEqual = equalJSON(own, val)
		}
		return isEqual
	})
	return isEqual
}

// isUserField keeps hasFields from recursing further.
func isUserField(name []byte) bool { return string(name) == "user" }

func sortedElements(list []byte) (elements []string) {
	_ = jsonscan.Elements(list, func(val []byte) bool {
		elements = append(elements, string(val))
		return true
	})
	slices.Sort(elements)
	return elements
}

// equalJSON reports whether two JSON values are equal, in whatever order their objects have their fields.
func equalJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
