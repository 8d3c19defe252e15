package drafts

import (
	"iter"

	"github.com/tidwall/btree"

	"github.com/botnode/botnode/fsm"
)

// keySet is an ordered set of keys. It is an interface, so that the packages that import this one don't compile the
// generic tree again.
type keySet interface {
	Len() int
	Insert(key string)
	Delete(key string)
	Ascend(from string, yield func(string) bool)
	Descend(from string, yield func(string) bool)
}

//go:noinline
func newKeySet() keySet { return new(btree.Set[string]) }

// within returns the keys of a set that are in a range, in order or in reverse.
func within(set keySet, r fsm.KVRange, reverse bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		if set.Len() == 0 {
			return
		}
		visit := func(key string) bool { return r.Covers(key) && yield(key) }
		if reverse {
			set.Descend(r.Start(true), visit)
			return
		}
		set.Ascend(r.Start(false), visit)
	}
}
