// Package outbound makes connections to other machines that fail within seconds once their packets are dropped, as
// when a router has forgotten them. Left alone, Linux keeps trying for 15 minutes.
//
// It puts no limit on how long a request takes: a connection lives while its peer shows signs of life.
package outbound

import (
	"context"
	"net"
	"syscall"
	"time"
)

const (
	// probeAfter is the idle time before the first keepalive probe, and probeEvery the time between probes. The peer's
	// kernel answers them, so a busy server causes no false alarm.
	probeAfter = 3 * time.Second
	probeEvery = time.Second
	// probes is how many unanswered probes end a connection.
	probes = 4
	// maxSilence is how long a peer may acknowledge nothing.
	maxSilence = probeAfter + probes*probeEvery
)

// DialFunc opens a connection, like DialContext of a net.Dialer.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dialer wraps dial, so that its TCP connections fail when their peer has been silent for 7 s. A write on an idle
// connection restarts that time, and on Linux raises it to 9 s. If dial is nil, the machine's network is used.
func Dialer(dial DialFunc) DialFunc {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		// A connection that refuses an option still works, so errors are ignored, as package net does.
		if tcp, ok := c.(keepAliver); ok {
			_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
				Enable: true, Idle: probeAfter, Interval: probeEvery, Count: probes,
			})
		}
		// The kernel sends no probes while it has data to send.
		if tcp, ok := c.(socket); ok {
			return limitRetransmission(tcp), nil
		}
		return c, nil
	}
}

// keepAliver is a TCP connection, of the kernel or in memory.
type keepAliver interface {
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// socket is a TCP connection of the kernel.
type socket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	SetLinger(seconds int) error
}
