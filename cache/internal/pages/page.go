package pages

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"unsafe"
)

const (
	// pageSize is the same for all pages, so that the memory of one fits any other.
	pageSize = 4096
	// capacity is the space for entries. The remaining bytes let a key of any width be read as eight bytes.
	capacity = pageSize - 8
	// maxInline is the longest value that is kept in its page.
	maxInline = pageSize / 8
	endSize   = 2
)

var order = binary.LittleEndian

// page holds entries in the order of their keys. Each entry has a row and a value. Rows grow from the front of the
// page, and values from the back. A row has the low bytes of the key's A and B, and the distance from the page's end to
// the start of the entry's value.
type page struct {
	data *[pageSize]byte
	layout
	rows uint16
	long []string // by row: the values above maxInline; nil if the page was built without any
}

// layout says how keys are written in a page: the high bytes that all of them share are left out.
type layout struct {
	like           Key // a key with the shared high bytes
	widthA, widthB uint8
}

// with returns the narrowest layout that also fits k.
func (l layout) with(k Key) layout {
	l.widthA = max(l.widthA, uint8(bits.Len64(k.A^l.like.A)+7)/8)
	l.widthB = max(l.widthB, uint8(bits.Len64(k.B^l.like.B)+7)/8)
	return l
}

func (l layout) rowSize() int { return int(l.widthA+l.widthB) + endSize }

// splice returns the number high, with as many of its low bytes as width says taken from the number low.
func splice(high, low uint64, width uint8) uint64 { return high ^ (high^low)&(1<<(8*width)-1) }

// inline returns the part of a value that is stored in the page: all of it, or nothing if it is longer than maxInline.
func inline(val string) string {
	if len(val) > maxInline {
		return ""
	}
	return val
}

func (p *page) len() int { return int(p.rows) }

// used returns how much of its room a page uses.
func (p *page) used() int { return p.len()*p.rowSize() + p.before(p.len()) }

func (p *page) key(i int) Key {
	row := p.data[i*p.rowSize():]
	return Key{splice(p.like.A, order.Uint64(row), p.widthA), splice(p.like.B, order.Uint64(row[p.widthA:]), p.widthB)}
}

// before returns the size of the values before the i-th.
func (p *page) before(i int) int {
	if i == 0 {
		return 0
	}
	return int(order.Uint16(p.data[i*p.rowSize()-endSize:]))
}

func (p *page) value(i int) string {
	if p.long != nil && p.long[i] != "" {
		return p.long[i]
	}
	return text(p.data[pageSize-p.before(i+1) : pageSize-p.before(i)])
}

// text returns b as a string, without a copy.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// search returns the row of k, or where it would be.
func (p *page) search(k Key) (i int, found bool) {
	lo, hi := 0, p.len()
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		switch at := p.key(mid); {
		case at == k:
			return mid, true
		case at.less(k):
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return lo, false
}

// takes reports whether a new entry fits the page in its current layout.
func (p *page) takes(k Key, val string) bool {
	return p.with(k) == p.layout && p.used()+p.rowSize()+len(inline(val)) <= capacity
}

// push appends an entry. The entry must fit: see takes.
func (p *page) push(k Key, val string) {
	i := p.len()
	short := inline(val)
	end := p.before(i) + len(short)
	p.writeRow(p.data[i*p.rowSize():], k, end)
	copy(p.data[pageSize-end:], short)
	p.rows++
	if p.long != nil {
		p.long = append(p.long, "")
	}
	p.setLong(i, val)
}

// writeRow writes a row, and overwrites up to six bytes after it.
func (l layout) writeRow(to []byte, k Key, end int) {
	order.PutUint64(to, k.A)
	order.PutUint64(to[l.widthA:], k.B)
	order.PutUint16(to[l.widthA+l.widthB:], uint16(end))
}

// insert adds an entry at row i. The entry must fit: see takes.
func (p *page) insert(i int, k Key, val string) {
	size := p.rowSize()
	var row [16 + endSize]byte
	p.writeRow(row[:], k, p.before(i))
	copy(p.data[(i+1)*size:], p.data[i*size:p.len()*size])
	copy(p.data[i*size:], row[:size])
	p.rows++
	if p.long != nil {
		p.long = slices.Insert(p.long, i, "")
	}
	p.replace(i, val)
}

// replace changes the i-th value, and reports whether there was room for that.
func (p *page) replace(i int, val string) bool {
	short := inline(val)
	end := p.before(i + 1)
	all := p.before(p.len())
	more := p.before(i) + len(short) - end
	if more != 0 {
		if p.used()+more > capacity {
			return false
		}
		copy(p.data[pageSize-all-more:], p.data[pageSize-all:pageSize-end])
		size := p.rowSize()
		for at := (i+1)*size - endSize; at < p.len()*size; at += size {
			order.PutUint16(p.data[at:], order.Uint16(p.data[at:])+uint16(more))
		}
	}
	copy(p.data[pageSize-end-more:], short)
	p.setLong(i, val)
	return true
}

// setLong stores the i-th value in p.long if the value is too long for the page.
func (p *page) setLong(i int, val string) {
	switch {
	case len(val) > maxInline:
		if p.long == nil {
			p.long = make([]string, p.len())
		}
		p.long[i] = val
	case p.long != nil:
		p.long[i] = ""
	}
}

func (p *page) remove(i int) {
	p.replace(i, "")
	size := p.rowSize()
	copy(p.data[i*size:], p.data[(i+1)*size:p.len()*size])
	p.rows--
	if p.long != nil {
		p.long = slices.Delete(p.long, i, i+1)
	}
}
