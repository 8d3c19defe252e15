package transport

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// client is the single rpc connection to an address, from the dial until the connection ends. It isn't reused: the next
// call creates a new client.
type client struct {
	t     *Transport
	addr  string
	ready chan struct{} // closed when conn or err is set
	conn  *clientConn
	err   error
}

// connect returns the connection to addr, dialing if there is none. The dial continues when ctx ends, since other
// callers may be waiting for it.
func (t *Transport) connect(ctx context.Context, addr string) (*clientConn, error) {
	t.mu.Lock()
	c := t.clients[addr]
	if c == nil {
		if t.closing {
			t.mu.Unlock()
			return nil, ErrClosed
		}
		c = &client{t: t, addr: addr, ready: make(chan struct{})}
		t.clients[addr] = c
		t.wg.Go(c.run)
	}
	t.mu.Unlock()
	select {
	case <-c.ready:
		return c.conn, c.err
	case <-ctx.Done():
		return nil, fmt.Errorf("connecting: %w", ctx.Err())
	}
}

// run dials, then serves the connection until it ends.
func (c *client) run() {
	conn, err := c.t.dial(c.t.ctx, c.addr, kindRPC)
	if err != nil {
		c.err = err
		c.leave()
		close(c.ready)
		return
	}
	c.conn = newClientConn(conn)
	close(c.ready)
	var writer sync.WaitGroup
	writer.Go(func() {
		// A failed write ends the connection, but the reader reports that, because answers may still be in flight. The
		// deadline stops the reader if none arrive.
		if c.conn.w.run() != nil {
			_ = conn.SetReadDeadline(time.Now().Add(drainTime))
		}
	})
	err = c.conn.readLoop()
	c.leave()
	c.conn.end(err)
	writer.Wait()
}

// drainTime is how long answers are read after a write has failed.
const drainTime = 20 * time.Millisecond

// leave unregisters the client, so that the next call dials again.
func (c *client) leave() {
	c.t.mu.Lock()
	defer c.t.mu.Unlock()
	delete(c.t.clients, c.addr)
}
