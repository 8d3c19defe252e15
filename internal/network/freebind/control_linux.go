package freebind

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// Control is for net.ListenConfig.
func Control(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		// The option is for IPv6 too. If the kernel refuses it, the bind reports a missing address.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_FREEBIND, 1)
	})
}
