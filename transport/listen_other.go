//go:build !linux

package transport

import "syscall"

// limitRetransmission leaves unacknowledged data to the kernel's own timeout here.
func limitRetransmission(_, _ string, _ syscall.RawConn) error { return nil }
