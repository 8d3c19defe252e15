package packed

import (
	"encoding/binary"
	"sync/atomic"
	"unsafe"
)

// A stream is a sequence of records, each of one text, that any process can read. It numbers its shapes from 1, in the
// order of their first use. A record is one of
//
//	0, the text
//	2 * number, the values
//	2 * number + 1, the length of the shape's name, the name, the values
//
// with numbers as uvarints. The last form is a shape's first use.

// maxGrowth bounds how many times longer a text is than its values, so that a small stream can't fill the memory.
const maxGrowth = 32

func tooShort(values, text int) bool { return text > (values+1)*maxGrowth }

// Encoder makes the records of a stream. Equal sequences of texts give equal records, however this process has packed
// them. The zero Encoder is ready for use.
type Encoder struct {
	byName map[string]uint64
	byOwn  []uint64 // the stream's number of a shape by this process's; 0 until it is known
	packer packer
	text   []byte
}

// Append appends the next record.
func (e *Encoder) Append(dst []byte, t Text) []byte {
	if t.packed() {
		own, size, values := t.head()
		if own < uint64(len(e.byOwn)) && e.byOwn[own] != 0 && !tooShort(len(values), size) {
			return append(binary.AppendUvarint(dst, 2*e.byOwn[own]), values...)
		}
	}
	e.text = t.Append(e.text[:0])
	name, ok := e.packer.split(e.text)
	n, known := e.byName[string(name)]
	if !ok || tooShort(len(e.packer.values), len(e.text)) || !known && len(e.byName) == maxShapes {
		return append(append(dst, 0), e.text...)
	}
	if known {
		dst = binary.AppendUvarint(dst, 2*n)
	} else {
		n = e.add(string(name))
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, 2*n+1), uint64(len(name)))
		dst = append(dst, name...)
	}
	e.remember(t, name, n)
	return append(dst, e.packer.values...)
}

// add numbers a new shape.
func (e *Encoder) add(name string) uint64 {
	if e.byName == nil {
		e.byName = make(map[string]uint64)
	}
	n := uint64(len(e.byName)) + 1
	e.byName[name] = n
	return n
}

// remember notes the stream's number for the shape in which t is packed, if that is the named one.
func (e *Encoder) remember(t Text, name []byte, n uint64) {
	if !t.packed() {
		return
	}
	if own, _, _ := t.head(); shapeOf(own).name == string(name) {
		for uint64(len(e.byOwn)) <= own {
			e.byOwn = append(e.byOwn, 0)
		}
		e.byOwn[own] = n
	}
}

// Decoder reads the records of a stream. The zero Decoder is ready for use. A copy can decode the records that were
// noted before it was made, on another goroutine.
type Decoder struct{ shapes []*streamShape }

// streamShape is a shape of a stream.
type streamShape struct {
	shape
	own atomic.Uint64 // its number in this process; 0 while it has none
}

// cutRecord splits a record. name is nil unless the record is its shape's first use.
func cutRecord(record []byte) (n uint64, name, rest []byte, ok bool) {
	n, read := binary.Uvarint(record)
	if read <= 0 {
		return 0, nil, nil, false
	}
	rest = record[read:]
	if n%2 == 0 {
		return n / 2, nil, rest, true
	}
	size, read := binary.Uvarint(rest)
	if read <= 0 || size > uint64(len(rest)-read) {
		return 0, nil, nil, false
	}
	rest = rest[read:]
	return n / 2, rest[:size], rest[size:], true
}

// Note must see every record, in order, before it is decoded. It reports false for an invalid one.
func (d *Decoder) Note(record []byte) bool {
	n, name, _, ok := cutRecord(record)
	if !ok || name == nil {
		return ok && n <= uint64(len(d.shapes))
	}
	s, ok := parseShape(string(name))
	if !ok || n != uint64(len(d.shapes))+1 || n > maxShapes {
		return false
	}
	d.shapes = append(d.shapes, &streamShape{shape: s})
	return true
}

// Decode appends the original text of a record to text, and the bytes of its Text to dst. It reports false for an
// invalid record.
func (d *Decoder) Decode(dst, text, record []byte) (_, _ []byte, ok bool) {
	n, _, rest, _ := cutRecord(record)
	if n == 0 {
		return plain(dst, rest), append(text, rest...), true
	}
	s := d.shapes[n-1]
	values := unsafe.String(unsafe.SliceData(rest), len(rest))
	from := len(text)
	if !s.fits(values) {
		return dst, text, false
	}
	text = s.fill(text, values)
	if tooShort(len(values), len(text)-from) {
		return dst, text, false
	}
	own := s.own.Load()
	if own == 0 {
		own = numberOf([]byte(s.name))
		s.own.CompareAndSwap(0, own)
	}
	return assemble(dst, own, rest, text[from:]), text, true
}

// fits reports whether values has exactly the values of this shape.
func (s *shape) fits(values string) bool {
	for _, p := range s.parts {
		var size uint64
		switch p.value {
		case id:
			_, values = uvarint(values)
		case hash:
			size = hashBytes
		case timestamp:
			size = 8
		case other:
			size, values = uvarint(values)
		}
		if size > uint64(len(values)) {
			return false
		}
		values = values[size:]
	}
	return values == ""
}
