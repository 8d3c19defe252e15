// Package tunnel reaches the admin API of a cluster through ssh, at any host whose node answers.
package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Address stands in a request for any node of a Tunnel. A node checks that a request names loopback, but not the port.
const Address = "127.0.0.1:7201"

// URL is the base of the requests that go through a Tunnel.
const URL = "http://" + Address

// stayFor is how long a connection to a node without a leader is kept. If no node has a leader, a shorter time would
// make a command that polls log in to the hosts again and again.
const stayFor = 3 * time.Second

// Tunnel is an HTTP transport. Each of its connections is one ssh process.
//
// A new connection goes to the host that has answered last, or else to the next host that answers. A request is sent
// only after a node has answered on the connection, so no request fails because a host was down already. If a host
// fails during a request, or its node has lost the leader, the next request begins with another host.
type Tunnel struct {
	transport *http.Transport
	dial      func(context.Context, ssh.Host, string) net.Conn
	check     func(context.Context, Node, <-chan struct{}) error
	life      context.Context //nolint:containedctx // connections outlive the requests that have opened them
	close     context.CancelFunc

	mu    sync.Mutex // guards nodes
	nodes []Node     // in the order in which they are tried
}

// hostConn is a connection to the node of a host.
type hostConn struct {
	net.Conn
	node   Node
	opened time.Time
}

// New returns a Tunnel to one or more nodes. It connects at its first request.
func New(nodes ...Node) *Tunnel {
	t := &Tunnel{dial: ssh.Dial, check: checkAccount, nodes: slices.Clone(nodes)}
	t.life, t.close = context.WithCancel(context.Background())
	t.transport = &http.Transport{
		DialContext: t.connectPatiently, MaxIdleConnsPerHost: 6, IdleConnTimeout: time.Minute,
	}
	return t
}

// Close ends all connections.
func (t *Tunnel) Close() {
	t.close()
	t.CloseIdleConnections()
}

// CloseIdleConnections ends the connections that no request uses. The Tunnel can still be used.
func (t *Tunnel) CloseIdleConnections() { t.transport.CloseIdleConnections() }

// RoundTrip implements http.RoundTripper. It repeats a read whose host has failed, because a read changes nothing.
func (t *Tunnel) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := t.send(req)
	hostFailed := err != nil && !errors.Is(err, errs.ErrUnreachable) && req.Context().Err() == nil
	if hostFailed && req.Method == http.MethodGet {
		return t.send(req)
	}
	return res, err
}

// send sends a request. If its host fails or is of no use, send makes the next request begin with another.
func (t *Tunnel) send(req *http.Request) (*http.Response, error) {
	var used atomic.Pointer[hostConn]
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		conn, _ := got.Conn.(*hostConn)
		used.Store(conn)
	}}
	res, err := t.transport.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	conn := used.Load()
	if conn == nil {
		return res, err
	}
	failed := err != nil && !errors.Is(req.Context().Err(), context.Canceled)
	mayLeave := len(t.order()) > 1 && time.Since(conn.opened) >= stayFor
	useless := err == nil && lacksLeader(res) && mayLeave
	if failed || useless {
		t.beginAt(conn.node, 1)
		t.CloseIdleConnections() // includes conn, as soon as its response has been read
	}
	if failed && !errors.Is(err, errs.ErrUnreachable) && !errors.Is(err, ssh.ErrUnreachable) {
		err = fmt.Errorf("%s: %w", conn.node.Host, err) // the other errors name their hosts already
	}
	return res, err
}

// lacksLeader reports whether a response comes from a node that can't reach a leader.
func lacksLeader(res *http.Response) bool {
	refused := res.StatusCode == http.StatusServiceUnavailable || res.StatusCode == http.StatusGatewayTimeout
	return refused || res.Header.Get("Botnode-Stale") == "true"
}

// order returns the nodes in the order in which they are tried.
func (t *Tunnel) order() []Node {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.nodes
}

// beginAt rotates the nodes, so that the first is the one that comes the given number of places after n.
func (t *Tunnel) beginAt(n Node, after int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.nodes, n) + after
	t.nodes = slices.Concat(t.nodes[i:], t.nodes[:i])
}
