// Package tunnel reaches the admin API of a cluster through ssh, at any host whose node answers.
package tunnel

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/ssh"
)

// Address is where a node serves its admin API, as the node's own machine sees it.
const Address = "127.0.0.1:7201"

// URL is the base of the requests that go through a Tunnel.
const URL = "http://" + Address

const (
	// headStart is how long one host is tried alone, before the next host is tried beside it.
	headStart = 1500 * time.Millisecond
	// waitForReady is how long a node that is ready is still looked for, once a node that isn't ready has answered.
	waitForReady = 2 * headStart
	// probeTimeout bounds the login at a host together with its node's first answer.
	probeTimeout = 15 * time.Second
	// maxProbeAnswer bounds the body of that answer, in bytes.
	maxProbeAnswer = 4096
)

// Tunnel is an HTTP transport. Each of its connections is one ssh process.
//
// A new connection goes to the host that has answered last, or else to the next host that answers. A request is sent
// only after a node has answered on the connection, so a request never has to be repeated because a host is down.
type Tunnel struct {
	*http.Transport
	dial  func(context.Context, ssh.Host, string) (net.Conn, error)
	life  context.Context //nolint:containedctx // connections outlive the requests that have opened them
	close context.CancelFunc

	mu    sync.Mutex // guards hosts
	hosts []ssh.Host // in the order in which they are tried
}

// New returns a Tunnel to one or more hosts. It connects at its first request.
func New(hosts ...ssh.Host) *Tunnel {
	t := &Tunnel{dial: ssh.Dial, hosts: slices.Clone(hosts)}
	t.life, t.close = context.WithCancel(context.Background())
	t.Transport = &http.Transport{DialContext: t.connect, MaxIdleConnsPerHost: 6, IdleConnTimeout: time.Minute}
	return t
}

// Close ends all connections.
func (t *Tunnel) Close() {
	t.close()
	t.CloseIdleConnections()
}

// Skip makes the next request begin with another host. It is for a node that answers, but is of no use.
func (t *Tunnel) Skip() {
	t.mu.Lock()
	t.hosts = slices.Concat(t.hosts[1:], t.hosts[:1])
	t.mu.Unlock()
	t.CloseIdleConnections()
}

// order returns the hosts in the order in which they are tried.
func (t *Tunnel) order() []ssh.Host {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hosts
}

// prefer makes a host the first to be tried.
func (t *Tunnel) prefer(h ssh.Host) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.hosts, h)
	t.hosts = slices.Concat(t.hosts[i:], t.hosts[:i])
}

// attempt is the result of trying one host. It has either conn or err.
type attempt struct {
	host  ssh.Host
	conn  net.Conn
	ready bool
	err   error
}

// connect returns a connection to a node that is ready. If there is none, any node that answers will do, because a
// node without a quorum can still tell what is wrong.
func (t *Tunnel) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var best attempt
	var failures []error
	for a := range t.tryAll(ctx) {
		switch {
		case a.err != nil:
			failures = append(failures, a.err)
		case best.conn == nil:
			best = a
			defer time.AfterFunc(waitForReady, cancel).Stop()
		case a.ready && !best.ready:
			_ = best.conn.Close()
			best = a
		default:
			_ = a.conn.Close()
		}
		if best.ready {
			cancel()
		}
	}
	if best.conn == nil {
		// A client of the admin API knows by the operation "dial" that nothing was sent.
		return nil, &net.OpError{Op: "dial", Net: "ssh", Err: &Error{failures}}
	}
	t.prefer(best.host)
	return best.conn, nil
}

// tryAll tries one host after the other until ctx ends. The channel is closed after the last result.
func (t *Tunnel) tryAll(ctx context.Context) <-chan attempt {
	results := make(chan attempt)
	go func() {
		var tries sync.WaitGroup
		defer close(results)
		defer tries.Wait()
		for _, h := range t.order() {
			failed := make(chan struct{})
			tries.Go(func() {
				a := t.try(ctx, h)
				results <- a
				if !a.ready {
					close(failed)
				}
			})
			select {
			case <-failed:
			case <-time.After(headStart):
			case <-ctx.Done():
				return
			}
		}
	}()
	return results
}

// try connects to a host, and asks its node whether it is ready.
func (t *Tunnel) try(ctx context.Context, h ssh.Host) attempt {
	conn, err := t.dial(t.life, h, Address)
	if err != nil {
		return attempt{err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	keep := context.AfterFunc(ctx, func() { _ = conn.Close() })
	ready, err := probe(conn)
	if !keep() {
		return attempt{err: fmt.Errorf("%s: no answer in time", h)}
	}
	if err == nil {
		return attempt{host: h, conn: conn, ready: ready}
	}
	_ = conn.Close()
	switch {
	case strings.Contains(err.Error(), "open failed: connect failed"):
		err = errs.WithHint(fmt.Errorf("%s: no node listens on %s", h, Address),
			"`systemctl status botnode` on the host says why, and `botnode setup` repairs it")
	case !errors.Is(err, ssh.ErrUnreachable):
		err = fmt.Errorf("%s: %w", h, err)
	}
	return attempt{err: err}
}

// probe asks the node at the other end of conn whether it is ready. The request needs no token.
func probe(conn net.Conn) (ready bool, err error) {
	if _, err := io.WriteString(conn, "GET /readyz HTTP/1.1\r\nHost: "+Address+"\r\n\r\n"); err != nil {
		return false, err
	}
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return false, err
	}
	defer func() { _ = res.Body.Close() }()
	ready = res.StatusCode == http.StatusOK
	isNode := ready || res.StatusCode == http.StatusServiceUnavailable
	if !isNode {
		return false, fmt.Errorf("%s responds with %s, and isn't a node that serves plain HTTP", Address, res.Status)
	}
	_, err = io.Copy(io.Discard, io.LimitReader(res.Body, maxProbeAnswer))
	return ready, err
}

// Error says for each host why it can't be used.
type Error struct{ Failures []error }

// Error implements error.
func (e *Error) Error() string {
	var text strings.Builder
	text.WriteString("no node answers through ssh")
	for _, err := range e.Failures {
		text.WriteString("\n  " + err.Error())
	}
	return text.String()
}

// Unwrap returns the failures.
func (e *Error) Unwrap() []error { return e.Failures }
