package packed

import (
	"encoding/binary"
	"sync/atomic"
	"unsafe"
)

// A stream is a sequence of records that any process can read. Each record holds one text. The stream numbers its
// shapes from 1, in the order of their first use. A record is one of
//
//	0, the text
//	2 * number, the values
//	2 * number + 1, the length of the shape's name, the name, the values
//
// with numbers as uvarints. The last form is a shape's first use.

// maxGrowth bounds how many times longer a text may be than its values, so that a small stream can't fill the memory.
const maxGrowth = 32

// tooShort reports whether values of a length are too short for a text of a length, by maxGrowth.
func tooShort(values, text int) bool { return text > (values+1)*maxGrowth }

// Encoder makes the records of a stream. Equal sequences of texts give equal records, however this process has packed
// them. The zero Encoder is ready for use.
type Encoder struct {
	byName map[string]uint64
	byOwn  []uint64 // maps this process's number of a shape to the stream's; 0 until that is known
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
	noNumberLeft := !known && len(e.byName) == maxShapes
	if !ok || tooShort(len(e.packer.values), len(e.text)) || noNumberLeft {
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

// remember notes that the shape in which t is packed has the number n in the stream, provided that the shape has this
// name.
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

// Decoder reads the records of a stream. The zero Decoder is ready for use. A copy of a Decoder can decode, on another
// goroutine, the records that Note had seen when the copy was made.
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

// Note must see every record, in order, before the record is decoded. It reports false for an invalid record.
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

// Decode appends a record's packed form (the bytes of a Text) to dst, and its original text to text. It returns both in
// that order, and false for an invalid record.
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
	for _, p := range s.segments {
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
