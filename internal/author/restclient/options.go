package restclient

import (
	"errors"
	"net/http"
	"net/url"
	"slices"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
)

// Options are an author's options for disgo's client. Whatever they say, the client uses the node's API address and
// rate limiter.
type Options []disgorest.ClientConfigOpt

// client returns disgo's client on top of a transport.
func (o Options) client(trip http.RoundTripper, api string) disgorest.Client {
	return disgorest.NewClient("", append(slices.Clip(o),
		disgorest.WithHTTPClient(&http.Client{Transport: trip}),
		disgorest.WithURL(api),
		disgorest.WithRateLimiter(disgorest.NewNoopRateLimiter()),
	)...)
}

// HTTPClient returns the HTTP client that the options give, or nil.
func (o Options) HTTPClient() *http.Client {
	opts := slices.Concat(Options{disgorest.WithHTTPClient(nil)}, o)
	// Replace disgo's own rate limiter, which would start a goroutine.
	opts = append(opts, disgorest.WithRateLimiter(disgorest.NewNoopRateLimiter()))
	return disgorest.NewClient("", opts...).HTTPClient()
}

// Through returns a transport whose requests first pass next, which is the node's limiter, and are then sent by client.
// So, as in disgo, the client's timeout doesn't include the wait for a rate limit. A client without a transport uses
// the node's connections.
func Through(client *http.Client, next http.RoundTripper) http.RoundTripper {
	if client == nil {
		return next
	}
	send := func(req *http.Request, connections http.RoundTripper) (*http.Response, error) {
		c := *client
		c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		if c.Transport == nil {
			c.Transport = connections
		}
		res, err := c.Do(req)
		if failed := (*url.Error)(nil); errors.As(err, &failed) {
			err = failed.Err // without the URL, which may have a token
		}
		return res, err
	}
	return transportFunc(func(req *http.Request) (*http.Response, error) {
		return next.RoundTrip(req.WithContext(rest.WithSender(req.Context(), send)))
	})
}

type transportFunc func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f transportFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }
