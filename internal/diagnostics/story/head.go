package story

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/botnode/botnode/internal/base/varint"
)

// idFields counts a head's fields that are numbers: guild, channel, user, message and position.
const idFields = 5

// head is the beginning of an encoded record. It has all the fields that the index covers and that a search compares.
// Reading a head allocates nothing.
type head struct {
	at     int64                // Unix nanoseconds
	fields [idFields + 2][]byte // the ids, the bot and the name; empty where the event has none
}

func parseHead(record []byte) (h head) {
	d := decoder{Reader: varint.Reader{Rest: record}}
	h.at = int64(d.fixed())
	for i := range idFields {
		if b := d.bytes(8); b != nil && binary.BigEndian.Uint64(b) != 0 {
			h.fields[i] = b
		}
	}
	for i := idFields; i < len(h.fields); i++ {
		h.fields[i] = d.bytes(d.uint())
	}
	return h
}

// headOf returns the head that an event's records have.
func headOf(ev *Event) *head {
	var e encoder
	e.head(ev)
	return new(parseHead(e.b))
}

func (h *head) name() []byte { return h.fields[idFields+1] }

// has reports whether h has each field that is set in want.
func (h *head) has(want *head) bool {
	for i, f := range &want.fields {
		if len(f) > 0 && !bytes.Equal(f, h.fields[i]) {
			return false
		}
	}
	return true
}

// lengthSize is the size of the length that precedes each record in the queue and in a block.
const lengthSize = 4

// records yields the records of a block, each with its length before it.
func records(block []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(block) >= lengthSize {
			n := lengthSize + uint64(binary.LittleEndian.Uint32(block))
			if n > uint64(len(block)) || !yield(block[:n]) {
				return
			}
			block = block[n:]
		}
	}
}
