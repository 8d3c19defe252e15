//go:build linux

// Command lab runs a command in namespaces of its own: it has the machine's files, and its own
// mounts, processes, network and users. So a Kubernetes that it starts leaves the machine's network
// alone, and ends with it. `lab ./start bash` is a shell beside one.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
)

func main() { os.Exit(run(os.Args[1:])) }

// run returns the command's exit code, or 1 if it can't be run.
func run(command []string) int {
	if len(command) == 0 {
		fmt.Fprintln(os.Stderr, "lab: say which command to run")
		return 2
	}
	err := within(command)
	if ended := new(exec.ExitError); errors.As(err, &ended) && ended.Exited() {
		return ended.ExitCode()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		return 1
	}
	return 0
}

// within runs a command with a temporary folder and a control group, and removes both afterwards.
func within(command []string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "kubernetes-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	g, err := newGroup()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.remove()) }()

	runtime.LockOSThread() // the command dies with the thread that has started it
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), "LAB_DIR="+dir, "LAB_GROUP="+string(g))
	cmd.SysProcAttr = apart()
	return cmd.Run()
}

// apart returns the attributes that give the command its namespaces. All user ids of the machine are mapped except the
// last. From that a kubelet sees that it runs in a user namespace, and so it goes on although it can't change kernel
// settings, which `start` mounts read-only.
func apart() *syscall.SysProcAttr {
	users := []syscall.SysProcIDMap{{Size: 1<<32 - 2}}
	return &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET |
			syscall.CLONE_NEWIPC,
		UidMappings: users, GidMappings: users, GidMappingsEnableSetgroups: true,
		Pdeathsig: syscall.SIGKILL,
	}
}
