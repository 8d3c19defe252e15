//go:build unix && !linux

package worker

import (
	"os/exec"
	"strconv"
	"syscall"
)

func processAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// killAtExit has a shell kill a process group when its input ends: when this process does, or when disarm is called.
// The shell is in a session of its own, so that it is neither paused with the group nor killed with this process.
func killAtExit(group int) (disarm func(), err error) {
	shell := exec.Command("/bin/sh", "-c", `read -r _; kill -s KILL -- "-$0"`, strconv.Itoa(group))
	shell.Env, shell.SysProcAttr = []string{}, processAttributes()
	input, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, err
	}
	return func() {
		_ = input.Close()
		_ = shell.Wait() // it fails if the group is gone already
	}, nil
}

// onlyZombies needn't look: the init of these systems collects zombies at once.
func onlyZombies(int) bool { return false }
