package fileset

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
)

// window is the shortest match, and the distance between the positions of the old bytes that are indexed.
const window = 32

// match is a range of the old bytes that the new ones have too, after so many that are skipped.
type match struct{ skipped, from, length int }

// matches yields what now has of old, in the order of now. Its time is linear in their lengths. likely is a
// distance to try before the index, which finds only short matches among similar records.
func matches(old, now []byte, likely int) iter.Seq[match] {
	return func(yield func(match) bool) {
		index := make([]int32, 1<<bits.Len(uint(2*len(old)/window)))
		for i := len(old)/window*window - window; i >= 0; i -= window {
			index[slot(old[i:], len(index))] = int32(i)
		}
		has := func(from, at int) bool {
			return from >= 0 && from <= len(old) && bytes.HasPrefix(old[from:], now[at:at+window])
		}
		for at, done, shift := 0, 0, 0; at+window <= len(now); {
			from := at + shift
			if !has(from, at) {
				from = at + likely
			}
			if !has(from, at) {
				from = int(index[slot(now[at:], len(index))])
			}
			if !has(from, at) {
				at += 1 + 2*min((at-done)>>10, 8) // an odd step still meets an indexed position
				continue
			}
			for at > done && from > 0 && old[from-1] == now[at-1] {
				at = at - 1
				from = from - 1
			}
			m := match{at - done, from, commonPrefix(old[from:], now[at:])}
			if !yield(m) {
				return
			}
			shift, at, done = from-at, at+m.length, at+m.length
		}
	}
}

// slot hashes a window. slots is a power of two.
func slot(b []byte, slots int) int {
	var h uint64
	for i := 0; i < window; i += 8 {
		h = bits.RotateLeft64((h^binary.LittleEndian.Uint64(b[i:]))*0x9e3779b97f4a7c15, 24)
	}
	return int(h & uint64(slots-1))
}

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
