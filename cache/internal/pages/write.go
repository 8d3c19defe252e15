package pages

import (
	"slices"
	"strings"
)

const (
	// fanout is the most children of an inner node.
	fanout = 64
	// minFill is the fill below which a page is rebalanced with its neighbours.
	minFill = capacity * 2 / 5
)

// Set stores a copy of val and returns the value that it replaces. val must not be a value that
// this tree has returned.
func (t *Tree) Set(k Key, val string) (old string, had bool) {
	if len(val) > maxInline {
		val = strings.Clone(val)
	}
	if t.root == nil {
		t.root = &node{epoch: t.epoch, kids: []*node{t.newLeaf(k)}}
	}
	t.root = t.own(t.root)
	old, had = t.setBelow(t.root, entry{k, val}, true)
	if !had {
		t.n++
	}
	if len(t.root.kids) > fanout {
		t.root = &node{epoch: t.epoch, kids: []*node{t.root}}
		t.split(t.root, 0)
	}
	return old, had
}

// setBelow is Set below the writable inner node n. last is true if n is the rightmost node of its level.
func (t *Tree) setBelow(n *node, e entry, last bool) (old string, had bool) {
	i := n.child(e.key)
	kid := t.ownChild(n, i)
	last = last && i == len(n.keys)
	if !kid.leaf() {
		old, had = t.setBelow(kid, e, last)
		if len(kid.kids) > fanout {
			t.split(n, i)
		}
		return old, had
	}
	at, had := kid.search(e.key)
	if had {
		old = t.keep(kid.value(at))
		if kid.replace(at, e.val) {
			return old, true
		}
		kid.remove(at)
	}
	switch {
	case kid.takes(e.key, e.val) || kid.widen(e):
		kid.insert(at, e.key, e.val)
	case last && at == kid.len(): // a new last page, so that keys that keep rising leave full pages behind
		leaf := t.newLeaf(e.key)
		leaf.push(e.key, e.val)
		n.keys = append(n.keys, e.key)
		n.kids = append(n.kids, leaf)
	default:
		t.balance(n, i, e)
	}
	return old, had
}

// Append is Set for a key above all others. It is quicker, since it searches nothing.
func (t *Tree) Append(k Key, val string) {
	n := t.root
	for n != nil && !n.leaf() {
		n = n.kids[len(n.kids)-1]
	}
	if n == nil || n.epoch != t.epoch || len(val) > maxInline || !n.takes(k, val) {
		t.Set(k, val)
		return
	}
	n.push(k, val)
	t.n++
}

// Delete removes k and returns its value.
func (t *Tree) Delete(k Key) (old string, had bool) {
	old, had = t.Get(k)
	if !had {
		return "", false
	}
	old = t.keep(old)
	t.n--
	if t.n == 0 {
		t.root = nil
		return old, true
	}
	t.root = t.own(t.root)
	t.deleteBelow(t.root, k)
	for len(t.root.kids) == 1 && !t.root.kids[0].leaf() {
		t.root = t.root.kids[0]
	}
	return old, true
}

// deleteBelow removes k, which must exist below the writable inner node n.
func (t *Tree) deleteBelow(n *node, k Key) {
	i := n.child(k)
	kid := t.ownChild(n, i)
	if kid.leaf() {
		at, _ := kid.search(k)
		kid.remove(at)
	} else {
		t.deleteBelow(kid, k)
	}
	switch {
	case kid.len() == 0 && len(kid.kids) == 0:
		n.removeChild(i)
	case len(n.kids) == 1:
		return // the child has no neighbour to share with
	case !kid.leaf():
		t.merge(n, max(i-1, 0))
	case kid.used() < minFill:
		t.balance(n, i)
	}
}

// keep saves a value that is about to be overwritten. The result is valid until the next write.
func (t *Tree) keep(val string) string {
	if len(val) > maxInline {
		return val
	}
	t.old = append(t.old[:0], val...)
	return text(t.old)
}

func (t *Tree) newLeaf(like Key) *node {
	return &node{epoch: t.epoch, page: page{data: new([pageSize]byte), layout: layout{like: like}}}
}

// own returns a node that may be written: n itself, or a copy if it is shared.
func (t *Tree) own(n *node) *node {
	if n.epoch == t.epoch {
		return n
	}
	c := &node{epoch: t.epoch, page: n.page, keys: slices.Clone(n.keys), kids: slices.Clone(n.kids)}
	if n.leaf() {
		c.data = new(*n.data)
		c.long = slices.Clone(n.long)
	}
	return c
}

func (t *Tree) ownChild(n *node, i int) *node {
	n.kids[i] = t.own(n.kids[i])
	return n.kids[i]
}

// split halves the i-th child of n, an inner node.
func (t *Tree) split(n *node, i int) {
	left := n.kids[i]
	mid := len(left.kids) / 2
	right := &node{epoch: t.epoch, keys: slices.Clone(left.keys[mid:]), kids: slices.Clone(left.kids[mid:])}
	n.keys = slices.Insert(n.keys, i, left.keys[mid-1])
	n.kids = slices.Insert(n.kids, i+1, right)
	left.keys = slices.Clone(left.keys[:mid-1])
	left.kids = slices.Clone(left.kids[:mid])
}

// merge joins the inner nodes n.kids[i] and n.kids[i+1] if both are small.
func (t *Tree) merge(n *node, i int) {
	right := n.kids[i+1]
	if len(n.kids[i].kids)+len(right.kids) > fanout/2 {
		return
	}
	left := t.ownChild(n, i)
	left.keys = slices.Concat(left.keys, n.keys[i:i+1], right.keys)
	left.kids = slices.Concat(left.kids, right.kids)
	n.removeChild(i + 1)
}

func (n *node) removeChild(i int) {
	n.kids = slices.Delete(n.kids, i, i+1)
	if at := max(i-1, 0); len(n.keys) > 0 {
		n.keys = slices.Delete(n.keys, at, at+1)
	}
}
