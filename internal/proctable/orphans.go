package proctable

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// collectEvery is how often process 1 looks for zombies.
const collectEvery = time.Second

// handleOf finds the process in the description of a pidfd: proc_pid_fdinfo(5).
var handleOf = regexp.MustCompile(`(?m)^Pid:\s+(\d+)$`)

// CollectOrphans does the duty of process 1, if this is it, until stop is called: it inherits every orphan, which stays
// a zombie until it is waited for.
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

// collect waits for the ended children that nobody else waits for, and returns those that it has left.
//
// Waiting for any child would take exit codes away from package exec, which a bot's handlers may use too. That package
// holds a pidfd for each of its children. For kernels without those, a zombie must also have been seen before.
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
