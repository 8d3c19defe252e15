package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// window is how much of a stream may be unread before its writer waits: about
// what a kernel's two socket buffers hold.
const window = 256 << 10

// pipe is one direction of a stream.
type pipe struct {
	way, back *route

	mu      sync.Mutex // guards what follows
	change  sync.Cond
	buf     []byte // buf[head:] is unread
	head    int
	flight  []segment // the end of buf, which hasn't arrived yet
	flying  int       // the bytes of flight
	ended   bool      // the writer will write no more
	gone    bool      // the reader is closed
	dropped bool      // nothing arrives any more
	read    limit
	write   limit
	arrival limit // of flight[0]

	// When the keepalive probes of each end of a dropped stream give up.
	readerProbes, writerProbes limit
}

// segment is a write that is on its way. A segment of size 0 is the end of the stream.
type segment struct {
	size int
	due  time.Time
}

// retransmit is Linux's shortest wait before it repeats a lost segment.
const retransmit = 200 * time.Millisecond

// maxSegment splits a large write, so that a thin line delivers it piece by piece.
const maxSegment = 64 << 10

// send puts the last bytes of the buffer on their way. The pipe's lock is held.
func (p *pipe) send(size int) {
	due, lost := p.way.send(size)
	if lost {
		due = due.Add(retransmit)
	}
	if !due.IsZero() || len(p.flight) > 0 || p.dropped {
		p.flight = append(p.flight, segment{size, due})
		p.flying += size
	}
	p.change.Broadcast()
}

// receive takes the segments that have arrived out of flight. The pipe's lock is held.
func (p *pipe) receive() {
	for len(p.flight) > 0 && !p.dropped && !p.way.cut() {
		next := p.flight[0]
		if time.Now().Before(next.due) {
			if !p.arrival.at.Equal(next.due) {
				p.set(&p.arrival, next.due)
			}
			if time.Now().Before(next.due) { // else set has started no timer
				return
			}
		}
		p.flight = p.flight[1:]
		p.flying -= next.size
	}
}

func newPipe(way, back *route) *pipe {
	p := &pipe{way: way, back: back}
	p.change.L = &p.mu
	return p
}

// limit is a deadline. Its timer wakes blocked callers when it expires.
type limit struct {
	at    time.Time
	timer *time.Timer
}

func (l *limit) passed() bool { return !l.at.IsZero() && !time.Now().Before(l.at) }

// set replaces a deadline of the pipe. The pipe's lock is held.
func (p *pipe) set(l *limit, at time.Time) {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	l.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		l.timer = time.AfterFunc(wait, p.wake)
	}
	p.change.Broadcast()
}

func (p *pipe) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.change.Broadcast()
}

// take reads buffered data, and blocks while there is none.
func (p *pipe) take(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		p.receive()
		switch arrived := len(p.buf) - p.flying; {
		case p.gone:
			return 0, net.ErrClosed
		case p.read.passed():
			return 0, os.ErrDeadlineExceeded
		case p.head < arrived:
			n := copy(b, p.buf[p.head:arrived])
			p.head += n
			if p.head == len(p.buf) {
				p.buf = p.buf[:0]
				p.head = 0
			}
			p.change.Broadcast()
			return n, nil
		case p.ended && len(p.flight) == 0:
			return 0, io.EOF
		case p.readerProbes.passed():
			return 0, os.NewSyscallError("read", syscall.ETIMEDOUT)
		case len(b) == 0:
			return 0, nil
		}
		p.change.Wait()
	}
}

// put writes all of b, and blocks while the window is full.
func (p *pipe) put(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.ended:
			return n, net.ErrClosed
		case p.writerProbes.passed():
			return n, os.NewSyscallError("write", syscall.ETIMEDOUT)
		case p.dropped:
			// The write succeeds without waiting. A waiting writer could hold a mutex of TLS or HTTP/2, and a goroutine
			// that waits for a mutex stops the virtual clock of tests.
			return n + len(b), nil
		case p.gone && !p.way.cut() && !p.back.cut(): // the reset has to get through
			return n, os.NewSyscallError("write", syscall.EPIPE)
		case p.write.passed():
			return n, os.ErrDeadlineExceeded
		case len(b) == 0:
			return n, nil
		}
		if room := window - (len(p.buf) - p.head); room > 0 {
			p.compact()
			k := min(room, len(b), maxSegment)
			p.buf = append(p.buf, b[:k]...)
			n += k
			b = b[k:]
			p.send(k)
			continue
		}
		p.change.Wait()
	}
}

// compact moves what is unread to the front, once most of the buffer was read.
func (p *pipe) compact() {
	if p.head > len(p.buf)/2 {
		p.buf = p.buf[:copy(p.buf, p.buf[p.head:])]
		p.head = 0
	}
}

// end ends the pipe from its writer's side: what was written can be read.
func (p *pipe) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended = true
		p.set(&p.writerProbes, time.Time{})
		p.send(0)
	}
}

// abandon ends the pipe from its reader's side.
func (p *pipe) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gone = true
	p.buf = nil
	p.head = 0
	p.flight = nil
	p.flying = 0
	p.set(&p.arrival, time.Time{})
	p.set(&p.readerProbes, time.Time{})
}

// conn is one end of a stream.
type conn struct {
	host          *Host
	local, remote netip.AddrPort
	in, out       *pipe
	peerMachine   int
	probesFor     time.Duration // see SetKeepAliveConfig; the network's lock guards it
}

var _ net.Conn = (*conn)(nil)

// pair makes a stream between two hosts. The network's lock is held.
func pair(a *Host, from netip.AddrPort, b *Host, to netip.AddrPort) (near, far *conn) {
	ab := a.net.route(a.machine, b.machine)
	ba := a.net.route(b.machine, a.machine)
	there := newPipe(ab, ba)
	back := newPipe(ba, ab)
	near = &conn{host: a, local: from, remote: to, in: back, out: there, peerMachine: b.machine}
	far = &conn{host: b, local: to, remote: from, in: there, out: back, peerMachine: a.machine}
	return near, far
}

// Read reads from the stream.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.in.take(b)
	return n, c.wrap("read", err)
}

// Write writes all of b.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.out.put(b)
	return n, c.wrap("write", err)
}

func (c *conn) wrap(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return opError(op, "tcp", c.RemoteAddr(), err)
}

// Close closes both directions; what was written can still be read.
func (c *conn) Close() error {
	c.host.close(c)
	return nil
}

func (c *conn) shut() {
	c.out.end()
	c.in.abandon()
	_ = c.SetDeadline(time.Time{}) // no timer outlives the stream
}

// CloseWrite ends the stream in one direction.
func (c *conn) CloseWrite() error {
	c.out.end()
	return nil
}

// LocalAddr returns this end's address.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns the other end's address.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline bounds reads and writes.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline bounds reads.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	c.in.set(&c.in.read, t)
	return nil
}

// SetWriteDeadline bounds writes.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.set(&c.out.write, t)
	return nil
}
