//go:build unix && !linux

package worker

import (
	"os/exec"
	"strconv"
	"syscall"
)

// processAttributes starts a process in a session and a process group of its own.
func processAttributes() *syscall.SysProcAttr { return ownSession() }

// killAtExit has a process group killed when the supervisor's process ends, or when disarm is called. It starts a shell
// that waits for the end of its input, which comes in both cases, and then kills the group. The shell is in a session
// of its own, so that it is neither paused with the group nor killed with the supervisor.
func killAtExit(group int) (disarm func(), err error) {
	shell := exec.Command("/bin/sh", "-c", `read -r _; kill -s KILL -- "-$0"`, strconv.Itoa(group))
	shell.Env = []string{}
	shell.SysProcAttr = processAttributes()
	input, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, err
	}
	return func() {
		_ = input.Close()
		_ = shell.Wait() // the shell fails if the group is gone already
	}, nil
}

// onlyZombies reports whether all processes of a group have ended, but haven't been collected. That doesn't last on
// these systems, whose init collects ended processes at once.
func onlyZombies(int) bool { return false }
