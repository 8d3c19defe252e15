package pages

// Fork returns a copy of a capture that may be written. The two share the pages that it doesn't write.
func (t *Tree) Fork() Tree {
	fork := t.View()
	if t.root != nil {
		fork.epoch = t.root.epoch + 1 // a write owns its whole path, so no node is newer than the root
	}
	return fork
}

// Unshared calls yield, in order, for the entries of t's pages that other doesn't share. Among them are all entries
// that other lacks or has with another value. Its time grows with the number of pages, not of entries.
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
	switch {
	case n == nil:
	case n.leaf():
		yield(n)
	default:
		for _, kid := range n.kids {
			kid.leaves(yield)
		}
	}
}
