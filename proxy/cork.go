package proxy

import (
	"bufio"
	"net"
	"net/http"
	"sync"
	"time"
)

// flushSize is how much is buffered before a write to the socket. Buffering pays, because a system call costs as much
// as all other work for a small event.
const flushSize = 64 << 10

// corkConn is a connection that buffers the writes between a call of cork and a call of flush. It sets the write
// deadlines itself, and ignores those of the WebSocket library. Otherwise the deadline of a control frame, which the
// reader goroutine may write, would cut short a message that is being written.
type corkConn struct {
	net.Conn

	mu      sync.Mutex // guards what follows; held while the socket is written to
	buf     []byte     // nil unless something is buffered
	corked  bool
	timeout time.Duration // for each write
}

// buffers is the pool of write buffers; an idle connection holds none.
var buffers = sync.Pool{New: func() any { b := make([]byte, 0, flushSize); return &b }}

// SetWriteDeadline implements net.Conn: it does nothing.
func (c *corkConn) SetWriteDeadline(time.Time) error { return nil }

// SetDeadline implements net.Conn for reads.
func (c *corkConn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// Write implements net.Conn.
func (c *corkConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.corked {
		return c.send(p)
	}
	if len(c.buf)+len(p) > flushSize {
		if err := c.drain(); err != nil {
			return 0, err
		}
		if len(p) >= flushSize {
			return c.send(p)
		}
	}
	if c.buf == nil {
		c.buf = (*buffers.Get().(*[]byte))[:0] //nolint:errcheck,forcetypeassert // the pool has nothing else
	}
	c.buf = append(c.buf, p...)
	return len(p), nil
}

// send writes to the socket. The lock is held.
func (c *corkConn) send(p []byte) (int, error) {
	_ = c.Conn.SetWriteDeadline(time.Now().Add(c.timeout)) // if the connection is closed, Write reports it
	return c.Conn.Write(p)
}

// drain sends the buffer. The lock is held.
func (c *corkConn) drain() error {
	if len(c.buf) == 0 {
		return nil
	}
	_, err := c.send(c.buf)
	c.buf = c.buf[:0]
	return err
}

// cork begins to buffer writes.
func (c *corkConn) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corked = true
}

// flush sends the buffer and stops buffering.
func (c *corkConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corked = false
	err := c.drain()
	if c.buf != nil {
		b := c.buf[:0]
		buffers.Put(&b)
		c.buf = nil
	}
	return err
}

// setTimeout sets the timeout of later writes.
func (c *corkConn) setTimeout(timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timeout = timeout
}

// corkWriter wraps the connection that an upgrade hijacks in a corkConn.
type corkWriter struct {
	http.ResponseWriter
	conn *corkConn // set by Hijack
}

// Hijack implements http.Hijacker.
func (w *corkWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	w.conn = &corkConn{Conn: conn, timeout: writeTimeout}
	return w.conn, rw, nil
}
