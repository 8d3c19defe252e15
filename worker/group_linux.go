package worker

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/system/proctable"
)

// processAttributes starts a worker's first process in a session and a process group of its own. Pdeathsig has that
// process killed if the supervisor dies before killAtExit is in force.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}

// killAtExit has the kernel kill a process group when the supervisor's process ends, or when disarm is called.
//
// The supervisor holds both ends of a pipe. Each end has the group as its owner, and SIGKILL as the signal that tells
// the owner of input or output (fcntl(2)). When either end is closed, the other end therefore kills the group. This
// needs no second process as a watchdog, which could be killed too, and it also reaches processes that are paused.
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

// onlyZombies reports whether all processes of a group have ended. An ended process stays in its group until an init
// process collects it, which in some containers never happens.
func onlyZombies(group int) bool {
	table := proctable.Read()
	for _, p := range table {
		if p.Group == group && !p.Ended {
			return false
		}
	}
	return len(table) > 0
}
