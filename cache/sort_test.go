package cache

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSortStable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var keys []key
		for i, n := range rapid.SliceOf(rapid.Uint64()).Draw(t, "numbers") {
			keys = append(keys, key{n, uint64(i)})
		}
		want := slices.Clone(keys)
		slices.SortStableFunc(want, func(x, y key) int { return cmp.Compare(x.a, y.a) })
		if got := sortStable(keys, func(k key) uint64 { return k.a }); !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	})
}
