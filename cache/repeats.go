package cache

import "bytes"

// Bounds of repeats. A member with its user takes about 500 bytes in an event.
const (
	repeatSlots    = 1 << 12
	maxRepeatBytes = 2 << 10 // a longer object isn't remembered
)

// repeats remembers, for members and users, the event bytes that the cached object was last found
// to cover. Every message carries its author, usually in the same bytes as last time. Comparing
// those is many times cheaper than parsing two objects to find that nothing is new.
//
// It only caches answers of jsonscan.Covers, so it changes no effect. It is not part of the state,
// is never saved, and may differ between nodes.
type repeats struct {
	slots []repeat // by a hash of the key; a later object takes an earlier one's slot
}

type repeat struct {
	k    key
	kind Kind
	obj  []byte // empty in a slot that is free
}

// slot returns where the object of k belongs.
func (r *repeats) slot(kind Kind, k key) *repeat {
	return &r.slots[(k.a*0x9e3779b97f4a7c15^k.b+uint64(kind))*0xbf58476d1ce4e5b9>>52]
}

// find returns what is remembered of an object, or nil.
func (r *repeats) find(kind Kind, k key) *repeat {
	if r.slots != nil {
		if s := r.slot(kind, k); s.k == k && s.kind == kind && len(s.obj) > 0 {
			return s
		}
	}
	return nil
}

// covered reports whether an object is cached, and known to cover obj.
func (r *repeats) covered(kind Kind, k key, obj []byte) bool {
	s := r.find(kind, k)
	return s != nil && bytes.Equal(s.obj, obj)
}

// remember records that a cached object covers obj. It does so only for members and users, where
// every event skips the same fields.
func (r *repeats) remember(kind Kind, k key, obj []byte) {
	if kind != Members && kind != Users || len(obj) > maxRepeatBytes {
		return
	}
	if r.slots == nil {
		r.slots = make([]repeat, repeatSlots)
	}
	s := r.slot(kind, k)
	s.kind = kind
	s.k = k
	s.obj = append(s.obj[:0], obj...)
}

// forget must be called when an object is changed or dropped.
func (r *repeats) forget(kind Kind, k key) {
	if s := r.find(kind, k); s != nil {
		s.obj = s.obj[:0]
	}
}
