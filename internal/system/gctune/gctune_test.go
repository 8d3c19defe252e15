package gctune

import (
	"context"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

const blockSize = 16 << 10

func TestNeededPercent(t *testing.T) {
	const gigabyte = 1 << 30
	now := totals{live: gigabyte}
	var m meter
	for _, step := range []struct {
		what                   string
		collections, allocated uint64
		seconds                float64
		want                   int
	}{
		{"idle", 0, 0, 0, 0},
		{"cheap collections", 2, gigabyte / 8, 2 * 10 * budget, 25},
		{"a period between two collections", 0, gigabyte / 8, 0, 25},
		{"twice the load", 0, gigabyte / 4, 0, 50},
		{"a costly collection", 1, gigabyte / 4, 1, most},
		{"idle again", 0, 0, 0, 0},
	} {
		now.collections += step.collections
		now.allocated += step.allocated
		now.seconds += step.seconds
		m.update(now)
		if got := m.neededPercent(); got != step.want {
			t.Errorf("%s: %d percent, want %d", step.what, got, step.want)
		}
	}
}

func TestSmallHeapsKeepSomeSlack(t *testing.T) {
	for objects, want := range map[uint64]int{0: most, slack: most, 4 * slack: 25, 100 * slack: least} {
		if got := floor(objects); got != want {
			t.Errorf("floor(%d) = %d, want %d", objects, got, want)
		}
	}
}

func TestCeiling(t *testing.T) {
	for _, tt := range []struct {
		what               string
		liveMiB, blocksMiB uint64
		want               int
	}{
		{"before the first collection", 0, 100, most},
		{"a few objects of a block's size", 1000, 8, most},
		{"large caches beside a few files", 1000, 20, 97},
		{"as many files as caches", 400, 200, 25},
		{"a VACUUM beside saved files", 400, 340, 4},
		{"files alone", 2000, 2000, 1},
	} {
		if got := ceiling(tt.liveMiB<<20, tt.blocksMiB<<20); got != tt.want {
			t.Errorf("%s: %d percent, want %d", tt.what, got, tt.want)
		}
	}
}

func TestReadTotals(t *testing.T) {
	before := readTotals()
	for range 50 {
		runtime.GC()
	}
	after := readTotals()
	if after.seconds <= before.seconds || after.collections < before.collections+50 || after.live == 0 {
		t.Errorf("%+v, then %+v", before, after)
	}
}

// A program that sets the percentage itself keeps it, and a large and quiet one gets the least.
func TestTune(t *testing.T) {
	defer runtime.KeepAlive(make([]byte, 10*slack))
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(most))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			tune(ctx, blockSize, nil)
		}()
		time.Sleep(20*period + period/2)
		if got := inForce(); got != least {
			t.Errorf("%d percent in a quiet program, want %d", got, least)
		}
		debug.SetGCPercent(77)
		<-ended
		if got := inForce(); got != 77 {
			t.Errorf("%d percent, the program wants 77", got)
		}
	})
}

// What a burst has left is returned to the system, for there is nothing to do.
func TestFreeMemoryIsReturned(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(most))
	// The runtime returns memory by itself, too, and may have begun before this goroutine looks.
	wait.Until(t, "a burst's free memory", func() bool {
		burst := make([][]byte, 0, 256)
		for range cap(burst) {
			burst = append(burst, make([]byte, 1<<20))
		}
		clear(burst)
		runtime.GC()
		_, free := heap()
		return free >= 128<<20
	})
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*period)
		defer cancel()
		tune(ctx, blockSize, nil)
	})
	if objects, free := heap(); free > 64<<20 {
		t.Errorf("%d MiB are free beside %d in use", free>>20, objects>>20)
	}
}

func TestBlocksGetNoRoomToGrow(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(most))
	blocks := make([][]byte, 8*slack/blockSize)
	for i := range blocks {
		blocks[i] = make([]byte, blockSize)
	}
	defer runtime.KeepAlive(blocks)
	runtime.GC()
	synctest.Test(t, func(t *testing.T) {
		collected := make(chan struct{})
		go tune(t.Context(), blockSize, collected)
		collected <- struct{}{}
		synctest.Wait()
		if got := inForce(); got > 25 {
			t.Errorf("%d percent for a heap of blocks, want at most 25", got)
		}
	})
}

func TestEachCollectionIsNoticed(t *testing.T) {
	collected := make(chan struct{}, 1)
	notifyOfCollections(t.Context(), collected)
	for range 3 {
		wait.Until(t, "a collection is noticed", func() bool {
			runtime.GC()
			return len(collected) > 0
		})
		<-collected
	}
}
