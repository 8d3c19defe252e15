package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/network/sockowner"
)

// dial connects to addr and does the dialling side's handshake. Every error means that nothing but the hello was sent.
func (t *Transport) dial(ctx context.Context, addr string, k kind) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	stop := context.AfterFunc(t.ctx, cancel)
	defer stop()
	raw, err := t.dialHedged(ctx, addr)
	if err != nil {
		return nil, err
	}
	if !t.track(raw) {
		_ = raw.Close()
		return nil, ErrClosed
	}
	conn, err := t.sendHello(ctx, raw, addr, k)
	t.noteDialled(addr, err)
	if err != nil {
		t.untrack(raw)
		_ = raw.Close()
		return nil, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	return conn, nil
}

// hedgeEvery is the interval between parallel dials while none is answered.
const hedgeEvery = 250 * time.Millisecond

// dialHedged connects to addr. While nothing answers, it starts another dial every hedgeEvery, because the kernel
// retries only after one second and then after two, which would delay reconnecting to a node. The result is that of the
// first dial to finish.
func (t *Transport) dialHedged(ctx context.Context, addr string) (net.Conn, error) {
	type answer struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	attempt := func() {
		c, err := t.opts.Network.DialContext(ctx, "tcp", addr)
		select {
		case answers <- answer{c, err}:
		case <-ctx.Done():
			if err == nil {
				_ = c.Close()
			}
		}
	}
	wg.Go(attempt)
	again := time.NewTicker(hedgeEvery)
	defer again.Stop()
	for {
		select {
		case a := <-answers:
			return a.conn, a.err
		case <-again.C:
			wg.Go(attempt)
		case <-ctx.Done():
			return nil, fmt.Errorf("dial tcp %s: %w", addr, ctx.Err())
		}
	}
}

// sendHello sends the hello and reads the answer.
func (t *Transport) sendHello(ctx context.Context, raw net.Conn, addr string, k kind) (*Conn, error) {
	if err := t.checkAccount(raw, sockowner.CheckListener); err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	if err := raw.SetDeadline(deadline); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	wrapped, proven, err := t.wrapClient(ctx, raw, addr)
	if err != nil {
		stop()
		return nil, err
	}
	hello := t.header(k, "")
	if _, err := wrapped.Write(hello.append(nil)); err != nil {
		stop()
		return nil, err
	}
	h, err := readHeader(wrapped)
	if !stop() && err == nil {
		err = context.Cause(ctx) // the handshake succeeded, but the AfterFunc has expired the deadline
	}
	if err != nil {
		return nil, asRefusal(addr, err)
	}
	release, err := t.checkAnswer(h, addr, proven)
	if err != nil {
		return nil, err
	}
	conn := t.newConn(wrapped, raw, h, release)
	if err := raw.SetDeadline(time.Time{}); err != nil {
		release()
		return nil, err
	}
	return conn, nil
}

// asRefusal turns the error of an answer in another protocol into a refusal.
func asRefusal(addr string, err error) error {
	if errors.Is(err, errMagic) || errors.Is(err, errTLS) {
		return &RefusedError{Reason: ErrNotPeer, Addr: addr, Message: err.Error()}
	}
	return err
}

// checkAnswer checks the answer to this node's hello. It turns a refusal into an error, and otherwise registers the
// peer. proven is the node id in the peer's certificate.
func (t *Transport) checkAnswer(h header, addr, proven string) (func(), error) {
	switch {
	case h.kind > answerOK: // a refusal
		if h.version != protocolVersion {
			h.note = fmt.Sprintf("the peer uses protocol version %d, this node uses %d: upgrade the older one",
				h.version, protocolVersion)
		}
		return nil, &RefusedError{Reason: h.kind.reason(), Addr: addr, Message: h.note}
	case h.kind != answerOK || h.version != protocolVersion:
		return nil, &RefusedError{Reason: ErrNotPeer, Addr: addr, Message: "invalid handshake response"}
	case t.opts.Credentials != nil && h.id != proven:
		return nil, &RefusedError{
			Reason: ErrUntrusted, Addr: addr,
			Message: fmt.Sprintf("the certificate was issued to node %s, but the peer claims to be %s", proven, h.id),
		}
	}
	p := Peer{ID: h.id, Incarnation: h.incarnation, Addr: h.addr}
	// A peer that answered our dial is alive, so it replaces an older incarnation, but never a newer one.
	release, known, v := t.peers.admit(p, true)
	if v == stale {
		return nil, &RefusedError{Reason: ErrStaleIncarnation, Addr: addr, stale: p,
			Message: fmt.Sprintf("node %q has restarted and now runs at %s (start #%d); "+
				"this connection reached its old process (start #%d)",
				p.ID, known.Addr, known.Incarnation, p.Incarnation)}
	}
	return release, nil
}

// Probe connects to addr, learns who answers, and hangs up. If an outdated process answers, whose successor is already
// connected, Probe returns that process together with ErrStaleIncarnation, because the caller needs to know that it is
// alive.
func (t *Transport) Probe(ctx context.Context, addr string) (Peer, error) {
	c, err := t.dial(ctx, addr, kindRPC)
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.stale, err
	}
	if err != nil {
		return Peer{}, err
	}
	p := c.Peer()
	return p, c.Close()
}

// To combines a node's id and address into a target for Call and for streams. Nothing is sent to such a target if
// another node answers at the address. Nodes move, so a remembered address may now belong to another peer or to this
// node, and a vote or an entry must not be attributed to the wrong node.
func To(id, addr string) string { return id + "@" + addr }

// Target is the inverse of To. id is "" for a plain address.
func Target(to string) (id, addr string) {
	if id, addr, found := strings.Cut(to, "@"); found {
		return id, addr
	}
	return "", to
}

// expect returns an error if id is set and p is another node.
func expect(id string, p Peer, addr string) error {
	if id == "" || p.ID == id {
		return nil
	}
	return &RefusedError{Reason: ErrWrongPeer, Addr: addr, Message: "expected " + id + ", got " + p.ID}
}
