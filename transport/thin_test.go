package transport

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"
)

// thinLine is a network whose dialled connections carry thinStep bytes in a millisecond, at most.
type thinLine struct{ kernel }

const thinStep = 2 << 10

type thinConn struct{ net.Conn }

func (l *thinLine) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := l.kernel.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return thinConn{c}, nil
}

func (c thinConn) Read(b []byte) (int, error) {
	<-time.After(time.Millisecond)
	return c.Conn.Read(b[:min(len(b), thinStep)])
}

func (c thinConn) Write(b []byte) (written int, err error) {
	for part := range slices.Chunk(b, thinStep) {
		<-time.After(time.Millisecond)
		n, err := c.Conn.Write(part)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// TestLargeCallKeepsItsLink: a request and its answer each take longer than a link may be silent.
func TestLargeCallKeepsItsLink(t *testing.T) {
	t.Parallel()
	w := listen(t, "w", func(o *Options) { o.Network = new(thinLine) })
	w.timing.silence, w.timing.cut = 1500*time.Millisecond, 1500*time.Millisecond
	w.Start()
	p := node(t, "peer", nil)
	p.Handle(1, func(_ context.Context, _ Peer, req []byte) ([]byte, error) { return req, nil })
	w.Watch(p.Addr(), "peer")
	const size = 5 << 20
	if answer, err := w.Call(t.Context(), p.Addr(), 1, make([]byte, size)); err != nil || len(answer) != size {
		t.Errorf("%d bytes, %v", len(answer), err)
	}
}
