package proctable

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// collectEvery is how often process 1 looks for zombies.
const collectEvery = time.Second

// handleOf finds the process in the description of a pidfd: proc_pid_fdinfo(5).
var handleOf = regexp.MustCompile(`(?m)^Pid:\s+(\d+)$`)

// CollectOrphans reaps orphaned processes until stop is called, if this process has PID 1, as in a container. PID 1
// inherits every orphan, and an orphan that has ended stays a zombie until PID 1 waits for it.
func CollectOrphans() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	if os.Getpid() == 1 {
		wg.Go(func() {
			var seen map[Process]bool
			pause.Every(ctx, collectEvery, func(time.Time) { seen = collect(seen) })
		})
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// collect waits for the zombie children that nobody else waits for. It returns the zombies that it has left alone, to
// be passed as seen to the next call.
//
// Waiting for any child would take exit codes away from package exec, which a bot's handlers may use too. That package
// holds a pidfd for each of its children, so such children are left alone. Older kernels have no pidfds, so a zombie is
// also left alone until the second call that sees it.
func collect(seen map[Process]bool) map[Process]bool {
	left := make(map[Process]bool)
	held := sync.OnceValue(handles)
	self := os.Getpid()
	for _, p := range Read() {
		if !p.Ended || p.Parent != self {
			continue
		}
		if !seen[p] || held()[strconv.Itoa(p.PID)] {
			left[p] = true
		} else if child, err := os.FindProcess(p.PID); err == nil {
			_, _ = child.Wait() // how it has ended interests nobody
		}
	}
	return left
}

// handles returns the PIDs for which this process holds a pidfd.
func handles() map[string]bool {
	pids := make(map[string]bool)
	files, _ := filepath.Glob("/proc/self/fdinfo/*")
	for _, file := range files {
		info, _ := os.ReadFile(file) // it may be closed by now
		if m := handleOf.FindSubmatch(info); m != nil {
			pids[string(m[1])] = true
		}
	}
	return pids
}
