//go:build clockshift && linux && amd64

package main

import (
	"os"
	"strconv"
	"sync/atomic"
	"time"
)

// A test must not set the machine's clock, and Go doesn't read it through a library that could be replaced. So this
// file wraps the runtime's pointer to clock_gettime: every time.Now of the process is shifted, in libraries too, while
// the monotonic clock runs on. It needs -ldflags=-checklinkname=0.

var (
	shiftSeconds int64
	unshifted    uintptr // the kernel's clock_gettime
)

// wrapClock puts shifted in the place of clock_gettime. Both are in assembly.
func wrapClock()
func shifted()

// shiftClock keeps the wall clock off by the seconds that a file says.
func shiftClock(path string) {
	wrapClock()
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			text, _ := os.ReadFile(path) // a file that is missing, or being written, changes nothing
			if seconds, err := strconv.ParseInt(string(text), 10, 64); err == nil {
				atomic.StoreInt64(&shiftSeconds, seconds)
			}
		}
	}()
}
