package cache

// sortStable sorts elements by the number that by returns, and keeps the order of elements with equal numbers. It may
// use the memory of s for the result. It is a radix sort, which is quicker than comparisons for the millions of keys of
// a snapshot.
func sortStable[T any](s []T, by func(T) uint64) []T {
	const (
		digitBits = 11
		mask      = 1<<digitBits - 1
	)
	var differ uint64 // the bits that aren't the same in all numbers
	for _, v := range s {
		differ |= by(v) ^ by(s[0])
	}
	spare := make([]T, len(s))
	for shift := 0; differ>>shift != 0; shift += digitBits {
		var next [mask + 1]int // where the next element with each digit goes
		for _, v := range s {
			next[by(v)>>shift&mask]++
		}
		sum := 0
		for digit, count := range next {
			next[digit] = sum
			sum += count
		}
		for _, v := range s {
			digit := by(v) >> shift & mask
			spare[next[digit]] = v
			next[digit]++
		}
		s, spare = spare, s
	}
	return s
}
