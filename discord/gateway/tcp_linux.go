package gateway

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// boundUnacked has the kernel end a connection whose sent data stays unacknowledged for unackedMost.
func boundUnacked(_, _ string, c syscall.RawConn) error {
	var set error
	err := c.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(unackedMost.Milliseconds()))
	})
	return errors.Join(err, set)
}
