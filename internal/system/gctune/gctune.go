// Package gctune tunes Go's garbage collector to keep less free memory when that costs little time. By
// default the heap grows to twice the live data, so a node with a gigabyte of caches takes two.
package gctune

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// period is the time between two adjustments.
	period = 5 * time.Second
	// budget is the share of one core that collections may take.
	budget = 0.015
	// idle is how much free memory a quiet program may keep, in percent of the memory in use. A
	// burst leaves more, which the runtime returns only after further collections, minutes apart.
	idle = 15
	// least and most bound the setting for a heap without blocks, in percent of the live heap; most is Go's default.
	least, most = 10, 100
	// slack is how much free memory isn't worth a collection, however small the heap is.
	slack = 16 << 20
)

// Tune adjusts the GC percentage to the cost of collections, until ctx ends. It leaves the setting
// alone if GOGC is set or the program changes it.
//
// blockSize is the size of the objects in which the program keeps large data without pointers. They cost a collection
// next to nothing, so the heap gets no room to grow for them.
func Tune(ctx context.Context, blockSize int) {
	collected := make(chan struct{}, 1)
	notifyOfCollections(ctx, collected)
	tune(ctx, blockSize, collected)
}

func tune(ctx context.Context, blockSize int, collected <-chan struct{}) {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := most // what is in force
	byCost := most  // what the cost of collections calls for
	var m meter
	m.update(readTotals())
	tick := pause.NewTicker(period)
	defer tick.Stop()
	for {
		periodIsOver := false
		select {
		case <-tick.C:
			periodIsOver = true
		case <-collected: // blocks may double the heap within one period
		case <-ctx.Done():
			return
		}
		if inForce() != percent {
			return
		}
		now := readTotals()
		objects, free := heap()
		if periodIsOver {
			m.update(now)
			// A lower percentage may start a collection at once, so a short lull must not lower it all the way.
			byCost = min(max(m.neededPercent(), byCost/2, floor(objects)), most)
		}
		if next := min(byCost, ceiling(now.live, bytesInBlocks(blockSize))); next != percent {
			debug.SetGCPercent(next)
			percent = next
		}
		isQuiet := periodIsOver && byCost == floor(objects) && m.neededPercent() < byCost/2
		if isQuiet && tooMuch(objects, free) {
			debug.FreeOSMemory()
		}
	}
}

// tooMuch reports whether so much memory is free that it is worth a collection to return it.
func tooMuch(objects, free uint64) bool { return free > objects*idle/100 && free > 2*slack }

// floor returns the lowest percentage for a heap whose objects take that many bytes.
func floor(objects uint64) int { return max(least, int(most*slack/max(objects, slack))) }

// heap returns the bytes taken by objects, and the free bytes not yet returned to the system. The
// latter exclude gaps between objects, which can't be returned.
func heap() (objects, free uint64) {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 || s[1].Value.Kind() != metrics.KindUint64 {
		return 0, 0
	}
	return s[0].Value.Uint64(), s[1].Value.Uint64()
}

// totals are what the runtime has counted since the program's start.
type totals struct {
	collections, allocated uint64
	// seconds is the processor time of all collections. It includes the marking on cores that the node left idle, since
	// a worker or another program may have needed them.
	seconds float64
	live    uint64 // bytes that the last collection has kept
}

func readTotals() totals {
	s := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"},
	}
	metrics.Read(s)
	if slices.ContainsFunc(s, func(sample metrics.Sample) bool { return sample.Value.Kind() == metrics.KindBad }) {
		return totals{}
	}
	return totals{
		collections: s[0].Value.Uint64(), allocated: s[1].Value.Uint64(), live: s[2].Value.Uint64(),
		seconds: s[3].Value.Float64(),
	}
}

// meter predicts what collections will cost. Their time in the last period alone wouldn't tell that: a large heap is
// collected less often than once a period, and would seem to cost nothing in between.
type meter struct {
	last           totals
	secondsEach    float64 // of the latest collections
	bytesPerSecond float64 // allocated in the last period
}

// update takes the totals at the end of a period.
func (m *meter) update(now totals) {
	if collections := now.collections - m.last.collections; collections > 0 {
		m.secondsEach = (now.seconds - m.last.seconds) / float64(collections)
	}
	m.bytesPerSecond = float64(now.allocated-m.last.allocated) / period.Seconds()
	m.last = now
}

// neededPercent returns the percentage at which collections take their budget, but no more than most.
func (m *meter) neededPercent() int {
	secondsApart := m.secondsEach / budget
	return int(min(100*m.bytesPerSecond*secondsApart/float64(max(m.last.live, 1)), most))
}

// inForce returns the current GC percentage.
func inForce() int {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return -1
	}
	return int(s[0].Value.Uint64()) //nolint:gosec // a percentage
}
