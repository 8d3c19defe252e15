package memnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// firstPort is the start of the range of automatically assigned ports.
const firstPort = 10_000

// Net is one network. Nothing passes between two of them.
type Net struct {
	mu      sync.Mutex // guards what follows, in hosts too
	next    uint16
	streams map[netip.AddrPort]*listener
	packets map[netip.AddrPort]*packetConn
	hosts   map[*Host]struct{} // those that live
	// machines remembers the machine on which each address was last bound. A dial to a dead host is refused only if the
	// dial can reach that machine.
	machines map[netip.AddrPort]int
	faults   Faults
	routes   map[[2]int]*route // by sender and receiver
}

// New returns an empty network.
func New() *Net {
	return &Net{
		next: firstPort, streams: make(map[netip.AddrPort]*listener), packets: make(map[netip.AddrPort]*packetConn),
		hosts: make(map[*Host]struct{}), machines: make(map[netip.AddrPort]int), routes: make(map[[2]int]*route),
	}
}

// Outside is the machine of the hosts that Net.Host creates.
const Outside = -1

// Host returns a new host on the machine Outside.
func (n *Net) Host() *Host { return n.HostOn(Outside) }

// HostOn returns a new host on the machine that faults know by this number.
func (n *Net) HostOn(machine int) *Host {
	h := &Host{net: n, machine: machine, open: make(map[closer]struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[h] = struct{}{}
	return h
}

// closer is a listener or connection of a host. shut is called without the network's lock.
type closer interface{ shut() }

// Host owns the sockets of one simulated process. Its methods have the signatures of package net's
// dialer and listeners.
type Host struct {
	net     *Net
	machine int
	dead    bool
	open    map[closer]struct{}
}

// Listen listens for streams; port 0 picks a free one.
func (h *Host) Listen(network, addr string) (net.Listener, error) {
	l := &listener{host: h, queue: make(chan *conn, backlog), done: make(chan struct{})}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	at, err := h.bind(network, addr, func(p netip.AddrPort) bool { return h.net.streams[p] != nil })
	if err != nil {
		return nil, err
	}
	l.at = at
	h.net.streams[at] = l
	h.open[l] = struct{}{}
	return l, nil
}

// ListenPacket listens for datagrams; port 0 picks a free one.
func (h *Host) ListenPacket(network, addr string) (net.PacketConn, error) {
	c := &packetConn{host: h}
	c.arrived.L = &c.mu
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	at, err := h.bind(network, addr, func(p netip.AddrPort) bool { return h.net.packets[p] != nil })
	if err != nil {
		return nil, err
	}
	c.at = at
	h.net.packets[at] = c
	h.open[c] = struct{}{}
	return c, nil
}

// bind decides the address of a listener. The network's lock is held.
func (h *Host) bind(network, addr string, taken func(netip.AddrPort) bool) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(addr)
	switch {
	case err != nil:
		return at, opError("listen", network, nil, err)
	case h.dead:
		return at, opError("listen", network, nil, net.ErrClosed)
	case at.Port() != 0 && taken(at):
		return at, opError("listen", network, net.TCPAddrFromAddrPort(at),
			os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	for at.Port() == 0 {
		// Ports are assigned round-robin, so a freed port isn't reused soon.
		if p := netip.AddrPortFrom(at.Addr(), h.net.port()); !taken(p) {
			at = p
		}
	}
	h.net.machines[at] = h.machine
	return at, nil
}

// port returns the next port number. The network's lock is held.
func (n *Net) port() uint16 {
	n.next++
	if n.next < firstPort {
		n.next = firstPort
	}
	return n.next
}

// DialContext opens a stream to a listener of any host. The dial takes a round trip, and waits while the link is cut in
// either direction.
func (h *Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, opError("dial", network, nil, err)
	}
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, opError("dial", network, nil, fmt.Errorf("the in-memory network can't resolve host names: %w", err))
	}
	remote := net.TCPAddrFromAddrPort(to)
	if err := h.handshake(ctx, to); err != nil {
		return nil, opError("dial", network, remote, err)
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.dead {
		return nil, opError("dial", network, remote, net.ErrClosed)
	}
	l := h.net.streams[to]
	if l == nil {
		return nil, opError("dial", network, remote, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	near, far := pair(h, netip.AddrPortFrom(to.Addr(), h.net.port()), l.host, to)
	select {
	case l.queue <- far:
	default: // a full queue drops the SYN on a real machine
		return nil, opError("dial", network, remote, os.NewSyscallError("connect", syscall.ETIMEDOUT))
	}
	h.open[near] = struct{}{}
	l.host.open[far] = struct{}{}
	return near, nil
}

// synAgain is when Linux first repeats a SYN that got no answer.
const synAgain = time.Second

// handshake waits until a SYN has reached the machine of an address, and its answer has come back.
func (h *Host) handshake(ctx context.Context, to netip.AddrPort) error {
	for {
		h.net.mu.Lock()
		peer, known := h.net.machines[to]
		trip := h.net.faults.Link(h.machine, peer).and(h.net.faults.Link(peer, h.machine))
		dead := h.dead
		h.net.mu.Unlock()
		if !known || dead || trip == (Link{}) {
			return nil
		}
		wait := trip.Delay
		if trip.Cut {
			wait = synAgain
		}
		if pause.For(ctx, wait) != nil {
			return ctx.Err()
		}
		if !trip.Cut {
			return nil
		}
	}
}

// Kill closes everything that the host has open, and makes later listens and dials fail. Once it
// returns, the host's program can't reach any peer.
func (h *Host) Kill() {
	h.net.mu.Lock()
	h.dead = true
	open := h.open
	h.open = nil
	delete(h.net.hosts, h)
	for c := range open {
		h.net.unbind(c)
	}
	h.net.mu.Unlock()
	// The addresses are unbound first, so a peer that sees its stream end and redials is refused.
	for c := range open {
		c.shut()
	}
}

// unbind frees the address of a listener. The network's lock is held.
func (n *Net) unbind(c closer) {
	switch c := c.(type) {
	case *listener:
		if n.streams[c.at] == c {
			delete(n.streams, c.at)
		}
	case *packetConn:
		if n.packets[c.at] == c {
			delete(n.packets, c.at)
		}
	}
}

// close takes c from the host and shuts it.
func (h *Host) close(c closer) {
	h.net.mu.Lock()
	delete(h.open, c)
	h.net.unbind(c)
	h.net.mu.Unlock()
	c.shut()
}

// opError wraps err as package net does, so that errors.Is finds the cause.
func opError(op, network string, addr net.Addr, err error) error {
	return &net.OpError{Op: op, Net: network, Addr: addr, Err: err}
}
