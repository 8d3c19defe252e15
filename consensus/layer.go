package consensus

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// errDial marks an error of dialling, as opposed to one on an open connection.
var errDial = errors.New("dial failed")

type dialError struct{ cause error }

func (e dialError) Error() string   { return e.cause.Error() }
func (e dialError) Unwrap() []error { return []error{errDial, e.cause} }

// layer adapts a StreamLayer to raft. Its Close closes all connections. Raft itself leaves accepted connections open
// and waits for requests in flight, which would make a shutdown take seconds.
//
// The layer also knows when all that a peer has sent has been read: see drained.
type layer struct {
	StreamLayer
	// peer returns the node that opened a connection, or "" if unknown.
	peer func(net.Conn) string
	// timeout is Options.RPCTimeout.
	timeout time.Duration

	// handlers counts accepted connections that raft's handlers still hold.
	handlers sync.WaitGroup

	mu     sync.Mutex
	closed bool
	conns  map[*layerConn]struct{}
	// waiting holds the channels that drained returned, by peer.
	waiting map[string][]chan struct{}
}

var _ raft.StreamLayer = (*layer)(nil)

func newLayer(inner StreamLayer, peer func(net.Conn) string, timeout time.Duration) *layer {
	if peer == nil {
		peer = func(net.Conn) string { return "" }
	}
	return &layer{
		StreamLayer: inner, peer: peer, timeout: timeout,
		conns: make(map[*layerConn]struct{}), waiting: make(map[string][]chan struct{}),
	}
}

// Accept returns the next connection.
func (l *layer) Accept() (net.Conn, error) {
	c, err := l.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return l.track(c, true)
}

// Dial opens a connection. It fails at once after Close: raft can't stop while its disk hangs, and would keep dialing
// its peers.
func (l *layer) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	l.mu.Lock()
	closed := l.closed
	l.mu.Unlock()
	if closed {
		return nil, dialError{net.ErrClosed}
	}
	c, err := l.StreamLayer.Dial(string(addr), timeout)
	if err != nil {
		return nil, dialError{err}
	}
	return l.track(&requestConn{Conn: c, timeout: timeout}, false)
}

// track registers a connection, so that Close can close it and drained can wait for it.
func (l *layer) track(c net.Conn, accepted bool) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	tc := &layerConn{Conn: c, layer: l}
	if accepted {
		l.handlers.Add(1)
		tc.peer = l.peer(c)
		tc.Conn = &acceptedConn{Conn: c, timeout: l.timeout}
		tc.left = sync.OnceFunc(l.handlers.Done)
	}
	l.conns[tc] = struct{}{}
	return tc, nil
}

// Close closes the listener and all connections.
func (l *layer) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	l.closed = true
	conns := l.conns
	l.conns = make(map[*layerConn]struct{})
	for peer := range l.waiting {
		l.release(peer)
	}
	l.mu.Unlock()
	err := l.StreamLayer.Close()
	for c := range conns {
		_ = c.Conn.Close()
	}
	return err
}

// handlersTimeout bounds wait.
const handlersTimeout = time.Second

// wait waits, after Close, until raft's handlers of accepted connections have ended. Raft doesn't wait for them, and
// they would write to a log that is closed.
func (l *layer) wait() { waitAtMost(&l.handlers, handlersTimeout) }

// waitAtMost waits for wg, but no longer than limit.
func waitAtMost(wg *sync.WaitGroup, limit time.Duration) {
	ended := make(chan struct{})
	go func() {
		wg.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(limit):
	}
}

// drained returns a channel that is closed once no connection from peer is open. Raft's handlers close a connection
// after reading and answering all of it, so by then everything that a dead peer sent has taken effect.
func (l *layer) drained(peer string) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	ch := make(chan struct{})
	l.waiting[peer] = append(l.waiting[peer], ch)
	if !l.open(peer) {
		l.release(peer)
	}
	return ch
}

// open reports whether a connection from peer is open. The caller holds l.mu.
func (l *layer) open(peer string) bool {
	for c := range l.conns {
		if c.left != nil && c.peer == peer {
			return true
		}
	}
	return false
}

// release ends the waits for a peer's connections to drain. The caller holds l.mu.
func (l *layer) release(peer string) {
	for _, ch := range l.waiting[peer] {
		close(ch)
	}
	delete(l.waiting, peer)
}

// layerConn is a connection that its layer tracks until it is closed.
type layerConn struct {
	net.Conn
	layer *layer
	peer  string // the dialing node, for an accepted connection
	// left tells the layer that the handler has ended. Nil for a connection that was dialled.
	left func()
}

// Close closes the connection and forgets it.
func (c *layerConn) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.conns, c)
	if !c.layer.open(c.peer) {
		c.layer.release(c.peer)
	}
	c.layer.mu.Unlock()
	if c.left != nil {
		c.left()
	}
	return c.Conn.Close()
}

// acceptedConn is an accepted connection that fails if a request stops arriving halfway. Raft reads a snapshot in its
// main loop, without a deadline. If the sender's machine died meanwhile, this node would neither vote nor follow
// another leader until TCP gives up. Raft uses a connection from one goroutine at a time.
type acceptedConn struct {
	net.Conn
	timeout     time.Duration
	inRequest   bool // bytes have arrived since the last response
	hasDeadline bool
}

// Read waits without a limit for the first bytes of a request. For any further bytes it waits no longer than c.timeout.
func (c *acceptedConn) Read(b []byte) (int, error) {
	if c.inRequest || c.hasDeadline {
		var deadline time.Time
		if c.inRequest {
			deadline = time.Now().Add(c.timeout)
		}
		if err := c.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		c.hasDeadline = c.inRequest
	}
	n, err := c.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = c.Close() // or else raft would wait once more for the rest, and then for the next request
	}
	c.inRequest = c.inRequest || n > 0
	return n, err
}

// Write sends a response, which ends the request.
func (c *acceptedConn) Write(b []byte) (int, error) {
	c.inRequest = false
	return c.Conn.Write(b)
}

// writeStep is how many bytes of a request must be written within each timeout.
const writeStep = 64 << 10

// requestConn is a dialled connection whose deadline moves on while a large request is being written. Raft sets one
// deadline for a whole request, and an entry can't be split. So without this, an entry that takes longer than the
// timeout to send would never arrive. Raft uses a connection from one goroutine at a time.
type requestConn struct {
	net.Conn
	timeout  time.Duration
	deadline time.Time
}

// SetDeadline sets the deadline of a request.
func (c *requestConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// Write writes b in pieces of writeStep bytes, and moves the deadline to a whole timeout after each full piece.
func (c *requestConn) Write(b []byte) (written int, err error) {
	for step := range slices.Chunk(b, writeStep) {
		n, err := c.Conn.Write(step)
		written += n
		if next := time.Now().Add(c.timeout); err == nil && n == writeStep && next.After(c.deadline) {
			err = c.SetDeadline(next)
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
