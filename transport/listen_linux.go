package transport

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// unacknowledgedLimit is how long an accepted connection may wait for its peer's kernel. The peer gives a silent
// connection up after seconds, but its FIN is lost too if a router drops the connection's packets. Linux would then
// retransmit the last answer, and keep the connection open, for 15 minutes.
const unacknowledgedLimit = time.Minute

// limitRetransmission is the Control function of the cluster port. Accepted sockets inherit the option that it sets.
func limitRetransmission(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		milliseconds := int(unacknowledgedLimit.Milliseconds())
		// The port works without the option, so a kernel that refuses it is no error.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds)
	})
}
