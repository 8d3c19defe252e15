package cache

import (
	"slices"
	"testing"
)

// pairs returns the entries in order.
func pairs[V stored](t *tree[V]) (keys []key, vals []V) {
	t.ascend(key{}, func(k key, v V) bool {
		keys, vals = append(keys, k), append(vals, v)
		return true
	})
	return keys, vals
}

func TestTreeGroups(t *testing.T) {
	var tr tree[uint64]
	for i := range uint64(500) {
		tr.set(key{i % 5, i}, i)
	}
	ids := tr.ids(3)
	if len(ids) != 100 || ids[0] != 3 || ids[99] != 498 || !slices.IsSorted(ids) {
		t.Errorf("group 3 has %v", ids)
	}
	if k, _, ok := tr.first(key{3, 499}); !ok || k != (key{4, 4}) {
		t.Errorf("first from the end of group 3 is %v %v", k, ok)
	}
	if _, _, ok := tr.first(key{5, 0}); ok {
		t.Error("something follows the last group")
	}
}
