package transport

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// Two kinds of process outside the cluster may send one request and get one answer: a stranger, which has no
// certificate yet and asks for one, and a foreign node, which belongs to another cluster. Their requests reach only
// Options.OnStranger and Options.OnForeign.
const (
	maxStrangerMessage = 64 << 10
	maxStrangers       = 16 // at a time
	maxStrangersOfHost = 4  // per host, so that one silent host can't lock the others out
	strangerTimeout    = 15 * time.Second
)

// outside reports whether this kind of connection comes from outside of the cluster: from a stranger or a foreign node.
func (k kind) outside() bool { return k == kindStranger || k == kindForeign }

// AskAsStranger sends one request to the node at addr, over TLS and without a client certificate. verify checks the
// other end's chain before anything is sent.
func (t *Transport) AskAsStranger(
	ctx context.Context, addr string, verify func([]*x509.Certificate) error, req []byte,
) ([]byte, error) {
	return t.askOnce(ctx, addr, kindStranger, func(ctx context.Context, raw net.Conn) (net.Conn, error) {
		return dialTLS(ctx, raw, addr, baseTLS(), verify)
	}, req)
}

// AskForeign sends one request to a node of another cluster at addr. The other end isn't authenticated, so req must not
// contain secrets.
func (t *Transport) AskForeign(ctx context.Context, addr string, req []byte) ([]byte, error) {
	return t.AskAnyCluster(ctx, addr, t.opts.Credentials != nil, req)
}

// AskAnyCluster is AskForeign for a cluster that may differ from this node's in whether it uses TLS.
func (t *Transport) AskAnyCluster(ctx context.Context, addr string, useTLS bool, req []byte) ([]byte, error) {
	return t.askOnce(ctx, addr, kindForeign, func(ctx context.Context, raw net.Conn) (net.Conn, error) {
		if !useTLS {
			return raw, nil
		}
		return dialTLS(ctx, raw, addr, baseTLS(), func([]*x509.Certificate) error { return nil })
	}, req)
}

// askOnce makes a connection for one request and its answer.
func (t *Transport) askOnce(
	ctx context.Context, addr string, k kind, wrap func(context.Context, net.Conn) (net.Conn, error), req []byte,
) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, strangerTimeout)
	defer cancel()
	stop := context.AfterFunc(t.ctx, cancel)
	defer stop()
	raw, err := t.opts.Network.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer func() { _ = raw.Close() }()
	cut := context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	defer cut()
	c, err := wrap(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	if _, err := c.Write(t.header(k, "").append(nil)); err != nil {
		return nil, err
	}
	h, err := readHeader(c)
	if err != nil {
		return nil, asRefusal(addr, err)
	}
	if h.kind != answerOK {
		return nil, &RefusedError{Reason: h.kind.reason(), Addr: addr, Message: h.note}
	}
	if err := writeMessage(c, req); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
	res, err := readMessage(c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
	return res, nil
}

// serveOnce answers one request and hangs up.
func (t *Transport) serveOnce(c *Conn, serve func(context.Context, Peer, string, []byte) []byte) {
	defer func() { _ = c.Close() }()
	host := remoteHost(c)
	if !t.outsiders.enter(host, maxStrangersOfHost) {
		return
	}
	defer t.outsiders.leave(host)
	defer t.strangers.Add(-1)
	if t.strangers.Add(1) > maxStrangers {
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, strangerTimeout)
	defer cancel()
	if c.SetDeadline(time.Now().Add(strangerTimeout)) != nil {
		return
	}
	req, err := readMessage(c)
	if err != nil {
		return
	}
	_ = writeMessage(c, serve(ctx, c.Peer(), host, req))
}

// remoteHost is the address of the other end without its port.
func remoteHost(c net.Conn) string {
	host, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		return c.RemoteAddr().String()
	}
	return host
}

var errStrangerMessage = errors.New("message too large")

func writeMessage(w io.Writer, b []byte) error {
	if len(b) > maxStrangerMessage {
		return errStrangerMessage
	}
	out := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))) //nolint:gosec // bounded above
	_, err := w.Write(append(out, b...))
	return err
}

func readMessage(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxStrangerMessage {
		return nil, errStrangerMessage
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}
