package rest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
)

// DefaultBaseURL is where Discord's REST API is.
const DefaultBaseURL = "https://discord.com/api/v10"

// invalidPerWindow is Discord's own limit of invalid requests in ten minutes
// (topics/rate-limits.mdx, "Invalid Request Limit").
const invalidPerWindow = 10_000

// Options configures a RoundTripper. The zero value of a field means its default.
type Options struct {
	// BaseURL is the API's address. Requests to any other host pass through
	// without token and limits; a request without a host goes to this one.
	BaseURL string
	// Token returns the bot's token, without "Bot " before it. It is called for each request, so a rotated token is
	// used at once. If it is nil, no token is added.
	Token func() string
	// Transport sends the requests; by default an [outbound.Transport].
	Transport http.RoundTripper
	// Dial replaces the TCP dial of the default Transport if it is set.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Limiter decides when a request may go; by default one for this node alone.
	// The caller closes it.
	Limiter Limiter
	// GlobalPerSecond is the bot's global limit; by default 50.
	GlobalPerSecond int
	// UserAgent must begin with "DiscordBot" (reference.mdx, "User Agent").
	UserAgent string
	// MaxRetries is how often a repeatable request is retried after a 5xx or a broken connection; by
	// default 3, and never if negative.
	MaxRetries int
	// InvalidLimit is the count of invalid requests in ten minutes at which
	// requests stop; by default DefaultInvalidLimit. Answers to interactions stop later.
	InvalidLimit int
	// Permissions returns a number that changes when the bot's permissions for a path do. The path begins with
	// "/channels/" or "/guilds/". After such a change, a route that is paused because of refusals is tried again at
	// once. It may be nil.
	Permissions func(path string) uint64
	// Memory keeps the answers to requests that create something, so that their repeats aren't sent. May be nil.
	Memory Memory
	// NoPauses sends each request, however often Discord has refused its route, and waits for a slow mode of any
	// length.
	NoPauses bool
	// Off is called before any request, of any method, goes on the wire. Its error fails the request. May be nil.
	Off func() error
	// Gate is called right before each write (anything but GET and HEAD) is sent. If it returns an error, the request
	// fails without being sent. That keeps a node which has lost contact with its cluster from writing. It isn't called
	// under [Ungated].
	Gate func(context.Context) error
	// OnAnswer, if set, is called for each request that went on the wire, retries included. It gets the
	// answer's status (0 if none came), the time from sending to the answer's headers, and the time spent
	// waiting for limits. It must not block.
	OnAnswer func(status int, took, waited time.Duration)
	// Wall reads the clock that Distance compares with Discord's; by default [time.Now].
	Wall func() time.Time
	// Logger gets a warning about 429s, one a minute for each scope; by default nothing
	// is logged.
	Logger *zap.Logger
}

// withDefaults fills the zero fields.
func (o Options) withDefaults() Options {
	if o.BaseURL == "" {
		o.BaseURL = DefaultBaseURL
	}
	if o.GlobalPerSecond == 0 {
		o.GlobalPerSecond = DiscordsLimit
	}
	if o.UserAgent == "" {
		o.UserAgent = discord.UserAgent("0")
	}
	if o.MaxRetries == 0 {
		o.MaxRetries = 3
	}
	if o.InvalidLimit == 0 {
		o.InvalidLimit = DefaultInvalidLimit
	}
	if o.Permissions == nil {
		o.Permissions = func(string) uint64 { return 0 }
	}
	if o.Wall == nil {
		o.Wall = time.Now
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	return o
}

// validate returns the base URL, or every reason why the options can't be used.
func (o Options) validate() (*url.URL, error) {
	var errs []error
	base, err := url.Parse(o.BaseURL)
	switch {
	case err != nil:
		errs = append(errs, errors.New("invalid base URL"))
	case !isHTTP(base) || base.Host == "":
		errs = append(errs, errors.New("base URL must have an http or https scheme and a host"))
	case base.User != nil:
		errs = append(errs, errors.New("base URL must not contain credentials"))
	}
	if o.GlobalPerSecond < 1 {
		errs = append(errs, errors.New("the global rate limit must be at least 1 request per second"))
	}
	if o.InvalidLimit < 1 || o.InvalidLimit >= invalidPerWindow {
		errs = append(errs, fmt.Errorf("the limit on invalid requests must be between 1 and %d", invalidPerWindow-1))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("rest: %w", err)
	}
	return base, nil
}

func isHTTP(u *url.URL) bool { return u.Scheme == "http" || u.Scheme == "https" }
