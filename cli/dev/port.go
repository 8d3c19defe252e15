package dev

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// port is a socket that outlives the restarts of the node. If it were closed and bound again, another process could
// take it in between.
type port struct{ ln *net.TCPListener }

// listener returns a listener on the port for one run of the node, or nil if p is nil. The listener of the previous run
// must have been closed.
func (p *port) listener() net.Listener {
	if p == nil {
		return nil
	}
	_ = p.ln.SetDeadline(time.Time{}) // a closed socket fails in Accept
	return &portListener{TCPListener: p.ln}
}

func (p *port) close() error {
	if p == nil {
		return nil
	}
	return p.ln.Close()
}

// portListener is a listener whose Close leaves the socket open.
type portListener struct {
	*net.TCPListener
	closed atomic.Bool
	// accepting is read-locked during each call of Accept, so that Close can wait for those calls.
	accepting sync.RWMutex
}

// Accept implements net.Listener.
func (l *portListener) Accept() (net.Conn, error) {
	l.accepting.RLock()
	defer l.accepting.RUnlock()
	if l.closed.Load() {
		return nil, net.ErrClosed
	}
	conn, err := l.TCPListener.Accept()
	if err != nil && l.closed.Load() {
		return nil, net.ErrClosed
	}
	return conn, err
}

// Close ends the calls of Accept, and waits for them.
func (l *portListener) Close() error {
	if l.closed.Swap(true) {
		return nil
	}
	err := l.SetDeadline(time.Unix(1, 0))
	l.accepting.Lock()
	defer l.accepting.Unlock()
	return err
}
