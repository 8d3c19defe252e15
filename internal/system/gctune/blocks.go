package gctune

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
)

// ceiling returns the highest percentage for a live heap of which some bytes are blocks. Only the rest gets room to
// grow, and the less, the more of the heap the blocks take. The constant least doesn't apply here: with gigabytes of
// blocks, it would keep hundreds of megabytes free.
func ceiling(live, blocks uint64) int {
	if blocks < slack || live == 0 { // any program has a few objects of that size
		return most
	}
	rest := float64(live - min(blocks, live))
	room := max(rest*rest/float64(live), slack)
	return min(int(math.Ceil(most*room/float64(live))), most)
}

// bytesInBlocks returns the bytes of the heap's objects that have about the given size.
func bytesInBlocks(size int) uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs-by-size:bytes"}, {Name: "/gc/heap/frees-by-size:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindFloat64Histogram || s[1].Value.Kind() != metrics.KindFloat64Histogram {
		return 0
	}
	allocated := s[0].Value.Float64Histogram()
	freed := s[1].Value.Float64Histogram()
	class := slices.IndexFunc(allocated.Buckets[1:], func(end float64) bool { return end > float64(size) })
	return (allocated.Counts[class] - freed.Counts[class]) * uint64(size)
}

// notifyOfCollections puts a token into a channel after each collection, until ctx ends.
func notifyOfCollections(ctx context.Context, collected chan<- struct{}) {
	garbage := new(*byte) // a small object without pointers could share its memory with one that lives
	runtime.AddCleanup(garbage, func(struct{}) {
		select {
		case collected <- struct{}{}:
		default:
		}
		if ctx.Err() == nil {
			notifyOfCollections(ctx, collected)
		}
	}, struct{}{})
}
