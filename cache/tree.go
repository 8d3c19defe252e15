package cache

import (
	"encoding/binary"
	"unsafe"

	"github.com/botnode/botnode/cache/internal/packed"
	"github.com/botnode/botnode/cache/internal/pages"
)

// key is the key of every tree. Keys are ordered by a, which is the group (a guild, a channel or a user), and then by
// b, which is the id within the group.
type key struct{ a, b uint64 }

func (k key) paged() pages.Key { return pages.Key{A: k.a, B: k.b} }

// compare orders keys for sorting.
func (k key) compare(o key) int { return k.paged().Compare(o.paged()) }

// less reports whether k comes before o.
func (k key) less(o key) bool { return k.compare(o) < 0 }

// stored is what trees hold.
type stored interface {
	rec | uint64 | guildShard | struct{}
}

// tree is an ordered map that keeps its values as bytes, and can be copied in constant time.
type tree[V stored] struct {
	pages pages.Tree
	buf   []byte // for the value that is being written
}

// maxKeptBuffer is the size above which a buffer isn't kept for the next object.
const maxKeptBuffer = 64 << 10

// encode returns the bytes of a value. They are valid until the next call.
func (t *tree[V]) encode(val V) string {
	b := t.buf[:0]
	switch v := any(&val).(type) {
	case *rec:
		b = append(binary.AppendUvarint(b, v.seq), v.text...)
	case *uint64:
		b = binary.LittleEndian.AppendUint64(b, *v)
	case *guildShard:
		b = append(b, v.encode()...)
	}
	if cap(b) <= maxKeptBuffer {
		t.buf = b
	}
	return borrow(b)
}

// decode is the inverse of encode, for a value that was found.
func decode[V stored](b string, found bool) (val V, _ bool) {
	if !found {
		return val, false
	}
	switch v := any(&val).(type) {
	case *rec:
		seq, n := binary.Uvarint(raw(b))
		*v = rec{text: packed.Text(b[n:]), seq: seq}
	case *uint64:
		*v = binary.LittleEndian.Uint64(raw(b))
	case *guildShard:
		*v = decodeGuildShard(raw(b))
	}
	return val, true
}

// borrow returns bytes as a string without copying. It is valid until they are overwritten.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// raw returns a string's bytes without copying. The result must not be written to. Its capacity is
// its length, so an append copies.
func raw(s string) []byte {
	if s == "" {
		return []byte{}
	}
	return unsafe.Slice(unsafe.StringData(s), len(s))
}

func (t *tree[V]) len() int { return t.pages.Len() }

func (t *tree[V]) get(k key) (val V, ok bool) { return decode[V](t.pages.Get(k.paged())) }

func (t *tree[V]) has(k key) bool {
	_, ok := t.pages.Get(k.paged())
	return ok
}

// hasGroup reports whether a group has any entry.
func (t *tree[V]) hasGroup(a uint64) bool {
	k, _, ok := t.first(key{a, 0})
	return ok && k.a == a
}

// set stores the value of k and returns the one it replaces.
func (t *tree[V]) set(k key, val V) (old V, had bool) {
	return decode[V](t.pages.Set(k.paged(), t.encode(val)))
}

// add is set for a key above all others.
func (t *tree[V]) add(k key, val V) { t.pages.Append(k.paged(), t.encode(val)) }

// remove deletes k and returns its value.
func (t *tree[V]) remove(k key) (old V, had bool) { return decode[V](t.pages.Delete(k.paged())) }

// ascend calls yield for the entries from a key on, in order, until it returns
// false. The tree must not be written meanwhile.
func (t *tree[V]) ascend(from key, yield func(key, V) bool) {
	t.pages.Ascend(from.paged(), func(k pages.Key, b string) bool {
		val, _ := decode[V](b, true)
		return yield(key{k.A, k.B}, val)
	})
}

// group calls yield for the entries of one group, in order of their ids.
func (t *tree[V]) group(a uint64, yield func(id uint64, val V) bool) {
	t.ascend(key{a, 0}, func(k key, val V) bool {
		return k.a == a && yield(k.b, val)
	})
}

// ids returns the ids of a group, for loops that write to the tree.
func (t *tree[V]) ids(a uint64) []uint64 {
	var ids []uint64
	t.group(a, func(id uint64, _ V) bool {
		ids = append(ids, id)
		return true
	})
	return ids
}

// first returns the first entry from k on.
func (t *tree[V]) first(from key) (k key, val V, ok bool) {
	t.ascend(from, func(fk key, fv V) bool {
		k = fk
		val = fv
		ok = true
		return false
	})
	return k, val, ok
}

// capture returns a copy that no later write to t changes. Several goroutines may capture t at once.
func (t *tree[V]) capture() tree[V] { return tree[V]{pages: t.pages.Capture()} }

// view returns a copy that is valid until the next write to t.
func (t *tree[V]) view() tree[V] { return tree[V]{pages: t.pages.View()} }
