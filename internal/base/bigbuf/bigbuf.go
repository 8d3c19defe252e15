// Package bigbuf grows buffers of many megabytes without stalling the process.
//
// The Go runtime can't preempt a goroutine while it clears or copies memory. If a garbage collection begins meanwhile,
// all other goroutines are stopped until that goroutine is done. For 25 MB of fresh memory this takes a tenth of a
// second. So this package avoids clearing, and copies in small steps.
package bigbuf

import (
	"runtime"
	"slices"
	"strings"
	"unsafe"
)

// step is how much is cleared or copied at once.
const step = 256 << 10

// Grow is slices.Grow, but doesn't zero a large buffer's spare capacity: write to it before reading it.
func Grow(b []byte, n int) []byte {
	size := len(b) + n
	if size <= cap(b) || size <= 4*step {
		return slices.Grow(b, n)
	}
	size = max(size, cap(b)+cap(b)/4)
	var room strings.Builder // the standard library's only source of unzeroed memory
	room.Grow(size)
	room.WriteByte(0) // an empty string needn't point to the buffer
	return Append(unsafe.Slice(unsafe.StringData(room.String()), size)[:0], b)
}

// Append is append, and lets other goroutines run while it copies.
func Append(b, more []byte) []byte {
	if len(more) > step {
		b = Grow(b, len(more))
	}
	for ; len(more) > step; more = more[step:] {
		b = append(b, more[:step]...)
		runtime.Gosched()
	}
	return append(b, more...)
}
