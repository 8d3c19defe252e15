// Package gctune tunes Go's garbage collector to keep less free memory when that costs little time. By
// default the heap grows to twice the live data, so a node with a gigabyte of caches takes two.
package gctune

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

const (
	// period is the time between two adjustments.
	period = 5 * time.Second
	// enough is the collector's budget, as a share of one core. If collections take more, they are made rarer. If they
	// take less than half of the budget, they are made more frequent.
	enough = 0.02
	// idle is how much free memory a quiet program may keep, in percent of the memory in use. A
	// burst leaves more, which the runtime returns only after further collections, minutes apart.
	idle = 15
	// least and most bound the setting, in percent of the live heap; most is Go's default.
	least, most = 10, 100
	// slack is how much free memory isn't worth a collection, however small the heap is.
	slack = 16 << 20
)

// Tune adjusts the GC percentage to the cost of collections, until ctx ends. It leaves the setting
// alone if GOGC is set or the program changes it.
func Tune(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := most
	used := spent()
	tick := pause.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if inForce() != percent {
			return
		}
		now := spent()
		objects, free := heap()
		if next := max(adjust(percent, (now-used)/period.Seconds()), floor(objects)); next != percent {
			debug.SetGCPercent(next)
			percent = next
		}
		if percent == floor(objects) && now-used < enough/2*period.Seconds() && tooMuch(objects, free) {
			debug.FreeOSMemory()
			now = spent() // don't count the forced collection against the budget
		}
		used = now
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

// adjust returns the next percentage, after a period in which collections took a share of one core.
func adjust(percent int, share float64) int {
	switch {
	case share > enough:
		return min(percent*3, most)
	case share < enough/8:
		return max(percent/2, least)
	case share < enough/2:
		return max(percent*4/5, least)
	}
	return percent
}

// spent returns the processor time that collections have taken so far, in seconds. It includes the marking on cores
// that the node left idle, since a worker or another program may have needed them.
func spent() float64 {
	s := []metrics.Sample{{Name: "/cpu/classes/gc/total:cpu-seconds"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindFloat64 {
		return 0
	}
	return s[0].Value.Float64()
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
