package tunnel

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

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

// attempt is the result of trying one host. It has either conn or err.
type attempt struct {
	node  Node
	conn  net.Conn
	ready bool
	err   error
}

// connect returns a connection to a node that is ready. If there is none, any node that answers will do, because a
// node without a quorum can still tell what is wrong.
func (t *Tunnel) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(time.Hour, cancel) // starts to count when a node has answered
	defer giveUp.Stop()
	var best attempt
	var failed failures
	for a := range t.tryAll(ctx) {
		switch {
		case a.err != nil:
			failed = append(failed, a.err)
		case best.conn == nil:
			best = a
			giveUp.Reset(waitForReady)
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
		return nil, failed
	}
	t.beginAt(best.node, 0)
	return &hostConn{Conn: best.conn, node: best.node, opened: time.Now()}, nil
}

// tryAll tries one host after the other until ctx ends. The channel is closed after the last result.
func (t *Tunnel) tryAll(ctx context.Context) <-chan attempt {
	results := make(chan attempt)
	go func() {
		var tries sync.WaitGroup
		defer close(results)
		defer tries.Wait()
		for _, n := range t.order() {
			failed := make(chan struct{})
			tries.Go(func() {
				a := t.try(ctx, n)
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
func (t *Tunnel) try(ctx context.Context, n Node) attempt {
	h := n.Host
	conn := t.dial(t.life, h, n.Instance.AdminAddr())
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	keep := context.AfterFunc(ctx, func() { _ = conn.Close() })
	answered := make(chan struct{})
	checked := make(chan error, 1)
	go func() { checked <- t.check(ctx, n, answered) }()
	ready, err := probe(conn)
	close(answered)
	if err == nil {
		err = <-checked
	}
	if !keep() {
		return attempt{err: fmt.Errorf("%s: no answer in time", h)}
	}
	if err == nil {
		return attempt{node: n, conn: conn, ready: ready}
	}
	_ = conn.Close()
	switch {
	case strings.Contains(err.Error(), "open failed: connect failed"):
		err = errs.WithHint(fmt.Errorf("%s: no node listens on %s", h, n.Instance.AdminAddr()),
			"`systemctl status "+n.Instance.Name()+"` on the host says why, and `botnode setup` repairs it")
	case errors.Is(err, ssh.ErrNotForwarded):
		err = errs.WithHint(
			fmt.Errorf("%s: no node listens on %s, or sshd forbids forwarding", h, n.Instance.AdminAddr()),
			"`systemctl status "+n.Instance.Name()+"` on the host says why, and `botnode setup` repairs it; "+
				"if the node runs, "+ssh.HintForwarding)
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
		return false, fmt.Errorf("a program responds with %s, and isn't a node that serves plain HTTP", res.Status)
	}
	_, err = io.Copy(io.Discard, io.LimitReader(res.Body, maxProbeAnswer))
	return ready, err
}

// failures says for each host why it can't be used.
type failures []error

// Error implements error.
func (f failures) Error() string {
	var text strings.Builder
	text.WriteString("no node can be reached through ssh")
	for _, err := range f {
		text.WriteString("\n  " + err.Error())
	}
	return text.String()
}

// Unwrap returns the hosts' errors, and the error that tells a client that nothing was sent.
func (f failures) Unwrap() []error { return append([]error{errs.ErrUnreachable}, f...) }
