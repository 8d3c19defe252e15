package rest

import (
	"context"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/network/outbound"
)

// idleConnections is how many connections to the API are kept open for later requests.
const idleConnections = 64

// RoundTripper sends requests to Discord within its limits. It is safe for
// concurrent use.
type RoundTripper struct {
	opts      Options
	base      *url.URL
	transport http.RoundTripper
	own       *outbound.Transport // the same as transport if New has made it, so that Close has to close it
	limiter   Limiter
	local     *localLimiter // the same as limiter if New has made it, so that Close has to close it
	cluster   *Cluster      // the same as limiter if that is a Cluster
	refusals  *refusals     // reasons to send nothing at all
	denials   denials       // routes that are paused because Discord keeps refusing them
	bans      bans          // routes that Cloudflare refuses
	failures  failures      // routes on which Discord keeps failing
	contact   contactLog    // whether requests get through at all
	delays    delays        // what the requests in progress wait for
	start     time.Time
	newest    atomic.Int64 // the Since of the newest request, in nanoseconds from start
	used      atomic.Int64 // when a connection to the API was last used, in nanoseconds from start; 0 for never
	closed    atomic.Bool
	stats     counters
	distance  distanceMeter

	// These keep repeated warnings from flooding the log.
	limited   logthrottle.Log[Scope]  // 429s
	differing logthrottle.Log[string] // repeats with another body, by route
	waiting   logthrottle.Log[string] // long waits for the same call of an earlier run

	underway InProgress      // requests that create something, by name
	steps    InProgress      // calls of Step, by name
	open     context.Context //nolint:containedctx // it ends with Close
	cancel   context.CancelFunc
}

var _ http.RoundTripper = (*RoundTripper)(nil)

// New returns a RoundTripper; Close ends it.
func New(o Options) (*RoundTripper, error) {
	o = o.withDefaults()
	base, err := o.validate()
	if err != nil {
		return nil, err
	}
	t := &RoundTripper{
		opts: o, base: base, transport: o.Transport, limiter: o.Limiter,
		refusals: newRefusals(o.InvalidLimit), start: time.Now(),
		denials: denials{permissions: o.Permissions, byKey: map[string]denial{}},
	}
	t.open, t.cancel = context.WithCancel(context.Background())
	if t.transport == nil {
		settings := outbound.Defaults(o.Dial)
		settings.MaxIdleConnsPerHost = idleConnections
		t.own = outbound.NewTransport(settings)
		t.transport = t.own
	}
	if t.limiter == nil {
		t.local = newLocalLimiter(o.GlobalPerSecond)
		t.limiter = t.local
	}
	t.cluster, _ = t.limiter.(*Cluster)
	if t.cluster != nil {
		t.cluster.bind(t.refusals.count)
	}
	return t, nil
}

// Close fails all requests that wait, and every later one, with ErrClosed.
// Requests on the wire get their answers.
func (t *RoundTripper) Close() {
	t.closed.Store(true)
	t.cancel()
	t.limited.Close()
	t.differing.Close()
	t.waiting.Close()
	if t.local != nil {
		t.local.close()
	}
	if t.own != nil {
		t.own.CloseIdleConnections()
	}
}

// RoundTrip implements [http.RoundTripper]. It returns the API's answer whatever its status, except for a
// 429 that it waits out and retries. A route that keeps refusing is paused: see PauseAfter. Its own errors are
// ErrRateLimited, ErrInvalidLimit, ErrUnauthorized, ErrNoToken, ErrWebhookGone, ErrPath, ErrClosed, ErrMemory, and
// those of the gates.
func (t *RoundTripper) RoundTrip(req *http.Request) (*http.Response, error) {
	observed := t.observe(req)
	res, err := t.roundTrip(req, observed)
	observed.end(res, err)
	return res, err
}

func (t *RoundTripper) roundTrip(req *http.Request, observed *observation) (*http.Response, error) {
	if t.closed.Load() {
		closeBody(req)
		return nil, ErrClosed
	}
	if err := t.off(); err != nil {
		closeBody(req)
		return nil, err
	}
	if t.isForOtherHost(req.URL) {
		return t.passThrough(req)
	}
	attempt := AttemptFrom(req.Context())
	attempt.begin()
	defer attempt.end()
	if attempt != nil && attempt.waits != nil {
		defer attempt.waits.BeginRequest()()
	}
	t.stats.requests.Add(1)
	c, err := t.prepare(req, attempt)
	if err != nil {
		closeBody(req)
		return nil, err
	}
	c.observed = observed
	var end func()
	c.delay, end = t.delays.follow(req.Context(), c.route)
	defer end()
	return c.runCompleting()
}

// off returns the error of Options.Off.
func (t *RoundTripper) off() error {
	if t.opts.Off == nil {
		return nil
	}
	return t.opts.Off()
}

// isForOtherHost is true unless a URL is for the API's own host, the only one that gets the bot's token. A URL without
// a host is for the API.
func (t *RoundTripper) isForOtherHost(u *url.URL) bool {
	isAPI := u.Scheme == t.base.Scheme && u.Host == t.base.Host
	return u.Host != "" && !isAPI
}

// passThrough sends a request to another host, an attachment's for instance. It removes the bot's token, which a
// redirect must not carry to that host.
func (t *RoundTripper) passThrough(req *http.Request) (*http.Response, error) {
	if isBotAuth(req.Header) {
		req = req.Clone(req.Context())
		req.Header.Del("Authorization")
	}
	return t.transport.RoundTrip(req)
}

// uniqueNow returns the current time, made strictly later than its last result, so that requests keep their order.
func (t *RoundTripper) uniqueNow() time.Time {
	for {
		newest := t.newest.Load()
		now := max(int64(time.Since(t.start)), newest+1)
		if t.newest.CompareAndSwap(newest, now) {
			return t.start.Add(time.Duration(now)) // has the monotonic clock, as ages must
		}
	}
}
