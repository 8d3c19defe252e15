//go:build unix

package worker

import (
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/system/proctable"
)

// pollEvery is how often the processes of a tree are checked while they are ending.
const pollEvery = 20 * time.Millisecond

func supported() error { return nil }

// tree is all processes of one run of the worker's program: a process group, and the strays, which are the processes
// that have left that group. The group is killed when the supervisor's process ends, however it ends.
type tree struct {
	group  int
	disarm func() // see killAtExit
	strays *strays
	bot    *botProcesses
}

// catchIgnoredSignals catches and discards the signals that this process was started to ignore, as by nohup. A child
// inherits an ignored signal, but not a caught one. The shell of an exec would otherwise outlast its terminal's hangup.
func catchIgnoredSignals() {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} { // Go's runtime leaves only these two ignored
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}

// ownSession returns the attributes of a process that a terminal's signals don't reach.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// startTree starts cmd in a session of its own, where a terminal's signals don't reach it, unless that terminal is its
// standard input.
func startTree(cmd *exec.Cmd) (*tree, error) {
	catchIgnoredSignals()
	cmd.SysProcAttr = processAttributes()
	if stdin, isFile := cmd.Stdin.(*os.File); isFile {
		cmd.SysProcAttr.Setctty = term.IsTerminal(int(stdin.Fd()))
	}
	mark := markVariable + "=" + rand.Text()
	cmd.Env = append(cmd.Env, mark)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t := &tree{group: cmd.Process.Pid, bot: newBotProcesses(cmd.Env)}
	t.strays = &strays{first: t.group, mark: mark, armed: make(map[int]func())}
	var err error
	if t.disarm, err = killAtExit(t.group); err != nil {
		t.kill()
		_ = cmd.Wait() // the process was just killed, so its status tells nothing
		return nil, fmt.Errorf("can't start the watchdog that stops the worker if botnode is killed: %w", err)
	}
	return t, nil
}

// terminate sends SIGTERM to the group, but not yet to the strays. A launcher such as pm2 stops its programs in its own
// way, which those programs rely on.
func (t *tree) terminate() {
	t.strays.find() // remembers the strays now, while their parents still show that they belong to this tree
	t.signalGroup(syscall.SIGTERM)
}

// kill sends SIGKILL to all processes.
func (t *tree) kill() {
	// The group is only stopped at first: it does no more work, but as their parents it still leads to the strays.
	t.signalGroup(syscall.SIGSTOP)
	t.strays.signal(syscall.SIGKILL)
	t.signalGroup(syscall.SIGKILL)
}

func (t *tree) pause() {
	t.signalGroup(syscall.SIGSTOP)
	t.strays.signal(syscall.SIGSTOP)
}

func (t *tree) resume() {
	t.signalGroup(syscall.SIGCONT)
	t.strays.signal(syscall.SIGCONT)
}

// signalIDs returns the negated id of the group, and the ids of the strays that were found last.
func (t *tree) signalIDs() []int { return append(t.strays.lastFound(), -t.group) }

func (t *tree) consumption() Consumption {
	all := t.strays.sampleCopy()
	c := Consumption{Processes: len(all), Memory: memoryOf(all)}
	for _, p := range all {
		c.CPU += p.CPU
	}
	if own := t.bot.among(all); len(own) < len(all) {
		c.HelperMemory = c.Memory - min(memoryOf(own), c.Memory)
	}
	return c
}

func memoryOf(processes []proctable.Process) (bytes uint64) {
	var mostShared uint64 // processes of one program map the same files, whose pages exist once
	for _, p := range processes {
		shared := min(p.SharedMemory(), p.Memory)
		mostShared = max(mostShared, shared)
		bytes += p.Memory - shared
	}
	return bytes + mostShared
}

// countOthers counts the running processes but the first.
func (t *tree) countOthers() (n int) {
	for _, p := range t.strays.wholeCopy() {
		if p.PID != t.group {
			n++
		}
	}
	return n
}

func (t *tree) signalGroup(s syscall.Signal) { _ = syscall.Kill(-t.group, s) } // fails if no process is left

// waitTerminated waits until the group has ended. Then it sends SIGTERM to the strays that are left, and waits for
// them.
func (t *tree) waitTerminated(ctx context.Context) error {
	if err := t.waitGroup(ctx); err != nil || !t.strays.signal(syscall.SIGTERM) {
		return err
	}
	return pause.Poll(ctx, pollEvery, func() bool { return !t.strays.signal(0) })
}

// waitKilled waits until no process runs. It keeps killing strays, since a stray may have just started another.
func (t *tree) waitKilled(ctx context.Context) error {
	if err := t.waitGroup(ctx); err != nil {
		return err
	}
	return pause.Poll(ctx, pollEvery, func() bool { return !t.strays.signal(syscall.SIGKILL) })
}

// waitGroup waits until no process of the group runs, and fails if ctx ends first. The caller must have waited for the
// first process already, or reap would collect that process and its exit status.
func (t *tree) waitGroup(ctx context.Context) error {
	return pause.Poll(ctx, pollEvery, func() bool {
		t.reap()
		return syscall.Kill(-t.group, 0) != nil || onlyZombies(t.group)
	})
}

// reap collects the ended processes of the group whose parent the supervisor has become. That happens when the
// supervisor is the init process of a container.
func (t *tree) reap() {
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-t.group, nil, syscall.WNOHANG, nil)
	}
}

// release frees what a tree holds.
func (t *tree) release() {
	t.reap()
	t.disarm()
	t.strays.release()
}

// owned reports whether a file belongs to the user who runs this process.
func owned(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}
