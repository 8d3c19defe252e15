package story

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/zeebo/xxh3"
)

const (
	// buckets is the number of parts of a segment's index. A search reads one bucket for each field that it looks for.
	buckets = 256
	// entrySize is the size of a bucket's entry: 16 further bits of a field's hash, and the number of a block.
	entrySize = 4
	// maxBlocks is how many blocks an entry can tell apart.
	maxBlocks = math.MaxUint16
)

// span is a range of events' times in Unix nanoseconds, both ends included.
type span struct{ from, until int64 }

// noSpan contains no time.
func noSpan() span { return span{math.MaxInt64, math.MinInt64} }

func (s span) join(o span) span { return span{min(s.from, o.from), max(s.until, o.until)} }

func (s span) overlaps(o span) bool { return s.from <= o.until && o.from <= s.until }

// index says which blocks of a segment may contain a record with a given value in a field, such as a certain user. It
// is a hash table: the value's hash selects a bucket, and a bucket has an entry for each block with such a value. The
// entries of a bucket are in the order of their blocks.
type index [buckets][]byte

func hashField(i int, value []byte) (bucket int, tag uint16) {
	h := xxh3.HashSeed(value, uint64(i))
	return int(h % buckets), uint16(h >> 32)
}

// add notes the records of the segment's newest block, and returns their times.
func (x *index) add(number int, block []byte) span {
	times := noSpan()
	var last head // a value that the previous record had too isn't hashed again
	for r := range records(block) {
		h := parseHead(r[lengthSize:])
		times = times.join(span{h.at, h.at})
		for i, f := range &h.fields {
			if len(f) > 0 && !bytes.Equal(f, last.fields[i]) {
				last.fields[i] = f
				bucket, tag := hashField(i, f)
				x[bucket] = addEntry(x[bucket], uint32(number)<<16|uint32(tag))
			}
		}
	}
	return times
}

// addEntry appends an entry unless the bucket has it.
func addEntry(bucket []byte, entry uint32) []byte {
	for i := len(bucket) - entrySize; i >= 0; i -= entrySize {
		had := binary.LittleEndian.Uint32(bucket[i:])
		if had == entry {
			return bucket
		}
		if had>>16 != entry>>16 {
			break
		}
	}
	return binary.LittleEndian.AppendUint32(bucket, entry)
}

// candidates returns the blocks that may have a record with want's fields. read returns a bucket of the index. If a
// bucket can't be read, its field is ignored, so the result only has more blocks.
func candidates(blocks []blockRef, want *head, read func(bucket int) ([]byte, error)) []blockRef {
	hits := make([]uint8, len(blocks))
	needed := uint8(0)
	for i, f := range &want.fields {
		if len(f) == 0 {
			continue
		}
		bucket, tag := hashField(i, f)
		entries, err := read(bucket)
		if err != nil {
			continue
		}
		for ; len(entries) >= entrySize; entries = entries[entrySize:] {
			entry := binary.LittleEndian.Uint32(entries)
			if n := int(entry >> 16); uint16(entry) == tag && n < len(hits) && hits[n] == needed {
				hits[n]++
			}
		}
		needed++
		if !slices.Contains(hits, needed) {
			return nil
		}
	}
	var found []blockRef
	for n, b := range blocks {
		if hits[n] == needed {
			found = append(found, b)
		}
	}
	return found
}

// spanOf returns the times of a block's events.
func spanOf(block []byte) span {
	s := noSpan()
	for r := range records(block) {
		at := parseHead(r[lengthSize:]).at
		s = s.join(span{at, at})
	}
	return s
}
