package gateway

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/internal/network/outbound"
)

// spareHeadStart is how long the handshake on a spare connection runs before a new connection is tried beside it. The
// spare may have broken without notice.
const spareHeadStart = 250 * time.Millisecond

// openWebSocket makes the WebSocket connection, on the spare connection if there is one that works.
func openWebSocket(ctx context.Context, o Options, addr string) (*websocket.Conn, error) {
	spare := o.Spare.take(o.URL)
	if spare == nil {
		return handshake(ctx, o, addr, nil)
	}
	// cancel stops both handshakes. It is called when the one on the spare has succeeded, or the other one has ended.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The second handshake begins when headStart is done: after its time, or when the first one has failed.
	headStart, endHeadStart := context.WithTimeout(ctx, spareHeadStart)
	defer endHeadStart()
	onSpare := make(chan *websocket.Conn, 1) // nil after a failure
	go func() {
		ws, err := handshake(ctx, o, addr, spare)
		if err == nil {
			cancel()
		}
		endHeadStart()
		onSpare <- ws
	}()
	<-headStart.Done()
	var fresh *websocket.Conn
	err := ctx.Err()
	if err == nil {
		fresh, err = handshake(ctx, o, addr, nil)
	}
	cancel()
	ws := <-onSpare
	if ws == nil {
		closeSocket(spare)
		return fresh, err
	}
	if fresh != nil { // both have succeeded at the same moment
		closeSocket(fresh.NetConn())
	}
	return ws, nil
}

// handshake makes the WebSocket connection on spare, or on a new connection if spare is nil.
func handshake(ctx context.Context, o Options, addr string, spare net.Conn) (*websocket.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, o.HandshakeTimeout)
	defer cancel()
	var stop func() bool
	// The dialer honors the context's deadline, but not its cancellation.
	closeOnCancel := func(nc net.Conn) { stop = context.AfterFunc(ctx, func() { closeSocket(nc) }) }
	d := websocket.Dialer{TLSClientConfig: o.TLS, ReadBufferSize: 64 << 10, WriteBufferSize: MaxPayload + 64}
	if spare != nil {
		closeOnCancel(spare)
		d.NetDialContext = func(context.Context, string, string) (net.Conn, error) { return spare, nil }
		d.NetDialTLSContext = d.NetDialContext
	} else {
		d.NetDialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			// Heartbeats would notice a dropped connection only after 41 to 82 s. A false alarm costs a RESUME.
			nc, err := outbound.Dialer(o.NetDial)(ctx, network, addr)
			if err == nil {
				closeOnCancel(nc)
			}
			return nc, err
		}
		if err := useProxy(&d, o, addr); err != nil {
			return nil, fmt.Errorf("gateway handshake: %w", err)
		}
	}
	ws, resp, err := d.DialContext(ctx, addr, http.Header{"User-Agent": {o.UserAgent}})
	if stop != nil && !stop() && err == nil {
		_ = ws.NetConn().Close()
		err = ctx.Err()
	}
	if err != nil {
		return nil, handshakeError(ctx, resp, err)
	}
	// The default handler echoes the code that was received. An echoed 1000 or
	// 1001 would end the session.
	ws.SetCloseHandler(func(int, string) error { return nil })
	ws.SetReadLimit(o.MaxMessage)
	return ws, nil
}

// handshakeError explains a failed handshake. resp is the server's HTTP response, or nil.
func handshakeError(ctx context.Context, resp *http.Response, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("gateway handshake: %w", ctx.Err())
	}
	if resp == nil {
		return fmt.Errorf("gateway handshake: %w", err)
	}
	err = fmt.Errorf("gateway handshake: http status %d: %w", resp.StatusCode, err)
	if resp.StatusCode != http.StatusTooManyRequests && resp.StatusCode != http.StatusForbidden {
		return err
	}
	seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 32) // 0 unless it is a number
	return &RefusedError{error: err, RetryAfter: time.Duration(seconds) * time.Second}
}

// RefusedError is the error of Dial if the handshake was answered with 429 or 403.
type RefusedError struct {
	error
	// RetryAfter is the wait that the answer has asked for, or 0.
	RetryAfter time.Duration
}

// Unwrap returns the handshake's error.
func (e *RefusedError) Unwrap() error { return e.error }
