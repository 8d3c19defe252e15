package cache

import (
	"encoding/binary"

	"github.com/botnode/botnode/internal/base/varint"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Sliced is what one pass over an event's data finds.
type Sliced struct {
	// ID, Guild and Channel are d's id, guild_id and channel_id, 0 where it has
	// none.
	ID, Guild, Channel uint64
	// Slices locates the JSON members of d that Apply reads. If it is nil, Apply scans d itself.
	Slices []byte
}

// Slice scans an event's data once, on the node that reads the event from Discord, so that no other node has to.
//
// For each JSON member that is listed in fields, in the order of d, the slices have three numbers: the member's index
// in fields (a byte), its distance from the end of the previous member, and its length (both uvarints).
//
// A caller that already has d's members passes them, which saves most of the work.
func Slice(d []byte, members ...jsonscan.Field) Sliced {
	var s Sliced
	out := make([]byte, 0, 64)
	end := 0
	add := func(f uint8, val []byte) {
		at := cap(d) - cap(val) // val is a part of d
		out = append(out, f)
		out = binary.AppendUvarint(out, uint64(at-end))
		out = binary.AppendUvarint(out, uint64(len(val)))
		end = at + len(val)
	}
	look := func(name, val []byte) bool {
		f, ok := fieldOf[string(name)]
		if !ok {
			return true
		}
		switch string(name) {
		case "id":
			s.ID = jsonscan.ID(val)
		case "guild_id":
			s.Guild = jsonscan.ID(val)
		case "channel_id":
			s.Channel = jsonscan.ID(val)
		case "author":
			id := jsonscan.Get(val, "id")
			if id == nil {
				id = val[:0] // of two authors, the last one counts
			}
			was := end
			add(authorIDField, id)
			end = was // the id lies within the author, whose slice follows
		}
		add(f, val)
		return true
	}
	for _, m := range members {
		look(m.In(d))
	}
	if len(members) > 0 || jsonscan.Fields(d, look) == nil {
		s.Slices = out
	}
	return s
}

// fillFromSlices fills the event from the result of Slice. If the slices don't fit d, it returns false and
// leaves the event empty.
func (e *event) fillFromSlices(d, slices []byte) bool {
	if !e.setSlices(d, slices) {
		shard := e.shard
		total := e.total
		e.clear()
		e.shard = shard
		e.total = total
		return false
	}
	e.d = d
	return true
}

// setSlices sets the event's fields from the slices of d, and reports whether all slices were valid.
func (e *event) setSlices(d, slices []byte) bool {
	end := uint64(0)
	for len(slices) > 0 {
		f := slices[0]
		r := varint.Reader{Rest: slices[1:]}
		gap := r.Uint(64)
		size := r.Uint(64)
		if r.Bad || f == 0 || int(f) >= len(fields) {
			return false
		}
		if gap > uint64(len(d)) || size > uint64(len(d)) || end+gap+size > uint64(len(d)) {
			return false
		}
		at := end + gap
		e.set(f, d[at:at+size])
		if f != authorIDField {
			end = at + size
		}
		slices = r.Rest
	}
	return true
}
