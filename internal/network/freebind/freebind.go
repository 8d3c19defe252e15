// Package freebind binds a socket to an address that the machine doesn't have at the moment. Such a socket gets nothing
// until the machine has that very address, so it is never more open than its owner has asked for.
package freebind

import (
	"errors"
	"net"
	"syscall"
)

// IsMissing reports whether the machine lacks the host of a host:port.
func IsMissing(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return false
	}
	probe, err := net.ListenPacket("udp", net.JoinHostPort(host, "0")) //nolint:noctx // binding doesn't block
	if err == nil {
		_ = probe.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}
