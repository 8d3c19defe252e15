package transport

import (
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// `make soak` shows the effect, which takes a minute: without the limit, a node's open files grow.
func TestAcceptedConnectionsLimitRetransmission(t *testing.T) {
	var network kernel
	ln, err := network.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = ln.Close() }()
	dialled, err := network.DialContext(t.Context(), "tcp", ln.Addr().String())
	must(t, err)
	defer func() { _ = dialled.Close() }()
	accepted, err := ln.Accept()
	must(t, err)
	defer func() { _ = accepted.Close() }()

	socket, err := accepted.(syscall.Conn).SyscallConn()
	must(t, err)
	var milliseconds int
	must(t, socket.Control(func(fd uintptr) {
		milliseconds, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	}))
	must(t, err)
	if limit := time.Duration(milliseconds) * time.Millisecond; limit != unacknowledgedLimit {
		t.Errorf("the kernel retransmits for %v, want %v", limit, unacknowledgedLimit)
	}
}
