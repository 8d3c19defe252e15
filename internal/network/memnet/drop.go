package memnet

import (
	"net"
	"slices"
	"time"
)

// DropStreams permanently drops all packets of the streams that are open between two groups of machines, as a router
// does that has forgotten those connections. Writes succeed, nothing arrives, and neither end learns of the other's
// Close. New streams work.
func (n *Net) DropStreams(a, b []int) {
	between := func(x, y int) bool { return x != y && slices.Contains(a, x) && slices.Contains(b, y) }
	n.mu.Lock()
	defer n.mu.Unlock()
	for h := range n.hosts {
		for open := range h.open {
			c, isStream := open.(*conn)
			if !isStream {
				continue
			}
			if between(h.machine, c.peerMachine) || between(c.peerMachine, h.machine) {
				c.in.drop(&c.in.readerProbes, c.probesFor)
				c.out.drop(&c.out.writerProbes, c.probesFor)
			}
		}
	}
}

// drop stops the pipe. The probes of one end give up after failAfter, unless that is 0.
func (p *pipe) drop(probes *limit, failAfter time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.receive()
	p.dropped = true
	if failAfter > 0 && probes.at.IsZero() {
		p.set(probes, time.Now().Add(failAfter))
	}
	p.change.Broadcast()
}

// SetKeepAliveConfig is like the method of net.TCPConn, but has no defaults. After DropStreams, the stream fails with
// ETIMEDOUT once the probes would have given up. A cut link (Link.Cut) doesn't make the stream fail.
func (c *conn) SetKeepAliveConfig(config net.KeepAliveConfig) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.probesFor = 0
	if config.Enable {
		c.probesFor = config.Idle + time.Duration(config.Count)*config.Interval
	}
	return nil
}
