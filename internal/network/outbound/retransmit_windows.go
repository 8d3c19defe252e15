package outbound

import (
	"net"
	"time"

	"golang.org/x/sys/windows"
)

// limitRetransmission tells the kernel to end the connection when it has retransmitted data for maxSilence without an
// acknowledgement.
func limitRetransmission(c socket) net.Conn {
	const seconds = int(maxSilence / time.Second)
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = windows.SetsockoptInt(windows.Handle(fd), windows.IPPROTO_TCP, windows.TCP_MAXRT, seconds)
		})
	}
	return c
}
