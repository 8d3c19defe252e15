package fileset

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// Sizes yields the path and the size of each entry.
func (s Set) Sizes() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for _, f := range s.files {
			if !yield(f.Path, f.size) {
				return
			}
		}
	}
}

// Largest names the files and folders that take the most of the nearer limit, MaxBytes or MaxFiles, as in
// `"data/cache" has 400 MiB`. sizes yields the path and the size of each entry, and is used twice.
func Largest(sizes iter.Seq2[string, int64]) string {
	var bytes, count int64
	for _, size := range sizes {
		bytes += size
		count++
	}
	if count*MaxBytes > bytes*MaxFiles {
		return describeShares(largeShares(sizes, count, func(int64) int64 { return 1 }), 1, "files")
	}
	return describeShares(largeShares(sizes, bytes, func(size int64) int64 { return size }), 1<<20, "MiB")
}

// largeShares returns the innermost paths that have a fifth of the total or more, with their amounts.
func largeShares(sizes iter.Seq2[string, int64], total int64, amountOf func(size int64) int64) map[string]int64 {
	least := max(total/5, 1)
	shares := map[string]int64{}
	for path, size := range sizes {
		amount := amountOf(size)
		if amount >= least {
			shares[path] = amount
		}
		for end := strings.LastIndexByte(path, '/'); end > 0; end = strings.LastIndexByte(path[:end], '/') {
			shares[path[:end]] += amount
		}
	}
	maps.DeleteFunc(shares, func(_ string, amount int64) bool { return amount < least })
	for _, inner := range slices.Collect(maps.Keys(shares)) {
		maps.DeleteFunc(shares, func(outer string, _ int64) bool { return outer != inner && Within(inner, outer) })
	}
	return shares
}

func describeShares(shares map[string]int64, unit int64, unitName string) string {
	largerFirst := func(a, b string) int { return cmp.Or(cmp.Compare(shares[b], shares[a]), cmp.Compare(a, b)) }
	var parts []string
	for _, path := range slices.SortedFunc(maps.Keys(shares), largerFirst) {
		parts = append(parts, fmt.Sprintf("%q has %d %s", path, shares[path]/unit, unitName))
	}
	return cmp.Or(strings.Join(parts, ", "), "no path has a fifth of them")
}
