package outbound

import (
	"net"
	"time"

	"golang.org/x/sys/windows"
)

// limitRetransmission has the kernel end the connection when it has repeated data in vain for maxSilence.
func limitRetransmission(c socket) net.Conn {
	const seconds = int(maxSilence / time.Second)
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = windows.SetsockoptInt(windows.Handle(fd), windows.IPPROTO_TCP, windows.TCP_MAXRT, seconds)
		})
	}
	return c
}
