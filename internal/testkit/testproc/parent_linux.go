package testproc

import "syscall"

// attributes has the kernel kill the child when this process dies: a test
// that is killed or runs out of time runs no cleanup.
func attributes(o Options) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: o.OwnSession}
}
