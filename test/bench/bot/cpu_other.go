//go:build !linux

package main

import "time"

// cpuTime is never called here, since the bench runs only on Linux.
func cpuTime() time.Duration { return 0 }
