// Package packed stores JSON objects in a third of their bytes. Objects of one kind have the same keys in the same
// order. What remains of a text without its values is its shape, which many texts share. So a text is stored as the
// number of its shape plus its values, with ids, hashes and times in binary. Unpacking restores the text byte for byte.
//
// Shape numbers are local to the process. Never write a Text to disk or send it elsewhere: use an Encoder.
package packed

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"sync"
	"unsafe"
)

// Text is a JSON text, packed or as it was. The zero Text is the empty one.
type Text string

// The kinds of values that are taken out of a text.
const (
	id        = 1 + iota // a decimal of 64 bits, between quotes or alone
	hash                 // 32 hexadecimal digits
	timestamp            // a time as Discord writes it
	other                // anything else between quotes
)

// mark is the first byte of a packed text. No JSON text starts with it.
const mark = 0

// minSavingPercent is the minimum saving, in percent, for a text to be packed.
const minSavingPercent = 25

// packer splits a text into the shape's literal, the offsets where values were cut out, and the values.
type packer struct{ literal, offsets, values []byte }

// packers pools packers for their buffers.
var packers = sync.Pool{New: func() any { return new(packer) }}

// cut records a value at the current end of the literal.
func (p *packer) cut(kind byte) {
	p.offsets = append(binary.LittleEndian.AppendUint16(p.offsets, uint16(min(len(p.literal), maxShape))), kind)
}

// Pack appends text to dst as the bytes of a Text, packed if that saves enough.
func Pack(dst, text []byte) []byte {
	p, _ := packers.Get().(*packer)
	defer packers.Put(p)
	name, ok := p.split(text)
	if !ok {
		return plain(dst, text)
	}
	return assemble(dst, numberOf(name), p.values, text)
}

// assemble appends the Text of a text that has been split. n is its shape's number, 0 for none.
func assemble(dst []byte, n uint64, values, text []byte) []byte {
	if n == 0 {
		return plain(dst, text)
	}
	out := append(dst, mark)
	out = binary.AppendUvarint(out, n)
	out = binary.AppendUvarint(out, uint64(len(text)))
	out = append(out, values...)
	if (len(out)-len(dst))*100 > len(text)*(100-minSavingPercent) {
		return plain(dst, text)
	}
	return out
}

// split takes the values out of a text into p.values, and returns the name of the text's shape. The name and the values
// are valid until the next call.
func (p *packer) split(text []byte) (name []byte, ok bool) {
	p.literal = p.literal[:0]
	p.offsets = p.offsets[:0]
	p.values = p.values[:0]
	from := 0 // start of the part not yet copied to the literal
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case c == '"':
			end := closing(text, i+1)
			if end < 0 {
				return nil, false // not JSON
			}
			if end+1 < len(text) && text[end+1] == ':' { // a key
				i = end + 2
				continue
			}
			p.literal = append(p.literal, text[from:i+1]...)
			p.take(text[i+1 : end])
			from = end
			i = end + 1
		case c >= '0' && c <= '9':
			end := i + 1
			for end < len(text) && text[end] >= '0' && text[end] <= '9' {
				end++
			}
			if n, ok := decimal(text[i:end]); ok {
				p.literal = append(p.literal, text[from:i]...)
				p.cut(id)
				p.values = binary.AppendUvarint(p.values, n)
				from = end
			}
			i = end
		default:
			i++
		}
	}
	p.literal = append(p.literal, text[from:]...)
	if len(p.literal) >= maxShape || len(p.offsets) >= maxShape {
		return nil, false
	}
	p.literal = binary.LittleEndian.AppendUint16(append(p.literal, p.offsets...), uint16(len(p.offsets)))
	return p.literal, true
}

// closing returns the offset of the quote that ends a string, -1 for none.
func closing(text []byte, from int) int {
	switch n := bytes.IndexByte(text[from:], '"'); {
	case n < 0:
		return -1
	case n == 0 || text[from+n-1] != '\\':
		return from + n
	}
	for i := from; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return -1
}

// take packs the content of a string.
func (p *packer) take(s []byte) {
	if n, ok := decimal(s); ok {
		p.cut(id)
		p.values = binary.AppendUvarint(p.values, n)
		return
	}
	if len(s) == 2*hashBytes+2 && s[0] == 'a' && s[1] == '_' { // the hash of an animated image
		p.literal = append(p.literal, s[:2]...)
		s = s[2:]
	}
	if h, ok := digits(s); ok {
		p.cut(hash)
		p.values = append(p.values, h[:]...)
		return
	}
	if n, ok := timeOf(s); ok {
		p.cut(timestamp)
		p.values = binary.LittleEndian.AppendUint64(p.values, n)
		return
	}
	p.cut(other)
	p.values = append(binary.AppendUvarint(p.values, uint64(len(s))), s...)
}

// plain appends a text unpacked. A text that starts with the byte mark would be mistaken for a packed one, so it is
// wrapped as the only value of shape 0.
func plain(dst, text []byte) []byte {
	if len(text) == 0 || text[0] != mark {
		return append(dst, text...)
	}
	out := binary.AppendUvarint(append(dst, mark, 0), uint64(len(text)))
	return append(binary.AppendUvarint(out, uint64(len(text))), text...)
}

// packed reports whether the text is in its shorter form.
func (t Text) packed() bool { return len(t) > 0 && t[0] == mark }

// head reads the header of a packed text.
func (t Text) head() (shape uint64, size int, values string) {
	n, rest := uvarint(string(t[1:]))
	long, rest := uvarint(rest)
	return n, int(long), rest
}

// Len returns the length of the original text.
func (t Text) Len() int {
	if !t.packed() {
		return len(t)
	}
	_, size, _ := t.head()
	return size
}

// String returns a copy of the original text.
func (t Text) String() string {
	out := t.Append(make([]byte, 0, t.Len()))
	return unsafe.String(unsafe.SliceData(out), len(out)) // out has no other reference
}

// Append appends the original text.
func (t Text) Append(out []byte) []byte {
	if !t.packed() {
		return append(out, t...)
	}
	n, _, values := t.head()
	return shapeOf(n).fill(out, values)
}

// fill appends the text that has this shape and these values. The values must fit the shape.
func (s *shape) fill(out []byte, values string) []byte {
	for _, p := range s.segments {
		out = append(out, p.text...)
		var n uint64
		switch p.value {
		case id:
			n, values = uvarint(values)
			out = strconv.AppendUint(out, n, 10)
		case hash:
			out = appendDigits(out, values[:hashBytes])
			values = values[hashBytes:]
		case timestamp:
			out = appendTime(out, values)
			values = values[8:]
		case other:
			n, values = uvarint(values)
			out = append(out, values[:n]...)
			values = values[n:]
		}
	}
	return out
}

// uvarint reads a number from the start of s. It is binary.Uvarint for a string.
func uvarint(s string) (n uint64, rest string) {
	for i := range len(s) {
		c := s[i]
		n |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			return n, s[i+1:]
		}
	}
	return n, ""
}
