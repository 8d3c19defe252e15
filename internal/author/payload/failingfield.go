package payload

import (
	"strings"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// maxSearchDepth bounds the depth of the search for the field that disgo can't read.
const maxSearchDepth = 6

// failingField returns the path of a field whose removal, or change to another type, makes obj readable.
func failingField(obj []byte, reads func([]byte) bool) string {
	return search(obj, reads, maxSearchDepth)
}

// search implements failingField, down to a depth. It first looks for a field whose removal makes obj readable.
func search(obj []byte, reads func([]byte) bool, depth int) string {
	if depth == 0 || !isObject(obj) {
		return ""
	}
	within := func(name string, val []byte) string {
		return search(val, func(v []byte) bool { return reads(with(obj, name, v)) }, depth-1)
	}
	if path := first(obj, func(name string, val []byte) string {
		if !reads(without(obj, name)) {
			return ""
		}
		return strings.TrimSuffix(name+"."+within(name, val), ".")
	}); path != "" {
		return path
	}
	// A required field can't be removed, but the failing field may be inside it.
	if path := first(obj, func(name string, val []byte) string {
		if inner := within(name, val); inner != "" {
			return name + "." + inner
		}
		return ""
	}); path != "" {
		return path
	}
	// A field that names a type can't be removed either, so try other values for it.
	return first(obj, func(name string, _ []byte) string {
		readsAs := func(value string) bool { return reads(with(obj, name, []byte(value))) }
		if !strings.HasSuffix(name, "type") {
			return ""
		}
		if readsAs("1") || readsAs("2") {
			return name
		}
		return ""
	})
}

// first calls ask for each member of obj, and returns the first non-empty answer.
func first(obj []byte, ask func(name string, val []byte) string) (answer string) {
	_ = jsonscan.Fields(obj, func(key, val []byte) bool {
		answer = ask(string(key), val)
		return answer == ""
	})
	return answer
}
