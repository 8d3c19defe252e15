// Package simtest runs a test on a virtual clock, which moves only while all of the test's goroutines wait. So a
// busy machine makes a test slower and changes none of its times: nodes run with production's timeouts, and bounds
// are exact. The order of goroutines still differs from run to run.
//
// The clock stands still while a goroutine waits for the kernel or for a mutex. So all sockets must be those of
// internal/network/memnet, and a mutex that is held across a wait blocks the test for good. Files work, and take no
// time.
package simtest

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/storage/disk"
)

// start is when each test begins. The clock of synctest begins in 2000, before Discord's ids do.
var start = time.Date(2026, time.January, 5, 12, 0, 0, 0, time.UTC)

// lastTimeout is how long goroutines that nobody waits for, such as gossip's probes, may outlive the cleanups.
const lastTimeout = time.Minute

// Run runs f on a virtual clock. It fails if f leaves a goroutine behind. f can't call t.Run or t.Parallel: use Sub.
func Run(t *testing.T, f func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		t.Cleanup(func() { time.Sleep(lastTimeout) })
		f(t)
	})
}

// Sub runs f as a subtest with a virtual clock of its own.
func Sub(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Run(t, f) })
}

// Dir is t.TempDir in memory where the system has such a file system. A node syncs hundreds of times in a virtual
// second, and a disk would make the test wait for each.
func Dir(t testing.TB) string {
	t.Helper()
	const needed = 2 << 30 // a node's log begins with 64 MiB, which is all that a container has there
	if space, known := disk.SpaceOf(shared); !known || space.Free < needed {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(shared, "botnode-test-") //nolint:usetesting // t.TempDir is on the disk
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// shared is Linux's file system in memory.
const shared = "/dev/shm"
