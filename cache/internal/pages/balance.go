package pages

import (
	"slices"
	"sync"
)

// This file redistributes entries among neighbouring pages of the tree, when a page is too full for a write or has
// become too empty.

const (
	// siblings is how many pages redistribute their entries when one is full. Splitting only the
	// full page would leave pages up to half empty.
	siblings = 3
	// maxFill is how far redistribution fills a page. If a page were left full, the next write would redistribute
	// again.
	maxFill = capacity * 15 / 16
)

type entry struct {
	key Key
	val string
}

// scratch holds the entries of pages while the pages are rewritten.
type scratch struct {
	data    [siblings][pageSize]byte
	entries []entry
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// unload returns copies of the entries of some leaves. The caller releases the result.
func unload(leaves ...*node) *scratch {
	s := scratches.Get().(*scratch)
	for i, n := range leaves {
		p := n.page
		s.data[i] = *p.data
		p.data = &s.data[i] // p is a copy of the page, whose values now point into the scratch
		for row := range p.len() {
			s.entries = append(s.entries, entry{p.key(row), p.value(row)})
		}
	}
	return s
}

func (s *scratch) release() {
	clear(s.entries)
	s.entries = s.entries[:0]
	scratches.Put(s)
}

// load replaces what a page holds.
func (p *page) load(l layout, entries []entry) {
	*p = page{data: p.data, layout: l}
	for _, e := range entries {
		p.push(e.key, e.val)
	}
}

// widen changes a leaf's layout to fit the key of e, and reports whether the leaf has room for e.
func (n *node) widen(e entry) bool {
	l := n.with(e.key)
	if (n.len()+1)*l.rowSize()+n.before(n.len())+len(inline(e.val)) > capacity {
		return false
	}
	s := unload(n)
	defer s.release()
	n.load(l, s.entries)
	return true
}

// balance spreads the entries of the i-th leaf of n, those of its neighbours and the added ones
// over as many pages as they need.
func (t *Tree) balance(n *node, i int, added ...entry) {
	from := max(0, min(i-siblings/2, len(n.kids)-siblings))
	to := min(from+siblings, len(n.kids))
	s := unload(n.kids[from:to]...)
	defer s.release()
	for _, e := range added {
		at, _ := slices.BinarySearchFunc(s.entries, e.key, func(e entry, k Key) int { return e.key.Compare(k) })
		s.entries = slices.Insert(s.entries, at, e)
	}
	leaves := make([]*node, 0, siblings+1)
	keys := make([]Key, 0, siblings+1)
	count, size := needs(s.entries)
	for rest := s.entries; len(rest) > 0; {
		rows, bytes, l := share(rest, size, count-len(leaves), added)
		size -= bytes
		var leaf *node
		if at := from + len(leaves); at < to {
			leaf = t.own(n.kids[at])
		} else {
			leaf = t.newLeaf(l.like)
		}
		leaf.load(l, rest[:rows])
		leaves = append(leaves, leaf)
		keys = append(keys, rest[0].key)
		rest = rest[rows:]
	}
	n.kids = slices.Replace(n.kids, from, to, leaves...)
	n.keys = slices.Replace(n.keys, from, to-1, keys[1:]...)
}

// share picks the entries for the next of count pages, which together hold size bytes. A page that lies before an added
// entry is filled up to maxFill, because ids mostly arrive in ascending order.
func share(entries []entry, size, count int, added []entry) (rows, bytes int, l layout) {
	if count <= 1 {
		return fit(entries, capacity)
	}
	if len(added) > 0 {
		rows, bytes, l = fit(entries, maxFill)
		if entries[rows-1].key.less(added[0].key) {
			return rows, bytes, l
		}
	}
	return fit(entries, max(1, size/count))
}

// needs returns how many pages the entries take if each page is filled up to maxFill, and their total size in those
// pages.
func needs(entries []entry) (count, size int) {
	for len(entries) > 0 {
		rows, bytes, _ := fit(entries, maxFill)
		entries = entries[rows:]
		count++
		size += bytes
	}
	return count, size
}

// fit takes entries for one page, until it has enough bytes or is full.
func fit(entries []entry, enough int) (rows, size int, l layout) {
	l.like = entries[0].key
	values := 0
	for _, e := range entries {
		wider := l.with(e.key)
		values += len(inline(e.val))
		next := (rows+1)*wider.rowSize() + values
		if size >= enough || next > capacity {
			break
		}
		rows++
		size = next
		l = wider
	}
	return rows, size, l
}
