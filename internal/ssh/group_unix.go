//go:build unix

package ssh

import "syscall"

// ownGroup keeps a Ctrl-C from ending ssh, because this program may need its connections to stop in good order.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
