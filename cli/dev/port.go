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

// listener returns the port for one run of the node, or nil for a nil port. The previous one has been closed.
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
	// accepting has a reader for each call of Accept.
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
