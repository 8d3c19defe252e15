package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/logthrottle"
	"github.com/botnode/botnode/internal/outbound"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/story"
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
	sentAs   recent[string]  // for each nonce that a worker has enforced, the nonce that Discord got in its place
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

// SetGlobalPerSecond changes the bot's global limit; n must be above 0. It has no effect if
// Options.Limiter was set.
func (t *RoundTripper) SetGlobalPerSecond(n int) {
	if t.local != nil && n > 0 {
		t.local.setGlobal(n)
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

// call is one request on its way, over all its tries.
type call struct {
	t        *RoundTripper
	original *http.Request // the caller's
	out      *http.Request // the one that is sent: with the token, the nonce and the API's address
	route    Route
	path     string  // without the API's prefix
	denial   string  // see denialKey
	limit    Request // what the limiter is asked
	token    string  // the bot's token, if it is used
	attempt  *Attempt
	observed *observation
	delay    *delay
	safe     bool // the request may be repeated after an unknown outcome
	once

	callerRetries bool // see CallerRetries
}

// ofHandler reports whether a handler in Go has made the request. A worker's requests have an attempt too.
func (c *call) ofHandler() bool { return c.attempt != nil && !c.callerRetries }

// run sends the request, and retries where that is safe and useful.
func (c *call) run() (*http.Response, error) {
	limited := 0 // tries that got a 429
	failed := 0  // tries that got a 5xx, or no answer
	for {
		res, again, err := c.try(limited)
		leftToCaller := c.callerRetries && !HungUp(err)
		switch {
		case again == againLimited:
			limited++
		case again == againFailed && !leftToCaller && failed < c.t.opts.MaxRetries:
			wait := backoff(failed)
			if !timeFor(c.original.Context(), wait) {
				return res, err // this result is more useful than a deadline error
			}
			if res != nil {
				drain(res)
			}
			if ctx := c.original.Context(); pause.For(ctx, wait) != nil {
				return nil, ctx.Err()
			}
			failed++
		default:
			return res, err
		}
		if c.discordDedupes && c.name != "" { // the gateway may have reported meanwhile that the message was created
			if answer, ok := c.recall(); ok {
				return c.replay(answer)
			}
		}
		c.t.stats.retries.Add(1)
		if err := c.rewind(); err != nil {
			return nil, err
		}
	}
}

// again says whether and why a request should be sent once more.
type again uint8

const (
	againNo      again = iota
	againLimited       // after a 429, whose body has been read
	againFailed        // after a 5xx or a broken connection
)

// try waits for the limits, and sends the request once. limited is how many 429s the request has got before.
func (c *call) try(limited int) (*http.Response, again, error) {
	if res := c.t.denials.answer(c, false); res != nil {
		closeBody(c.out)
		return res, againNo, nil
	}
	begun := time.Now()
	permit, err := c.acquire()
	if err != nil {
		closeBody(c.out)
		return nil, againNo, err
	}
	if err := c.allowed(); err != nil {
		permit.Done(Answer{Fate: Unsent})
		closeBody(c.out)
		return nil, againNo, err
	}
	if res := c.t.denials.answer(c, true); res != nil {
		permit.Done(Answer{Fate: Unsent})
		closeBody(c.out)
		return res, againNo, nil
	}
	res, err := c.send(time.Since(begun))
	if err != nil {
		unsent := isUnsent(err)
		permit.Done(Answer{Fate: fateWithoutAnswer(unsent)})
		return nil, c.afterError(unsent), fmt.Errorf("rest: %s: %w", c.route.Key, Redact(err))
	}
	res.Request = c.original // c.out has the token, which the caller must not see
	a := ParseAnswer(res.StatusCode, res.Header)
	if res.StatusCode == http.StatusTooManyRequests {
		a.readLimitBody(drain(res))
	}
	if c.refusedBySlowMode(a, res) {
		// Make the 429 look like a 403, so that neither the limiter nor a retry of the handler waits for the end of the
		// slow mode.
		a.Status = http.StatusForbidden
		a.RetryAfter = 0
		res.Header.Del("Retry-After")
	}
	// A ban's length is a guess if Cloudflare names none. A worker's library makes its own.
	isBanWithoutTime := a.Scope == ScopeEdge && res.Header.Get("Retry-After") == ""
	if !isBanWithoutTime || !c.callerRetries {
		c.t.bans.note(c.route, a, time.Now()) // before Done lets the next request go
	}
	permit.Done(a.forLimiter())
	c.note(a, res)
	return c.answered(a, res, limited)
}

// send puts the request on the wire. waited is only reported to OnAnswer.
func (c *call) send(waited time.Duration) (*http.Response, error) {
	c.t.stats.inflight.Add(1)
	defer c.t.stats.inflight.Add(-1)
	defer c.sending()()
	defer c.delay.waitFor(ForOtherSide)()
	c.observed.await(story.ForResponse)
	sent := time.Now()
	res, err := c.t.transmitInTime(c.out)
	if callerHasLeft := errors.Is(err, context.Canceled); err != nil && !callerHasLeft {
		c.t.failures.note(c.route.Key, 0, sent)
	}
	if err == nil {
		c.t.failures.note(c.route.Key, res.StatusCode, sent)
		c.t.used.Store(int64(time.Since(c.t.start)))
		c.t.measure(c.out, res, time.Since(sent))
	}
	if tell := c.t.opts.OnAnswer; tell != nil {
		status := 0
		if err == nil {
			status = res.StatusCode
		}
		tell(status, time.Since(sent), waited)
	}
	return res, err
}

// acquire waits until the rate limits let the request go.
func (c *call) acquire() (Permit, error) {
	t := c.t
	ctx := c.original.Context()
	if err := t.refused(c); err != nil {
		return nil, err
	}
	until := waitUntil(ctx)
	wait := time.Duration(0)
	if _, ok := ctx.Deadline(); !ok && until.IsZero() && t.opts.MaxWait > 0 {
		until = time.Now().Add(t.opts.MaxWait)
	}
	if !until.IsZero() {
		var cancel context.CancelFunc
		wait = max(time.Until(until), time.Millisecond)
		ctx, cancel = context.WithTimeout(ctx, wait)
		defer cancel()
	}
	t.stats.waiting.Add(1)
	defer t.stats.waiting.Add(-1)
	defer c.delay.waitFor(ForLimit)()
	c.observed.await(story.ForLimit)
	permit, err := c.requestPermit(ctx)
	waitTimedOut := ctx.Err() != nil && c.original.Context().Err() == nil // the caller's own context goes on
	if err != nil && waitTimedOut {
		return nil, &RateLimitError{RetryAfter: max(wait, time.Second), Route: c.route.Template, Scope: ScopeUser}
	}
	return permit, err
}

// allowed runs all checks that may forbid the request. It runs right before sending, since things may have
// changed during the wait.
func (c *call) allowed() error {
	if err := c.original.Context().Err(); err != nil {
		return err
	}
	if err := c.t.refused(c); err != nil {
		return err
	}
	if err := c.t.off(); err != nil {
		return err
	}
	if c.route.Method == http.MethodGet || c.route.Method == http.MethodHead {
		return nil
	}
	if c.t.opts.Gate != nil {
		if err := c.t.opts.Gate(c.original.Context()); err != nil {
			return err
		}
	}
	if c.attempt != nil && c.attempt.gate != nil {
		return c.attempt.gate()
	}
	return nil
}

// refused returns the reason for sending nothing, if there is one.
func (t *RoundTripper) refused(c *call) error {
	now := time.Now()
	switch wait := t.refusals.wait(now, t.othersInvalid()-t.refusals.reserve(c.route)); {
	case t.closed.Load():
		return ErrClosed
	case c.token != "" && t.refusals.tokenRefused(c.token):
		return ErrUnauthorized
	case c.route.Webhook && !c.callerRetries && t.refusals.webhookRefused(c.route.Major, now):
		return ErrWebhookGone
	case wait > 0:
		return &RateLimitError{RetryAfter: wait, Route: c.route.Template, Scope: ScopeEdge, Invalid: true}
	}
	return nil
}

// othersInvalid is how many invalid requests the other nodes have sent; they are assumed to share the address.
func (t *RoundTripper) othersInvalid() int {
	if t.cluster == nil {
		return 0
	}
	return t.cluster.othersInvalid()
}

// halfOfInvalidUsed reports whether the cluster's invalid requests have reached half of their limit.
func (t *RoundTripper) halfOfInvalidUsed(now time.Time) bool {
	return 2*(t.refusals.count(now)+t.othersInvalid()) >= t.opts.InvalidLimit
}

// warnInvalid logs a warning when the invalid requests reach half of the limit, and when they reach the limit.
func (t *RoundTripper) warnInvalid(own int) {
	n := own + t.othersInvalid()
	switch t.refusals.rise(n) {
	case invalidAll:
		t.opts.Logger.Warn("too many invalid requests; "+
			"temporarily sending only interaction responses to avoid a Discord ban",
			zap.String("code", "rest-invalid-limit"), zap.Int("invalid", n))
	case invalidHalf:
		t.opts.Logger.Warn("invalid requests (401, 403, 429) have reached half of the limit; "+
			"at the limit, botnode pauses requests to avoid a Discord ban",
			zap.String("code", "rest-invalid-half"), zap.Int("invalid", n), zap.Int("stop_at", t.opts.InvalidLimit))
	}
}

// note records what an answer means for later requests: invalid requests, 429s, a bad token, a deleted webhook.
func (c *call) note(a Answer, res *http.Response) {
	t := c.t
	now := time.Now()
	t.denials.note(c, a, res, now)
	if a.Invalid() {
		t.warnInvalid(t.refusals.add(now))
	}
	switch {
	case a.Status == http.StatusTooManyRequests:
		t.stats.limited(a.Scope)
		at := logthrottle.Now()
		t.limited.Add(a.Scope, func(times int) {
			t.opts.Logger.Warn("rate limited", zap.String("code", "rest-limited"), zap.String("route", c.route.Key),
				zap.String("scope", string(a.Scope)), zap.Duration("retry_after", a.RetryAfter),
				zap.Int("times", times), at)
		})
	case res.StatusCode == http.StatusUnauthorized && c.token != "":
		c.unauthorized(now)
	case res.StatusCode == http.StatusNotFound && c.route.Webhook && !c.route.Interaction && unknownWebhook(res):
		t.refusals.webhookGone(c.route.Major, now)
	}
}
