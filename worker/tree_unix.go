//go:build unix

package worker

import (
	"context"
	"crypto/rand"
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
	strays *strays
}

// startTree starts cmd in a session of its own, where a terminal's signals don't reach it.
func startTree(cmd *exec.Cmd) (*tree, error) {
	cmd.SysProcAttr = processAttributes()
	mark := markVariable + "=" + rand.Text()
	cmd.Env = append(cmd.Env, mark)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t := &tree{group: cmd.Process.Pid}
	t.strays = &strays{first: t.group, mark: mark, armed: make(map[int]func())}
	var err error
	if t.disarm, err = killAtExit(t.group); err != nil {
		t.kill()
		_ = cmd.Wait() // it was killed
		return nil, fmt.Errorf("can't start the watchdog that stops the worker if botnode is killed: %w", err)
	}
	return t, nil
}

// terminate signals only the group. A launcher such as pm2 stops its programs in its own way, which they rely on.
func (t *tree) terminate() {
	t.strays.find() // while their parents still tell whose they are
	t.signalGroup(syscall.SIGTERM)
}

func (t *tree) kill() {
	t.signalGroup(syscall.SIGSTOP) // it does no more, but still tells whose the strays are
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

func (t *tree) signalGroup(s syscall.Signal) { _ = syscall.Kill(-t.group, s) } // fails if no process is left

// waitTerminated waits for the group. Then it terminates the strays that are left, and waits for them.
func (t *tree) waitTerminated(ctx context.Context) error {
	if err := t.waitGroup(ctx); err != nil || !t.strays.signal(syscall.SIGTERM) {
		return err
	}
	return pause.Poll(ctx, pollEvery, func() bool { return !t.strays.signal(0) })
}

// waitKilled waits until no process runs. It keeps killing strays, since one may have just started another.
func (t *tree) waitKilled(ctx context.Context) error {
	if err := t.waitGroup(ctx); err != nil {
		return err
	}
	return pause.Poll(ctx, pollEvery, func() bool { return !t.strays.signal(syscall.SIGKILL) })
}

// waitGroup waits until none of the group runs, once its first process was waited for. It fails if ctx ends before.
func (t *tree) waitGroup(ctx context.Context) error {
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
	t.strays.release()
}

// endedItself reports whether a process's last words may explain its end.
func endedItself(state *os.ProcessState) bool {
	if state == nil { // it was collected as an orphan
		return true
	}
	status, _ := state.Sys().(syscall.WaitStatus)
	signal := syscall.Signal(status.ExitStatus() - 128) // how a shell or npm reports the signal of its child
	if status.Signaled() {
		signal = status.Signal()
	}
	return signal != syscall.SIGKILL && signal != syscall.SIGTERM
}

// owned reports whether a file is this user's.
func owned(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}
