//go:build workers && linux

package workers

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// stat returns the fields of /proc/PID/stat from the state on, or nil for a process that is gone.
func stat(pid int) []string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil
	}
	return strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
}

// ended returns nil if a process is gone, or waits to be reaped.
func ended(pid int) error {
	if fields := stat(pid); fields != nil && fields[0] != "Z" {
		return fmt.Errorf("process %d is in state %s", pid, fields[0])
	}
	return nil
}

// cpuTime returns the processor time that a process has used.
func cpuTime(pid int) time.Duration {
	fields := stat(pid)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// descendants lists the processes below one, parents first.
func descendants(pid int) (all []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		b, _ := os.ReadFile(list) // a thread that has ended has no children
		for field := range strings.FieldsSeq(string(b)) {
			child, _ := strconv.Atoi(field)
			all = slices.Concat(all, []int{child}, descendants(child))
		}
	}
	return all
}

// isWatchdog reports whether a process is the shell that pauses a frozen node's worker.
func isWatchdog(pid int) bool {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it is empty if the process has ended
	return strings.Contains(string(line), "kill -s STOP")
}

// worker is a process of the active copy.
type worker struct {
	pid  int
	node string
}

// active finds the process that made the last call. Of a bot that records no calls it takes the innermost process.
// It finds nothing but descendants of the test's processes, so no other process is ever signalled.
func (c *cluster) active() (w worker) {
	c.T.Helper()
	wait.For(c.T, "a copy is active", func() error {
		status, err := c.worker()
		n := c.Nodes[status.Node]
		if n == nil {
			return errors.Join(err, fmt.Errorf("the worker is %s", status.State))
		}
		calls, parent := c.calls.read(), cmp.Or(c.supervisor, n.Proc)
		for _, pid := range slices.Backward(descendants(parent.PID())) {
			if len(calls) == 0 && !isWatchdog(pid) || len(calls) > 0 && calls[len(calls)-1].pid == pid {
				w = worker{pid, n.ID}
				return nil
			}
		}
		return fmt.Errorf("the status names %s, which doesn't run the process", status.Node)
	})
	return w
}
