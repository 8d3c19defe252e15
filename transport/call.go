package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Pending is a call in flight.
type Pending struct {
	c    *clientConn
	id   uint64
	done chan result // capacity 1

	// Guarded by the connection's mutex.
	queued  bool   // the request was queued, so the field at is set
	at      uint64 // offset of the request in the connection's stream
	settled bool   // the result was sent on done
}

// settle gives the call its result, unless it has one.
func (p *Pending) settle(r result) {
	if !p.settled {
		p.settled = true
		p.done <- r
	}
}

type result struct {
	data []byte
	err  error
}

// Call sends req to the node at addr and waits for the answer. All calls to an address share one connection, and
// requests leave in the order of the calls. req may be reused when Call returns.
//
// The error wraps ErrUnreachable if nothing was sent, and ErrUnknownOutcome if no answer came. A *RemoteError is an
// error that the peer's handler has returned.
func (t *Transport) Call(ctx context.Context, addr string, m Method, req []byte) ([]byte, error) {
	p, err := t.Begin(ctx, addr, m, req)
	if err != nil {
		return nil, err
	}
	return p.Wait(ctx)
}

// Begin queues a call and returns without waiting for the answer, so that one goroutine can have several calls in
// flight in a fixed order. Its errors wrap ErrUnreachable, except ErrTooLarge.
func (t *Transport) Begin(ctx context.Context, addr string, m Method, req []byte) (*Pending, error) {
	if len(req) > MaxMessage {
		return nil, fmt.Errorf("request of %d bytes: %w", len(req), ErrTooLarge)
	}
	id, addr := Target(addr)
	for {
		c, err := t.connect(ctx, addr)
		if err == nil {
			err = expect(id, c.conn.peer, addr)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrUnreachable, addr, err)
		}
		p, err := c.begin(ctx, m, req)
		if err == nil {
			return p, nil
		}
		if ctx.Err() != nil || t.ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrUnreachable, addr, err)
		}
		// The connection ended after connect returned, and nothing of the request was queued: retry.
	}
}

// Wait waits for the answer. It must be called exactly once.
func (p *Pending) Wait(ctx context.Context) ([]byte, error) {
	select {
	case r := <-p.done:
		return r.data, r.err
	case <-ctx.Done():
	}
	if p.c.forget(p.id) {
		return nil, fmt.Errorf("%w: %w", ErrUnknownOutcome, ctx.Err())
	}
	r := <-p.done // the answer won the race
	return r.data, r.err
}

// clientConn is the calling side of an rpc connection.
type clientConn struct {
	conn   *Conn
	w      *frameWriter
	heard  atomic.Uint64 // frames read
	closed chan struct{} // closed when the connection ended and all calls have their result

	mu    sync.Mutex // guards the fields below
	calls map[uint64]*Pending
	next  uint64
	err   error
}

func newClientConn(conn *Conn) *clientConn {
	return &clientConn{
		conn: conn, w: newFrameWriter(conn), closed: make(chan struct{}), calls: make(map[uint64]*Pending),
	}
}

// begin registers and queues a request. An error means that it wasn't queued.
func (c *clientConn) begin(ctx context.Context, m Method, req []byte) (*Pending, error) {
	p := &Pending{c: c, done: make(chan result, 1)}
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return nil, c.err
	}
	c.next++
	p.id = c.next
	c.calls[p.id] = p
	c.mu.Unlock()

	at, err := c.w.request(ctx, frameHeader{typ: frameRequest, method: m, id: p.id, aux: timeoutMillis(ctx)}, req)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		delete(c.calls, p.id)
		return nil, err
	}
	p.at = at
	p.queued = true
	if c.err != nil {
		p.settle(c.lost(p)) // clientConn.end skipped this call, since it wasn't marked as queued yet
	}
	return p, nil
}

// timeoutMillis returns the time left until ctx's deadline in ms, rounded up; 0 means no deadline.
func timeoutMillis(ctx context.Context) uint32 {
	d, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	left := (time.Until(d) + time.Millisecond - 1) / time.Millisecond
	return uint32(min(max(left, 1), math.MaxUint32))
}

// forget drops a call and reports whether it was still waiting.
func (c *clientConn) forget(id uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.calls[id]
	delete(c.calls, id)
	return ok
}

// readLoop hands out answers until the connection ends.
func (c *clientConn) readLoop() error {
	r := bufio.NewReaderSize(c.conn, readBuffer)
	hear := func() { c.heard.Add(1) }
	for {
		f, payload, err := readFrame(r, hear)
		if err != nil {
			return err
		}
		hear()
		switch f.typ {
		case framePong: // hear has counted it, which is all that a pong is for
		case frameResponse:
			c.finish(f.id, result{data: payload})
		case frameError:
			c.finish(f.id, result{err: decodeRemoteError(payload)})
		default:
			return errors.New("the peer sent an unexpected frame type instead of an RPC response")
		}
	}
}

func (c *clientConn) finish(id uint64, r result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.calls[id]; p != nil {
		delete(c.calls, id)
		p.settle(r)
	}
}

// end closes the connection and fails the pending calls. It must be called once, after readLoop has returned, so that
// answers that arrived before the end are delivered.
func (c *clientConn) end(err error) {
	c.w.fail(err)
	_ = c.conn.Close()
	c.mu.Lock()
	c.err = err
	for _, p := range c.calls {
		if p.queued {
			p.settle(c.lost(p))
		}
	}
	clear(c.calls)
	c.mu.Unlock()
	close(c.closed)
}

// lost is the result of a call whose connection ended.
func (c *clientConn) lost(p *Pending) result {
	kind := ErrUnreachable
	if c.w.sent(p.at) {
		kind = ErrUnknownOutcome
	}
	return result{err: fmt.Errorf("%w: %s: %w", kind, c.conn.peer.ID, c.err)}
}
