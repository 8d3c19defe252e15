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

// What is free shrinks while collections are cheap, and grows again at once when they aren't.
func TestAdjust(t *testing.T) {
	percent := most
	for range 20 {
		percent = adjust(percent, 0)
	}
	if percent != least {
		t.Errorf("%d percent where collections cost nothing", percent)
	}
	if next := adjust(percent, enough*0.7); next != percent {
		t.Errorf("%d percent after a share that is as wanted, %d before", next, percent)
	}
	for range 3 {
		percent = adjust(percent, enough*2)
	}
	if percent != most {
		t.Errorf("%d percent under load", percent)
	}
}

func TestSmallHeapsKeepSomeSlack(t *testing.T) {
	for objects, want := range map[uint64]int{0: most, slack: most, 4 * slack: 25, 100 * slack: least} {
		if got := floor(objects); got != want {
			t.Errorf("floor(%d) = %d, want %d", objects, got, want)
		}
	}
}

func TestSpent(t *testing.T) {
	before := spent()
	for range 50 {
		runtime.GC()
	}
	if after := spent(); after <= before {
		t.Errorf("collections took %v s, then %v s", before, after)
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
			Tune(ctx)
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
		Tune(ctx)
	})
	if objects, free := heap(); free > 64<<20 {
		t.Errorf("%d MiB are free beside %d in use", free>>20, objects>>20)
	}
}
