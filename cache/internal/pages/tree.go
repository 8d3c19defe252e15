// Package pages is an ordered map for millions of small values: a B+tree whose leaves are pages of bytes. An entry
// takes about a dozen bytes besides its value, and the garbage collector has no pointer to follow for it. A copy of the
// whole tree takes constant time.
//
// A returned value points into its page, so it is valid only until the next write.
package pages

import (
	"cmp"
	"sync/atomic"
)

// Key orders entries: by A, then by B.
type Key struct{ A, B uint64 }

func (k Key) less(o Key) bool {
	if k.A != o.A {
		return k.A < o.A
	}
	return k.B < o.B
}

// Compare orders keys for sorting.
func (k Key) Compare(o Key) int {
	if k.A != o.A {
		return cmp.Compare(k.A, o.A)
	}
	return cmp.Compare(k.B, o.B)
}

// Tree maps keys to strings. The zero Tree is empty. A write must not run concurrently with any other call.
type Tree struct {
	root  *node // an inner node, or nil
	n     int
	epoch uint64 // nodes of an older epoch are shared with a capture, and are copied before a write
	old   []byte // the value that the last write has replaced
}

// node is either a leaf, which is a page, or an inner node. In an inner node, kids[i] has the keys from keys[i-1] up
// to, but not including, keys[i]. No node is empty.
type node struct {
	page
	epoch uint64
	keys  []Key
	kids  []*node
}

func (n *node) leaf() bool { return n.data != nil }

// child returns the index of the child that k belongs to.
func (n *node) child(k Key) int {
	lo, hi := 0, len(n.keys)
	for lo < hi {
		if mid := int(uint(lo+hi) >> 1); k.less(n.keys[mid]) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo
}

// leafOf returns the page that k belongs to.
func (n *node) leafOf(k Key) *node {
	for !n.leaf() {
		n = n.kids[n.child(k)]
	}
	return n
}

// Len returns the number of entries.
func (t *Tree) Len() int { return t.n }

// Get returns the value of k.
func (t *Tree) Get(k Key) (val string, ok bool) {
	if t.root == nil {
		return "", false
	}
	n := t.root.leafOf(k)
	if i, ok := n.search(k); ok {
		return n.value(i), true
	}
	return "", false
}

// Ascend calls yield for the entries from a key on, in order, until it returns false. The tree must not
// be written meanwhile.
func (t *Tree) Ascend(from Key, yield func(Key, string) bool) {
	if t.root != nil {
		t.root.ascend(from, yield)
	}
}

func (n *node) ascend(from Key, yield func(Key, string) bool) bool {
	if n.leaf() {
		for i, _ := n.search(from); i < n.len(); i++ {
			if !yield(n.key(i), n.value(i)) {
				return false
			}
		}
		return true
	}
	for _, kid := range n.kids[n.child(from):] {
		if !kid.ascend(from, yield) {
			return false
		}
	}
	return true
}

// Capture returns a read-only copy that later writes to t don't change. It may run concurrently
// with reads and other captures.
func (t *Tree) Capture() Tree {
	atomic.AddUint64(&t.epoch, 1)
	return t.View()
}

// View returns a read-only copy that is valid until the next write to t. Unlike Capture, it adds no cost to that write.
func (t *Tree) View() Tree { return Tree{root: t.root, n: t.n} }
