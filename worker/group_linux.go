package worker

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/proctable"
)

// processAttributes has the first process killed if this one ends before killAtExit is in force.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}

// killAtExit has the kernel kill a process group when this process ends, or when disarm is called. This process holds
// both ends of a pipe. When either is closed, the other signals its owner: the group, with SIGKILL (fcntl(2)). That
// needs no second process, which could be killed too, and it reaches processes that are paused.
func killAtExit(group int) (disarm func(), err error) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		return nil, err
	}
	disarm = func() {
		_ = unix.Close(ends[0])
		_ = unix.Close(ends[1])
	}
	for _, fd := range ends {
		set := func(command, value int) error {
			_, err := unix.FcntlInt(uintptr(fd), command, value)
			return err
		}
		err = errors.Join(err, set(unix.F_SETOWN, -group), set(unix.F_SETSIG, int(unix.SIGKILL)),
			set(unix.F_SETFL, unix.O_ASYNC))
	}
	if err != nil {
		disarm()
		return nil, err
	}
	return disarm, nil
}

// onlyZombies reports whether all processes of a group have ended. They stay in it until an init collects them, which
// in some containers is never.
func onlyZombies(group int) bool {
	table := proctable.Read()
	for _, p := range table {
		if p.Group == group && !p.Ended {
			return false
		}
	}
	return len(table) > 0
}
