// Package varint reads messages between nodes: numbers as uvarints, and texts with a length prefix.
package varint

import "encoding/binary"

// Reader reads the fields of a message. After a malformed field all reads return zero, so checking
// Bad once at the end is enough.
type Reader struct {
	Rest []byte
	Bad  bool
}

// Uint reads a number that must fit the given number of bits.
func (r *Reader) Uint(bits int) uint64 {
	v, n := binary.Uvarint(r.Rest)
	tooLarge := bits < 64 && v>>bits != 0
	if r.Bad || n <= 0 || tooLarge {
		r.Bad = true
		r.Rest = nil
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Text reads a text.
func (r *Reader) Text() string {
	n := r.Uint(64)
	if n > uint64(len(r.Rest)) {
		r.Bad = true
		r.Rest = nil
		return ""
	}
	s := string(r.Rest[:n])
	r.Rest = r.Rest[n:]
	return s
}
