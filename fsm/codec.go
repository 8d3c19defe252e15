package fsm

import (
	"cmp"
	"iter"
)

// codec either writes fields or reads them. A type lists its fields once, in a method named wire, which serves both
// directions. The order of the calls in that method is the stored format.
//
// Writing never changes a field, because snapshots and digests are written while others read the same state. So a wire
// method assigns to a field only through the codec, or if isReading.
type codec struct {
	w *writer // nil when reading
	r *reader // nil when writing
}

func writing(w *writer) codec { return codec{w: w} }
func reading(r *reader) codec { return codec{r: r} }

func (x codec) isReading() bool { return x.r != nil }
func (x codec) hasFailed() bool { return x.isReading() && x.r.err != nil }

// require refuses what was read unless isValid. It has no effect on writing.
func (x codec) require(isValid bool, fault string) {
	if x.isReading() && !isValid {
		x.r.fail(fault)
	}
}

// hasMore reports whether the optional fields at the end of a command follow. They are written if areSet, so that a
// command without them has the bytes that nodes of older rules can read. They are read if any bytes are left.
func (x codec) hasMore(areSet bool) bool {
	if x.isReading() {
		return len(x.r.b) > 0
	}
	return areSet
}

// hasMarked is hasMore for optional fields that begin with the byte mark, because other optional fields may follow.
func (x codec) hasMarked(mark byte, areSet bool) bool {
	if !x.hasMore(areSet) || x.isReading() && x.r.b[0] != mark {
		return false
	}
	x.byte(&mark)
	return true
}

func (x codec) byte[T ~byte](v *T) {
	if x.isReading() {
		*v = T(x.r.byte())
		return
	}
	x.w.byte(byte(*v))
}

func (x codec) bool(v *bool) {
	if x.isReading() {
		*v = x.r.bool()
		return
	}
	x.w.bool(*v)
}

// uint refuses a number that doesn't fit T.
func (x codec) uint[T ~uint32 | ~uint64 | ~int](v *T) {
	if x.isReading() {
		n := x.r.uint()
		*v = T(n)
		x.require(uint64(*v) == n, "integer out of range")
		return
	}
	x.w.uint(uint64(*v))
}

func (x codec) int[T ~int | ~int64](v *T) {
	if x.isReading() {
		*v = T(x.r.int())
		return
	}
	x.w.int(int64(*v))
}

// uintAfter stores v as its distance from previous, which takes fewer bytes.
func (x codec) uintAfter(v *uint64, previous uint64) {
	if x.isReading() {
		*v = previous + x.r.uint()
		return
	}
	x.w.uint(*v - previous)
}

// intAfter is uintAfter for a distance that may be negative.
func (x codec) intAfter(v *int64, previous int64) {
	if x.isReading() {
		*v = previous + x.r.int()
		return
	}
	x.w.int(*v - previous)
}

func (x codec) string(v *string) {
	if x.isReading() {
		*v = x.r.string()
		return
	}
	x.w.string(*v)
}

func (x codec) strings(v *[]string) {
	if x.isReading() {
		*v = x.r.strings()
		return
	}
	x.w.strings(*v)
}

// bytes reads a slice of the reader's buffer, not a copy.
func (x codec) bytes(v *[]byte) {
	if x.isReading() {
		*v = x.r.bytes()
		return
	}
	x.w.bytes(*v)
}

// bytesOrNil is bytes for a field that is nil when it is empty.
func (x codec) bytesOrNil(v *[]byte) {
	x.bytes(v)
	if x.isReading() && len(*v) == 0 {
		*v = nil
	}
}

func (x codec) hash(h *[32]byte) { x.array(h[:], "hash has the wrong length") }

// array is for bytes of a fixed length. Any other length is refused with fault.
func (x codec) array(v []byte, fault string) {
	if x.isReading() {
		read := x.r.bytes()
		x.require(len(read) == len(v), fault)
		copy(v, read)
		return
	}
	x.w.bytes(v)
}

func (x codec) ref(v *NodeRef) {
	x.string(&v.ID)
	x.uint(&v.Inc)
}

