// Package cutnet is a network between the nodes of a test, over TCP on loopback, that can cut a node off and hold
// answers back.
package cutnet

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// patience bounds the wait for a dialler's name.
const patience = 10 * time.Second

// ErrCut is returned for a dial from or to a node that is cut off.
var ErrCut = errors.New("cut off")

// Net tracks the nodes' addresses and connections, and which nodes are cut off.
type Net struct {
	mu    sync.Mutex
	addrs map[string]string // address -> id
	cut   map[string]bool   // ids of the nodes that are cut off
	conns map[*conn]bool
	// held, if set, holds answers back until it is closed; holds counts them.
	held  <-chan struct{}
	holds int
}

// New returns a network without nodes.
func New() *Net {
	return &Net{addrs: map[string]string{}, cut: map[string]bool{}, conns: map[*conn]bool{}}
}

// Listen returns a node's end of the network, at an address of loopback.
func (n *Net) Listen(id, addr string) (*Node, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addrs[l.Addr().String()] = id
	return &Node{l, id, n}, nil
}

// Owner returns the node that last listened on addr, or "".
func (n *Net) Owner(addr string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addrs[addr]
}

// Connected reports whether none of the given nodes is cut off.
func (n *Net) Connected(ids ...string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !slices.ContainsFunc(ids, func(id string) bool { return n.cut[id] })
}

// Cut cuts a node off, both ways.
func (n *Net) Cut(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[id] = true
	for c := range n.conns {
		if c.from == id || c.to == id {
			_ = c.Conn.Close()
		}
	}
}

// Heal connects a node again.
func (n *Net) Heal(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cut, id)
}

// Hold delays the data that nodes read on connections they dialled, until release is closed.
func (n *Net) Hold(release <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.held = release
}

// Held returns how many answers were held back.
func (n *Net) Held() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.holds
}

// Node is a listener that dials, too.
type Node struct {
	net.Listener
	id  string
	net *Net
}

// Dial connects to another node and sends this node's id first.
func (l *Node) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	to := l.net.Owner(addr)
	if !l.net.Connected(l.id, to) {
		return nil, ErrCut
	}
	dialled, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return nil, err
	}
	if _, err := dialled.Write(append([]byte{byte(len(l.id))}, l.id...)); err != nil {
		return nil, errors.Join(err, dialled.Close())
	}
	c := &conn{dialled, l.net, l.id, to}
	l.net.mu.Lock()
	l.net.conns[c] = true
	l.net.mu.Unlock()
	if !l.net.Connected(l.id, to) { // it was cut meanwhile
		return nil, errors.Join(ErrCut, c.Close())
	}
	return c, nil
}

// conn is a connection that was dialled.
type conn struct {
	net.Conn
	net      *Net
	from, to string
}

// Read reads, and during a Hold blocks before it returns the data.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.net.mu.Lock()
	held := c.net.held
	if held != nil && n > 0 {
		c.net.holds++
	}
	c.net.mu.Unlock()
	if held != nil && n > 0 {
		<-held
	}
	return n, err
}

// Close closes the connection.
func (c *conn) Close() error {
	c.net.mu.Lock()
	delete(c.net.conns, c)
	c.net.mu.Unlock()
	return c.Conn.Close()
}

// accepted is an incoming connection, with the id that the dialler sent.
type accepted struct {
	net.Conn
	dialler string
}

// Dialler returns the id of the node that dialled an accepted connection, or "" if it sent none.
func Dialler(c net.Conn) string {
	a, _ := c.(accepted)
	return a.dialler
}

// Accept waits for a connection and reads the dialler's id, which has a one-byte length prefix. A
// connection that ends before that has no id.
func (l *Node) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	var name [256]byte
	_ = c.SetReadDeadline(time.Now().Add(patience))
	if _, err := io.ReadFull(c, name[:1]); err != nil {
		return accepted{Conn: c}, nil
	}
	named := name[1 : 1+name[0]]
	if _, err := io.ReadFull(c, named); err != nil {
		return accepted{Conn: c}, nil
	}
	return accepted{c, string(named)}, c.SetReadDeadline(time.Time{})
}
