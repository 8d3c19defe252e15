package fsm

import (
	"cmp"

	"github.com/tidwall/btree"
)

// tree is an ordered map that can be copied in constant time, because copies share their memory until one is written.
//
// It is an interface to save compile time. Go compiles a generic type's methods again in each package that can reach
// the type through fields or inlined functions. Without the interface, these trees would add a second to the build of
// every package of every bot.
type tree[K cmp.Ordered, V any] interface {
	Len() int
	Get(key K) (V, bool)
	Min() (K, V, bool)
	Values() []V
	Scan(yield func(K, V) bool)
	Ascend(from K, yield func(K, V) bool)
	Descend(from K, yield func(K, V) bool)

	Set(key K, value V) (old V, had bool)
	// Load is Set, and faster for a key above all others.
	Load(key K, value V) (old V, had bool)
	Delete(key K) (old V, had bool)
	PopMin() (K, V, bool)

	// Copy returns a tree that no later write to this one changes.
	Copy() tree[K, V]
}

type mapTree[K cmp.Ordered, V any] struct{ *btree.Map[K, V] }

func newTree[K cmp.Ordered, V any]() tree[K, V] { return mapTree[K, V]{new(btree.Map[K, V])} }

func (t mapTree[K, V]) Copy() tree[K, V] { return mapTree[K, V]{t.Map.Copy()} }

// dueIndex orders keys by the time at which they expire or fire. It is an interface for the same
// reason as tree.
type dueIndex interface {
	Len() int
	Min() (due, bool)
	Ascend(from due, yield func(due) bool)

	Set(d due) (old due, had bool)
	Delete(d due) (old due, had bool)
	PopMin() (due, bool)
}

//go:noinline
func newDueIndex() dueIndex { return btree.NewBTreeGOptions(due.before, btree.Options{NoLocks: true}) }

// scoreIndex orders the members of a ranking. It is an interface for the same reason as tree.
type scoreIndex interface {
	Len() int
	GetAt(i int) (Score, bool)

	Set(s Score) (old Score, had bool)
	Delete(s Score) (old Score, had bool)
}

//go:noinline
func newScoreIndex() scoreIndex {
	return btree.NewBTreeGOptions(func(a, b Score) bool { return a.Compare(b) < 0 }, btree.Options{NoLocks: true})
}
