package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"os"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/internal/network/outbound"
)

const (
	// refillEvery is the least time between two checks of a spare connection, and so between two dials for it. It also
	// bounds such a dial.
	refillEvery = 5 * time.Second
	// checkFor is how long a check reads from a spare connection, to see whether the server has closed it.
	checkFor = time.Millisecond
)

// Spare holds a connection to a gateway that has done its TCP and TLS handshakes, and nothing else. It saves the next
// Dial two round trips. The zero value is empty. Refill and Close are for one goroutine; Dial may run beside them.
type Spare struct {
	open       atomic.Pointer[spareConn] // whoever swaps it for nil has the connection
	refilledAt time.Time
}

type spareConn struct {
	net.Conn
	url string
}

// Refill opens a connection to o.URL, unless the spare has one that still works. It uses only the options that say how
// the gateway is reached, and opens no connection through a proxy. A failure is left for a real Dial to report.
func (s *Spare) Refill(ctx context.Context, o Options) {
	if time.Since(s.refilledAt) < refillEvery {
		return
	}
	s.refilledAt = time.Now()
	nc := s.take(o.URL)
	if nc != nil && !isIdle(nc) {
		closeSocket(nc)
		nc = nil
	}
	if nc == nil {
		nc = dialSpare(ctx, o)
	}
	if nc != nil {
		s.open.Store(&spareConn{nc, o.URL})
	}
}

// Close closes the spare's connection, if it has one.
func (s *Spare) Close() {
	if c := s.open.Swap(nil); c != nil {
		closeSocket(c.Conn)
	}
}

// take removes and returns the connection if it leads to the gateway at url. Otherwise it returns nil.
func (s *Spare) take(url string) net.Conn {
	if s == nil {
		return nil
	}
	c := s.open.Swap(nil)
	if c == nil {
		return nil
	}
	if c.url != url {
		closeSocket(c.Conn)
		return nil
	}
	return c.Conn
}

// isIdle reports whether a connection is open, and the server has sent nothing on it.
func isIdle(nc net.Conn) bool {
	if nc.SetReadDeadline(time.Now().Add(checkFor)) != nil {
		return false
	}
	_, err := nc.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded) && nc.SetReadDeadline(time.Time{}) == nil
}

// dialSpare returns a connection that is ready for the WebSocket handshake, or nil.
func dialSpare(ctx context.Context, o Options) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, refillEvery)
	defer cancel()
	o.fillNetwork()
	addr, err := o.address()
	if err != nil {
		return nil
	}
	if proxy, err := proxyFor(o, addr); proxy != nil || err != nil {
		return nil
	}
	u, _ := url.Parse(addr) // address has parsed it
	port := map[string]string{"ws": "80", "wss": "443"}[u.Scheme]
	nc, err := outbound.Dialer(o.NetDial)(ctx, "tcp", hostPort(u, port))
	if err != nil {
		return nil
	}
	if u.Scheme == "ws" {
		return nc
	}
	config := cmp.Or(o.TLS, new(tls.Config)).Clone()
	config.ServerName = cmp.Or(config.ServerName, u.Hostname())
	secured := tls.Client(nc, config)
	if secured.HandshakeContext(ctx) != nil {
		closeSocket(nc)
		return nil
	}
	return secured
}
