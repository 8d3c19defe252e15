package pages

// Fork returns a writable copy of a captured tree. The two trees share the pages that the copy doesn't write.
func (t *Tree) Fork() Tree {
	fork := t.View()
	if t.root != nil {
		fork.epoch = t.root.epoch + 1 // a write owns its whole path, so no node is newer than the root
	}
	return fork
}

// Unshared calls yield, in order, for the entries in those pages of t that the other tree doesn't share. These include
// all entries that the other tree lacks, or has with another value. The time that Unshared takes grows with the number
// of pages, not of entries.
func (t *Tree) Unshared(other *Tree, yield func(Key, string)) {
	shared := make(map[*node]struct{})
	other.root.leaves(func(leaf *node) { shared[leaf] = struct{}{} })
	t.root.leaves(func(leaf *node) {
		if _, ok := shared[leaf]; ok {
			return
		}
		for i := range leaf.len() {
			yield(leaf.key(i), leaf.value(i))
		}
	})
}

// leaves calls yield for the pages below n, in order. n may be nil.
func (n *node) leaves(yield func(*node)) {
	if n == nil {
		return
	}
	if n.leaf() {
		yield(n)
		return
	}
	for _, kid := range n.kids {
		kid.leaves(yield)
	}
}
