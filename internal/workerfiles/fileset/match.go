package fileset

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

// window is the length of the shortest match, in bytes. The old bytes are indexed at every window-th position.
const window = 32

// match is a range of the old bytes that the new bytes have too.
type match struct {
	skipped int // how many new bytes lie between the previous match and this one
	from    int // where the range begins in the old bytes
	length  int
}

// matcher has the memory for finding matches. A large file is searched in many ranges, and new memory for each would be
// several times the file's size.
type matcher struct {
	old, now []byte
	index    []int32
}

// matches finds the ranges of old that now has too, so that a patch can copy them. It yields them in the order of now,
// and its time is linear in the two lengths.
//
// For each position in now it tries three positions in old: the one at the distance of the previous match, the one at
// the distance likely, and the one that a hash index gives. The index comes last, since among many similar records it
// finds only short matches.
func (x *matcher) matches(likely int) iter.Seq[match] {
	return func(yield func(match) bool) {
		old := x.old
		now := x.now
		index := x.emptyIndex()
		for i := len(old)/window*window - window; i >= 0; i -= window {
			index[slot(old[i:], len(index))] = int32(i)
		}
		// has reports whether old has, at from, the window of bytes that now has at at.
		has := func(from, at int) bool {
			return from >= 0 && from <= len(old) && bytes.HasPrefix(old[from:], now[at:at+window])
		}
		at := 0    // the position in now
		done := 0  // where in now the previous match has ended
		shift := 0 // the previous match's position in old, minus its position in now
		for at+window <= len(now) {
			from := at + shift
			if !has(from, at) {
				from = at + likely
			}
			if !has(from, at) {
				from = int(index[slot(now[at:], len(index))])
			}
			if !has(from, at) {
				// The step grows while nothing matches. It stays odd, so that it still meets an indexed position.
				at += 1 + 2*min((at-done)>>10, 8)
				continue
			}
			// The match may begin before the position at which it was found.
			for at > done && from > 0 && old[from-1] == now[at-1] {
				at--
				from--
			}
			m := match{at - done, from, commonPrefix(old[from:], now[at:])}
			if !yield(m) {
				return
			}
			shift = from - at
			at += m.length
			done = at
		}
	}
}

func (x *matcher) emptyIndex() []int32 {
	slots := 1 << bits.Len(uint(2*len(x.old)/window))
	x.index = slices.Grow(x.index[:0], slots)[:slots]
	clear(x.index)
	return x.index
}

// slot hashes the first window bytes of b to a position in the index. slots is a power of two.
func slot(b []byte, slots int) int {
	var h uint64
	for i := 0; i < window; i += 8 {
		h = bits.RotateLeft64((h^binary.LittleEndian.Uint64(b[i:]))*0x9e3779b97f4a7c15, 24)
	}
	return int(h & uint64(slots-1))
}

// commonPrefix returns how many bytes at the beginning of a and b are equal.
func commonPrefix(a, b []byte) (n int) {
	const stride = 256
	most := min(len(a), len(b))
	for n+stride <= most && bytes.Equal(a[n:n+stride], b[n:n+stride]) {
		n += stride
	}
	for n < most && a[n] == b[n] {
		n++
	}
	return n
}
