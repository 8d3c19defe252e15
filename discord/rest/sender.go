package rest

import (
	"context"
	"net/http"
)

// Sender sends a request that has passed the limits, in place of the RoundTripper's own transport. connections is that
// transport, which the Sender may use.
type Sender func(req *http.Request, connections http.RoundTripper) (*http.Response, error)

type senderKey struct{}

// WithSender returns a context whose requests to the API are sent by s, at each try.
func WithSender(ctx context.Context, s Sender) context.Context {
	return context.WithValue(ctx, senderKey{}, s)
}

// transmit sends a request by the Sender of its context, or else by the transport.
func (t *RoundTripper) transmit(req *http.Request) (*http.Response, error) {
	if send, ok := req.Context().Value(senderKey{}).(Sender); ok {
		return send(req, t.transport)
	}
	return t.transport.RoundTrip(req)
}
