//go:build !linux && !darwin && !windows

package outbound

import "net"

// limitRetransmission leaves unacknowledged data to the kernel's own timeout here.
func limitRetransmission(c socket) net.Conn { return c }
