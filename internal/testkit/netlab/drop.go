package netlab

import (
	"encoding/binary"
	"slices"
	"syscall"
)

// flow is one direction of a TCP connection.
type flow struct {
	from, to         int
	fromPort, toPort uint16
}

// DropStreams drops for good all packets of the TCP connections that are open between two groups of hosts, as a router
// does that has forgotten them. New connections work.
func (l *Lab) DropStreams(a, b []int) {
	between := func(x, y int) bool { return slices.Contains(a, x) && slices.Contains(b, y) }
	l.mu.Lock()
	defer l.mu.Unlock()
	for f := range l.dropped {
		if between(f.from, f.to) || between(f.to, f.from) {
			l.dropped[f] = true
		}
	}
}

// isDropped reports whether an IPv4 packet belongs to a dropped connection. A SYN (RFC 9293, 3.1) begins a new one.
func (l *Lab) isDropped(from, to int, packet []byte) bool {
	const protocolAt, flagsAt, syn = 9, 13, 0x02
	segment := packet[min(int(packet[0]&0x0f)*4, len(packet)):]
	if packet[protocolAt] != syscall.IPPROTO_TCP || len(segment) <= flagsAt {
		return false
	}
	f := flow{from, to, binary.BigEndian.Uint16(segment), binary.BigEndian.Uint16(segment[2:])}
	l.mu.Lock()
	defer l.mu.Unlock()
	if segment[flagsAt]&syn != 0 {
		l.dropped[f] = false
	}
	return l.dropped[f]
}
