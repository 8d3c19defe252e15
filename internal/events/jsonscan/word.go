package jsonscan

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// This file reads eight bytes at a time, as one uint64 (a word). Names and values in Discord's objects are about a
// dozen bytes long. That is too short to pay for the call of a vector search such as bytes.IndexByte, but long enough
// that reading words beats reading single bytes.

const (
	word  = 8
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// zeroBytes returns a mask with the high bit set in the lowest zero byte of x. The bits of higher
// bytes are meaningless.
func zeroBytes(x uint64) uint64 { return (x - ones) &^ x & highs }

// lowest returns the number of the lowest byte that is marked in mask.
func lowest(mask uint64) int { return bits.TrailingZeros64(mask) / word }

// nearWords is how many words are searched before a vector search takes over.
const nearWords = 4

// quoteIndex returns the index of the first quote at or after i, or -1.
func quoteIndex(b []byte, i int) int {
	for range nearWords {
		if i+word > len(b) {
			break
		}
		if m := zeroBytes(binary.LittleEndian.Uint64(b[i:]) ^ '"'*ones); m != 0 {
			return i + lowest(m)
		}
		i += word
	}
	if j := bytes.IndexByte(b[i:], '"'); j >= 0 {
		return i + j
	}
	return -1
}

// eightDigits parses the first eight bytes of b as a decimal number. ok is false unless all are digits. It joins
// neighbouring digits in three steps: into numbers of two digits, then of four, then of eight.
func eightDigits(b []byte) (n uint64, ok bool) {
	x := binary.LittleEndian.Uint64(b) ^ '0'*ones
	ok = (x|(x+(0x80-10)*ones))&highs == 0
	x = (x*10 + x>>8) & 0x00ff00ff00ff00ff
	x = (x*100 + x>>16) & 0x0000ffff0000ffff
	return (x*10000 + x>>32) & 0xffffffff, ok
}
