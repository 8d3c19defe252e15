// Package restclient builds disgo REST clients on top of a node's limiter: one for a handler's run, whose repeated
// requests are recognized as repeats, and one for everything else.
package restclient

import (
	"net/http"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/payload"
)

// New returns a client for requests outside handlers. trip adds the bot's token, and api is the
// API's address.
func New(trip http.RoundTripper, api string, opts ...disgorest.ClientConfigOpt) disgorest.Rest {
	return disgorest.New(plainClient{Options(opts).client(trip, api)}, MentionsUnset())
}

// plainClient rejects requests whose parameters would change the route.
type plainClient struct{ disgorest.Client }

// Do implements disgo's rest.Client.
func (p plainClient) Do(endpoint *disgorest.CompiledEndpoint, body, into any, opts ...disgorest.RequestOpt) error {
	var err error
	if endpoint, err = checkedEndpoint(endpoint); err != nil {
		return err
	}
	return p.Client.Do(endpoint, body, payload.Result(into), opts...)
}

// checkedEndpoint returns the endpoint with a path that is safe to send, or an error. disgo inserts values
// into paths unescaped, so some values would select another route.
func checkedEndpoint(endpoint *disgorest.CompiledEndpoint) (*disgorest.CompiledEndpoint, error) {
	out := *endpoint
	var err error
	out.URL, err = rest.CheckPath(endpoint.Endpoint.Route, endpoint.URL)
	return &out, err
}
