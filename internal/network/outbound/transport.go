package outbound

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"
)

const (
	// pingAfter is how long an HTTP/2 connection may be silent before it gets a ping. Unlike TCP's probes, a ping
	// passes through a proxy.
	pingAfter = 5 * time.Second
	// maxSmallBody is the size in bytes above which a request is an upload.
	maxSmallBody = 32 << 10
)

// Transport sends HTTP requests on the connections of Dialer. All small requests to a host that speaks HTTP/2 share
// one connection, which also fails if a ping gets no answer.
//
// An upload gets a connection to itself, in HTTP/1.1. On a shared connection, pings and small requests would wait
// behind the upload, and on a slow line the late ping would end the connection.
type Transport struct {
	small, uploads *http.Transport
}

var _ http.RoundTripper = (*Transport)(nil)

// Defaults returns a copy of http.DefaultTransport, to be passed to NewTransport. If dial isn't nil, the copy uses it
// to connect.
func Defaults(dial DialFunc) *http.Transport {
	settings := &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
	if usual, ok := http.DefaultTransport.(*http.Transport); ok { // a bot's program may have replaced it
		settings = usual.Clone()
	}
	if dial != nil {
		settings.DialContext = dial
	}
	return settings
}

// NewTransport returns a Transport that copies its settings from settings. It sends no requests through settings
// itself.
func NewTransport(settings *http.Transport) *Transport {
	small := settings.Clone()
	small.DialContext = Dialer(dialOf(settings))
	small.HTTP2 = &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: maxSilence}

	uploads := settings.Clone()
	uploads.DialContext = small.DialContext
	uploads.Protocols = new(http.Protocols)
	uploads.Protocols.SetHTTP1(true)
	if uploads.TLSClientConfig != nil {
		uploads.TLSClientConfig.NextProtos = nil // Clone has copied the offer of HTTP/2
	}
	return &Transport{small: small, uploads: uploads}
}

// dialOf returns the function with which a transport would connect, or nil for the usual one.
func dialOf(settings *http.Transport) DialFunc {
	withoutContext := settings.Dial //nolint:staticcheck // programs still set it, for a SOCKS proxy above all
	if settings.DialContext != nil || withoutContext == nil {
		return settings.DialContext
	}
	return func(_ context.Context, network, addr string) (net.Conn, error) { return withoutContext(network, addr) }
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	connections := t.small
	if isUpload(req) {
		connections = t.uploads
	}
	res, err := connections.RoundTrip(req)
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Timeout() {
		// Whatever has dropped this connection has probably dropped the idle connections too, and a repeated request
		// would use one of them.
		t.CloseIdleConnections()
	}
	return res, err
}

// isUpload reports whether a request's body is large, or of unknown length.
func isUpload(req *http.Request) bool {
	hasBody := req.Body != nil && req.Body != http.NoBody
	unknownLength := req.ContentLength <= 0
	large := req.ContentLength > maxSmallBody
	return hasBody && (unknownLength || large)
}

// CloseIdleConnections closes the connections that no request uses.
func (t *Transport) CloseIdleConnections() {
	t.small.CloseIdleConnections()
	t.uploads.CloseIdleConnections()
}
