//go:build unix

package worker

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// pollEvery is how often a tree that is ending is looked at.
const pollEvery = 20 * time.Millisecond

func supported() error { return nil }

// tree is a process group that is killed when this process ends, however it ends.
type tree struct {
	group  int
	disarm func()
}

// startTree starts cmd in a session of its own, where a terminal's signals don't reach it.
func startTree(cmd *exec.Cmd) (*tree, error) {
	cmd.SysProcAttr = processAttributes()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t := &tree{group: cmd.Process.Pid}
	var err error
	if t.disarm, err = killAtExit(t.group); err != nil {
		t.kill()
		_ = cmd.Wait() // it was killed
		return nil, fmt.Errorf("can't start the watchdog that stops the worker if botnode is killed: %w", err)
	}
	return t, nil
}

func (t *tree) terminate() { t.signal(syscall.SIGTERM) }
func (t *tree) kill()      { t.signal(syscall.SIGKILL) }
func (t *tree) pause()     { t.signal(syscall.SIGSTOP) }
func (t *tree) resume()    { t.signal(syscall.SIGCONT) }

func (t *tree) signal(s syscall.Signal) { _ = syscall.Kill(-t.group, s) } // fails if no process is left

// wait waits until no process runs, once the first one was waited for. It returns an error if ctx ends before.
func (t *tree) wait(ctx context.Context) error {
	return pause.Poll(ctx, pollEvery, func() bool {
		t.reap()
		return syscall.Kill(-t.group, 0) != nil || onlyZombies(t.group)
	})
}

// reap collects the processes that this one has inherited, as the init of a container does.
func (t *tree) reap() {
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-t.group, nil, syscall.WNOHANG, nil)
	}
}

// release frees what a tree holds.
func (t *tree) release() {
	t.reap()
	t.disarm()
}

// endedItself reports whether a process's last words may explain its end.
func endedItself(state *os.ProcessState) bool {
	status, _ := state.Sys().(syscall.WaitStatus)
	return !status.Signaled() || status.Signal() != syscall.SIGKILL && status.Signal() != syscall.SIGTERM
}

// owned reports whether a file is this user's.
func owned(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}
