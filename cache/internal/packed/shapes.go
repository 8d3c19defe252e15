package packed

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
)

const (
	maxShapes = 1 << 15
	// maxShape bounds the length of a shape, because longer shapes are rarely seen again.
	maxShape = 4 << 10
)

// shape is a JSON text without its values.
type shape struct {
	// name is the shape's encoded form, which snapshots contain. It consists of the literal (the text without its
	// values), then three bytes for each value (two for its offset and one for its kind), then the length of that list
	// in two bytes.
	name     string
	segments []segment
}

// segment is a literal piece of a shape, and the kind of the value that follows it (0 in the last segment).
type segment struct {
	text  string
	value byte
}

// whole is shape 0: the entire text is one value.
var whole = shape{segments: []segment{{value: other}}}

// shapes holds the shapes that this process has seen at least twice. list only grows, and is read without the lock.
var shapes struct {
	sync.Mutex // guards all fields, except for reads of list
	of         map[string]uint64
	list       atomic.Pointer[[]shape]
	once       [1 << 13]uint64 // hashes of shape names seen once; a collision overwrites
}

var seed = maphash.MakeSeed()

// shapeOf is the inverse of numberOf.
func shapeOf(n uint64) *shape {
	if n == 0 {
		return &whole
	}
	return &(*shapes.list.Load())[n-1]
}

// numberOf returns the number of the shape with a name, which must be valid. It returns 0 if the shape gets no number,
// because it is seen for the first time or the list is full.
func numberOf(name []byte) uint64 {
	s := &shapes
	s.Lock()
	defer s.Unlock()
	if n, ok := s.of[string(name)]; ok {
		return n
	}
	if len(s.of) == maxShapes || !seenAgain(name) {
		return 0
	}
	var list []shape
	if s.of == nil {
		s.of = make(map[string]uint64)
	} else {
		list = *s.list.Load()
	}
	added, _ := parseShape(string(name))
	list = append(list, added)
	s.list.Store(&list)
	s.of[added.name] = uint64(len(list))
	return uint64(len(list))
}

// seenAgain records the name of a new shape, and reports whether the name was recorded before. That matters because a
// shape that only one text uses costs more than it saves. The caller holds the lock of shapes.
func seenAgain(name []byte) bool {
	sum := maphash.Bytes(seed, name)
	slot := &shapes.once[sum%uint64(len(shapes.once))]
	again := *slot == sum
	*slot = sum
	return again
}

// parseShape splits a name's literal at its offsets. It reports false for an invalid name.
func parseShape(name string) (s shape, ok bool) {
	end := len(name) - 2
	if end < 0 {
		return s, false
	}
	size := uint16At(name[end:])
	if size%3 != 0 || size > end || size >= maxShape || end-size >= maxShape {
		return s, false
	}
	literal := name[:end-size]
	from := 0
	s = shape{name: name, segments: make([]segment, 0, size/3+1)}
	for offsets := name[end-size : end]; offsets != ""; offsets = offsets[3:] {
		to := uint16At(offsets)
		kind := offsets[2]
		if to < from || to > len(literal) || kind < id || kind > other {
			return s, false
		}
		s.segments = append(s.segments, segment{literal[from:to], kind})
		from = to
	}
	s.segments = append(s.segments, segment{text: literal[from:]})
	return s, true
}

func uint16At(s string) int { return int(s[0]) | int(s[1])<<8 }
