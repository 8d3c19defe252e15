package cache

import "bytes"

// Bounds of repeats. A member with its user takes about 500 bytes in an event.
const (
	repeatSlots    = 1 << 12
	maxRepeatBytes = 2 << 10 // a longer object isn't remembered
)

// repeats saves work on events that repeat a cached member or user. Every message carries its author, usually in the
// same bytes as last time. repeats remembers the last bytes that were found to hold nothing new for the cached object.
// Comparing an event with those bytes is many times cheaper than parsing two objects.
//
// repeats only caches answers of jsonscan.Covers, so it changes no effect. It is not part of the state, is never saved,
// and may differ between nodes.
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

// covered reports whether the object with the key k is cached, and obj is known to hold nothing new for it.
func (r *repeats) covered(kind Kind, k key, obj []byte) bool {
	s := r.find(kind, k)
	return s != nil && bytes.Equal(s.obj, obj)
}

// remember records that obj holds nothing new for the cached object. It does so only for members and users, because for
// these kinds every event skips the same fields.
func (r *repeats) remember(kind Kind, k key, obj []byte) {
	isPerson := kind == Members || kind == Users
	if !isPerson || len(obj) > maxRepeatBytes {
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