func (x codec) shard(v *ShardKey) {
	if x.isReading() {
		*v = x.r.shard()
		return
	}
	x.w.shard(*v)
}

// oneOf stores v as its index in all. An index outside of all is refused with fault.
func (x codec) oneOf[T any](v *T, all []T, indexOf func([]T, T) int, fault string) {
	if !x.isReading() {
		x.w.uint(uint64(indexOf(all, *v)))
		return
	}
	index := x.r.uint()
	if index >= uint64(len(all)) {
		x.r.fail(fault)
		return
	}
	*v = all[index]
}

// count writes the length of a list, or reads it. Each item must take at least minSize bytes: see reader.count.
func (x codec) count(length, minSize int) int {
	if x.isReading() {
		return x.r.count(minSize)
	}
	x.w.uint(uint64(length))
	return length
}

// list stores the length of a slice, and yields each item for its fields. An empty list is read as nil.
func (x codec) list[S ~[]T, T any](items *S, minSize int) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		length := x.count(len(*items), minSize)
		if x.isReading() {
			*items = nil
			if length > 0 {
				*items = make(S, length)
			}
		}
		for i := range length {
			if !yield(&(*items)[i]) {
				return
			}
		}
	}
}

// uints is list for numbers.
func (x codec) uints[T ~uint32 | ~uint64](numbers *[]T) {
	for n := range x.list(numbers, 1) {
		x.uint(n)
	}
}

// counted is list for items that the state keeps in another form. It yields copies of the items when writing. When
// reading it yields zero values, which the caller fills and puts into the state.
func (x codec) counted[T any](items []T, minSize int) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range x.count(len(items), minSize) {
			var item T
			if !x.isReading() {
				item = items[i]
			}
			if x.hasFailed() || !yield(item) {
				return
			}
		}
	}
}

// uncounted is counted without a length: the items go on to the end of the bytes.
func (x codec) uncounted[T any](items []T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := 0; x.hasMore(i < len(items)); i++ {
			var item T
			if !x.isReading() {
				item = items[i]
			}
			if !yield(item) {
				return
			}
		}
	}
}

// entries is list for a map, in the order of its keys. The key and the value that it yields are copies.
func (x codec) entries[K cmp.Ordered, V any](m *map[K]V, minSize int) iter.Seq2[*K, *V] {
	return func(yield func(*K, *V) bool) {
		if x.isReading() && *m == nil {
			*m = make(map[K]V)
		}
		for key := range x.counted(sortedKeys(*m, cmp.Compare), minSize) {
			var value V
			if !x.isReading() {
				value = (*m)[key]
			}
			if !yield(&key, &value) {
				return
			}
			x.put(*m, key, value)
		}
	}
}

// put adds what was read to a map. It has no effect on writing.
func (x codec) put[K comparable, V any](m map[K]V, key K, value V) {
	if x.isReading() {
		m[key] = value
	}
}

// orNew returns v when writing, and a new value to fill when reading.
func (x codec) orNew[T any](v *T) *T {
	if x.isReading() {
		return new(T)
	}
	return v
}

// bots stores the name of each chosen bot, and yields the bot for further fields. A name that s doesn't have is refused
// with fault.
func (x codec) bots(s *State, chosen iter.Seq[*Bot], fault string) iter.Seq[*Bot] {
	return func(yield func(*Bot) bool) {
		for b := range chosen {
			if x.isReading() {
				b = s.bots[x.r.string()]
			} else {
				x.w.string(b.Name)
			}
			x.require(b != nil, fault)
			if x.hasFailed() || !yield(b) {
				return
			}
		}
	}
}

// shards is bots for the shards of b.
func (x codec) shards(b *Bot, chosen iter.Seq[*Shard], fault string) iter.Seq[*Shard] {
	return func(yield func(*Shard) bool) {
		for sh := range chosen {
			if x.isReading() {
				sh = b.shards[x.r.shard()]
			} else {
				x.w.shard(sh.Key)
			}
			x.require(sh != nil, fault)
			if x.hasFailed() || !yield(sh) {
				return
			}
		}
	}
}
