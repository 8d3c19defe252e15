//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// jobs is a cluster that runs jobs.js or jobs.py.
type jobs struct{ *cluster }

// lastRun returns when a process has last run its job.
func (j jobs) lastRun(pid int) (at time.Time) {
	for _, c := range j.calls.read() {
		if c.pid == pid {
			at = c.at
		}
	}
	return at
}

// runningBelow returns the processes below one that have run a job in the last second, by the job's name.
func (j jobs) runningBelow(parent int) map[string]int {
	below, running := descendants(parent), map[string]int{}
	for _, c := range j.calls.read() {
		if time.Since(c.at) < time.Second && slices.Contains(below, c.pid) {
			running[c.guild] = c.pid
		}
	}
	return running
}

// awaitSuccessor returns when another process than pid has first run a job after a time.
func (j jobs) awaitSuccessor(job string, pid int, after time.Time) (first time.Time) {
	j.T.Helper()
	wait.Until(j.T, "another process runs the job of "+job, func() bool {
		return slices.ContainsFunc(j.calls.read(), func(c call) bool {
			first = c.at
			return c.guild == job && c.pid != pid && c.at.After(after)
		})
	})
	return first
}

// wantNoPostAfter fails the test if a message of a process has reached Discord after a time.
func (j jobs) wantNoPostAfter(pid int, after time.Time) {
	j.T.Helper()
	for _, p := range j.Sim.Ledger().PostedFrom(0) {
		if p.Content == strconv.Itoa(pid) && p.At.After(after) {
			j.T.Errorf("process %d has written to Discord %v after its successor began", pid, p.At.Sub(after))
		}
	}
}

// awaitPosts waits until a number of processes have written to Discord.
func (j jobs) awaitPosts(processes int) {
	j.T.Helper()
	wait.For(j.T, "the jobs write to Discord", func() error {
		writers := map[string]bool{}
		for _, p := range j.Sim.Ledger().PostedFrom(0) {
			writers[p.Content] = true
		}
		return wait.That(len(writers) >= processes, "only %v", writers)
	})
}

// frozenKind is a way to run jobs.js or jobs.py.
type frozenKind struct {
	name    string
	library library
	args    []string
	parts   string // the value of worker_parts
	// clients is how many processes log in, and onNode how many run a job on the frozen node.
	clients, onNode int
	end             syscall.Signal // ends the freeze
}

// A node's process has the supervisor inside it. So if it alone is stopped, only the watchdog can pause the bot.
func TestJobsOfAFrozenNodeNeverRunTwice(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: package worker tests the watchdog")
	}
	t.Parallel()
	for _, k := range []frozenKind{
		{"discordjs", discordJS, []string{"jobs.js"}, "off", 1, 1, syscall.SIGCONT},
		{"discordpy", discordPy, []string{"jobs.py"}, "off", 1, 1, syscall.SIGCONT},
		{"manager", discordJS, []string{"jobs.js", "manager"}, "manager", 3, 2, syscall.SIGCONT},
		{"ranges", discordPy, []string{"jobs.py"}, "3", 3, 1, syscall.SIGKILL},
	} {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, 1)
			j := jobs{newCluster(s, setup{
				command: append(k.library.command(t)[:1], k.args...), flags: []string{"--worker-parts=" + k.parts},
				env: []string{fmt.Sprint("CHANNEL=", s.channels[0])},
			})}
			j.awaitPosts(k.clients)
			j.freeze(&k)
		})
	}
}

// awaitPlaces waits until no part will move. It returns the worker's node, and that node's processes by their jobs.
func (j jobs) awaitPlaces(k *frozenKind) (node string, running map[string]int) {
	j.T.Helper()
	wait.Within(j.T, "the jobs run where they will stay", 2*wait.Patience, func() error {
		w, err := j.worker()
		hosts := map[string]bool{w.Node: true}
		for _, part := range w.Parts {
			hosts[part.Node] = true
		}
		if err != nil || hosts[""] || len(hosts) != k.clients || w.Restart != nil {
			return wait.That(false, "%+v, %v", w, err)
		}
		node, running = w.Node, j.runningBelow(j.Nodes[w.Node].Proc.PID())
		return wait.That(len(running) == k.onNode, "%s runs %v", node, running)
	})
	return node, running
}

// freeze stops the process of the worker's node, and sends it the signal k.end when its jobs have successors.
func (j jobs) freeze(k *frozenKind) {
	node, old := j.awaitPlaces(k)
	j.Signal(node, syscall.SIGSTOP)
	frozen := time.Now()
	replaced := map[string]time.Time{}
	for job, pid := range old {
		replaced[job] = j.awaitSuccessor(job, pid, frozen)
		j.awaitSuccessor(job, pid, replaced[job].Add(time.Second))
	}
	j.Signal(node, k.end)
	for _, pid := range old {
		wait.For(j.T, "the old process has ended", func() error { return ended(pid) })
	}
	if k.end == syscall.SIGCONT {
		wait.For(j.T, "the cluster is well", j.well)
	}
	for job, pid := range old {
		last := j.lastRun(pid)
		j.T.Logf("FIGURE %s: the old job last ran %v after the freeze, and the new one began after %v",
			job, last.Sub(frozen).Round(time.Millisecond), replaced[job].Sub(frozen).Round(time.Millisecond))
		if last.After(replaced[job]) {
			j.T.Errorf("%s: both processes ran the job for %v", job, last.Sub(replaced[job]))
		}
		j.wantNoPostAfter(pid, replaced[job])
	}
}

func TestRunStopsTheJobsOfAFrozenNode(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: package worker tests the pause")
	}
	t.Parallel()
	s := newSite(t, 1)
	j := jobs{newCluster(s, setup{oneHost: true})}
	j.OK("joe", "client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
	supervise := func(id string) {
		s.spawn("run-"+id, j.Nodes[id].Machine, testproc.Options{
			Args: []string{
				"run", "--proxy", j.Nodes[id].Proxy, "--client-key-file", "key", "--",
				discordJS.command(t)[0], "jobs.js",
			},
			Env: []string{"CALLS=" + j.calls.path, fmt.Sprint("CHANNEL=", s.channels[0])},
		})
	}
	supervise("joe")
	j.awaitPosts(1)
	old := j.calls.read()[0]
	supervise("mike")
	j.Signal("joe", syscall.SIGSTOP)
	frozen := time.Now()
	replaced := j.awaitSuccessor(old.guild, old.pid, frozen)
	wait.For(t, "the old process has ended", func() error { return ended(old.pid) })
	last := j.lastRun(old.pid)
	t.Logf("FIGURE the old job last ran %v after the freeze, and the new one began after %v",
		last.Sub(frozen).Round(time.Millisecond), replaced.Sub(frozen).Round(time.Millisecond))
	if last.After(replaced) {
		t.Errorf("both processes ran the job for %v", last.Sub(replaced))
	}
}
