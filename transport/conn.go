package transport

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Peer identifies the other end of a connection, as given in the handshake.
type Peer struct {
	ID          string
	Incarnation uint64
	Addr        string // the address that it advertises
}

// Conn is a connection after its handshake. Raft and gossip get connections of this type.
type Conn struct {
	net.Conn
	peer    Peer
	release func() // unregisters the connection
	once    sync.Once
	// asked is the time of the last write, relative to began, or 0 if a read has followed it.
	asked atomic.Int64
	// answerLimit is not 0 while the connection may be dead. It is how long the next write then waits for an answer.
	answerLimit atomic.Int64
}

// began is the time from which Conn.asked is measured.
var began = time.Now()

// Write writes, and notes that an answer is awaited.
func (c *Conn) Write(b []byte) (int, error) {
	c.asked.Store(int64(time.Since(began)))
	if limit := time.Duration(c.answerLimit.Load()); limit != 0 {
		time.AfterFunc(limit, c.closeIfUnanswered)
	}
	return c.Conn.Write(b)
}

// closeIfUnanswered closes a connection that may be dead, unless it has had an answer meanwhile.
func (c *Conn) closeIfUnanswered() {
	if c.answerLimit.Load() != 0 {
		_ = c.Close()
	}
}

// Read reads. Any data counts as an answer.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.asked.Store(0)
		c.answerLimit.Store(0)
	}
	return n, err
}

// waits reports whether the last write is at least d old and still unanswered.
func (c *Conn) waits(d time.Duration) bool {
	at := c.asked.Load()
	return at != 0 && time.Since(began)-time.Duration(at) >= d
}

// Peer returns who is at the other end.
func (c *Conn) Peer() Peer { return c.peer }

// Close closes the connection.
func (c *Conn) Close() error {
	c.once.Do(c.release)
	return c.Conn.Close()
}

// registry tracks which incarnation of each node is connected. An incarnation is one process of a node, and its number
// rises with each start. The registry admits a newer incarnation, rejects an older one, and detects two processes that
// share an id. Entries live as long as their connections.
type registry struct {
	mu      sync.Mutex
	entries map[string]*registered
}

type registered struct {
	peer Peer
	refs int
}

// verdict is the result of admit.
type verdict int

const (
	admitted verdict = iota
	stale            // a newer incarnation is connected
	doubtful         // an older incarnation is connected from another address, and may still be alive
)

// admit registers a connection of p. With force, an older incarnation is replaced even if it has another address. known
// is the peer that is on record afterwards.
func (r *registry) admit(p Peer, force bool) (release func(), known Peer, v verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[p.ID]; e != nil {
		switch {
		case p.Incarnation < e.peer.Incarnation:
			return nil, e.peer, stale
		case p.Incarnation == e.peer.Incarnation:
			e.refs++
			return r.releaser(e), p, admitted
		case p.Addr != e.peer.Addr && !force:
			// At the same address there is no doubt: that p holds the port proves that the older process is gone.
			return nil, e.peer, doubtful
		}
	}
	e := &registered{peer: p, refs: 1}
	r.entries[p.ID] = e
	return r.releaser(e), p, admitted
}

// releaser returns the function that unregisters one connection of e. The entry is removed with its last connection.
func (r *registry) releaser(e *registered) func() {
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		e.refs--
		if e.refs == 0 && r.entries[e.peer.ID] == e {
			delete(r.entries, e.peer.ID)
		}
	}
}
