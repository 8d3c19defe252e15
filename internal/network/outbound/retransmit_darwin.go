package outbound

import (
	"net"

	"golang.org/x/sys/unix"
)

// limitRetransmission tells the kernel to end the connection when it has retransmitted data for maxSilence without an
// acknowledgement.
func limitRetransmission(c socket) net.Conn {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, int(maxSilence.Seconds()))
		})
	}
	return c
}
