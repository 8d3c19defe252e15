package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/link"
)

// Backend is the node as the API sees it. Its methods are safe for concurrent use.
type Backend interface {
	// View shows the applied state.
	View(f func(s *fsm.State)) (index uint64)
	// Changed is closed after the next change of the state.
	Changed() <-chan struct{}
	// Serving returns nil if this node may serve clients, else why it may not.
	Serving() error
	// REST returns a bot's rate-limited transport to Discord's API, and the API's base URL. The
	// RoundTripper adds the bot's token.
	REST(bot string) (http.RoundTripper, string, error)
}

// Metrics receives measurements; its methods must not block.
type Metrics interface {
	// ProxyRequest counts a request: the class of its answer's status, such as
	// "2xx", or "none", and the time to the end of the answer.
	ProxyRequest(code string, took time.Duration)
}

// noMetrics measures nothing.
type noMetrics struct{}

// ProxyRequest implements Metrics.
func (noMetrics) ProxyRequest(string, time.Duration) {}

// Options configure a Handler.
type Options struct {
	Keys    *clients.Keys
	Backend Backend
	Workers Workers
	// GatewayURL returns the address that Get Gateway answers a request with.
	GatewayURL func(*http.Request) string
	Metrics    Metrics // may be nil
	Logger     *zap.Logger
}

// Handler answers requests below /api.
type Handler struct {
	o         Options
	addresses *addresses
	requests  *slots
	waits     *slots // requests that wait for their interaction, by address
	buffered  *budget
	pace      pace
	ctx       context.Context // canceled by CancelWaiting
	cancel    context.CancelFunc
}

// New returns a handler. CancelWaiting ends it.
func New(o Options) *Handler {
	if o.Metrics == nil {
		o.Metrics = noMetrics{}
	}
	h := &Handler{
		o: o, pace: usualPace, addresses: newAddresses(),
		requests: newSlots(maxRequests, maxRequestsOfAKey), waits: newSlots(maxInteractionWaits, maxInteractionWaitsOf),
		buffered: &budget{left: maxBuffered},
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// CancelWaiting cancels the requests that still wait, and tells their clients that this node is stopping.
func (h *Handler) CancelWaiting() { h.cancel() }

// Headers that a client may send for the proxy itself.
const (
	// headerMaxWait is how long the request may wait for limits: a duration, "2.5s".
	headerMaxWait = "Botnode-Max-Wait"
	// headerIdempotency makes all repeats of a request that creates something, at any node, act once.
	headerIdempotency = "Botnode-Idempotency-Key"
	// headerTimeout is how long a worker's library would itself wait for Discord's answer: a duration, "15000ms".
	headerTimeout = "Botnode-Timeout"
)

const (
	defaultMaxWait = 30 * time.Second
	longestMaxWait = 15 * time.Minute
	maxIdempotency = 256 // bytes of an idempotency key
	// defaultTimeout stands in for headerTimeout. It is the default of aiohttp, and so of discord.py, and of fetch.
	defaultTimeout = 5 * time.Minute
)

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	begun := time.Now()
	a := &answer{ResponseWriter: w, pause: h.pace.answer}
	defer func() {
		p := recover()
		h.o.Metrics.ProxyRequest(a.class(), time.Since(begun))
		if p == nil {
			return
		}
		if p == any(http.ErrAbortHandler) || a.status != 0 {
			panic(http.ErrAbortHandler) // the only way to tell the client that its response is cut off
		}
		h.o.Logger.Error("panic while proxying a request",
			zap.String("code", "proxy_panic"), zap.String("panic", faultText(p)),
			zap.ByteString("stack", debug.Stack()))
		h.noteRefusal(a, r, errPanic)
		errPanic.write(a)
	}()
	if e := h.forward(a, r); e != nil {
		h.noteRefusal(a, r, e)
		a.deadline()
		e.forLibrary(r.UserAgent()).write(a)
	}
}

// faultText describes a panic for the log. Only runtime errors are quoted: other values may hold what a client sent.
func faultText(p any) string {
	if err, ok := p.(runtime.Error); ok {
		return err.Error()
	}
	return fmt.Sprintf("%T", p)
}

// forward authenticates and checks a request, sends it to Discord, and copies the answer back. If it returns an error,
// the caller has to answer with that error.
func (h *Handler) forward(a *answer, r *http.Request) *apiError {
	path, e := parsePath(r.URL.EscapedPath())
	if e != nil && e != errNotFound {
		return e
	}
	// Get Gateway asks for no token (events/gateway.mdx, "Get Gateway"), and disgo shows none.
	if path.rest == "/gateway" && r.Header.Get("Authorization") == "" {
		h.serveGatewayRoute(a, r, path.rest, client{})
		return nil
	}
	c, refused := h.authenticate(r, path, rest.ParseRoute(r.Method, path.rest))
	a.sender = c.Client
	switch {
	case refused != nil:
		return refused // first, so that unauthenticated callers learn nothing
	case e != nil:
		return e
	case gatewayRoute(path.rest):
		h.serveGatewayRoute(a, r, path.rest, c)
		return nil
	case !isAPIMethod(r.Method):
		return errMethod
	}
	if e := h.checkRights(r.Context(), c, r.Method); e != nil {
		return e
	}
	if c.Copy != 0 {
		a.pause = workerPace.answer
	}
	// The slots keep one client from crowding out the others. A worker is the bot itself, and takes none, unless the
	// request may as well be that of another program at its address.
	if c.Copy != 0 && !c.vouched {
		return h.send(a, r, path, c)
	}
	free := h.requests.take(c.Hash)
	if free == nil {
		return tooMany(time.Second, "busy", "too many requests are in flight")
	}
	defer free()
	return h.send(a, r, path, c)
}

// isAPIMethod reports whether Discord's API uses an HTTP method.
func isAPIMethod(m string) bool {
	switch m {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete:
		return true
	}
	return false
}

// send builds the request for Discord, sends it, and copies the answer to the client.
func (h *Handler) send(a *answer, r *http.Request, path apiPath, c client) *apiError {
	trip, base, err := h.o.Backend.REST(c.Bot)
	if err != nil {
		return errNoBot
	}
	u := path.target(base, r.URL.RawQuery)
	if u == nil {
		return errNotFound
	}
	wait, e := maxWait(r.Header, c)
	if e != nil {
		return e
	}
	route := rest.ParseRoute(r.Method, path.rest)
	name, e := nameOf(r, path, c)
	if e != nil {
		return e
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	if t, ok := trip.(*rest.RoundTripper); ok {
		var end func()
		ctx, end = t.Follow(ctx, route)
		defer end()
	}
	out := (&http.Request{Method: r.Method, URL: u, Host: u.Host, Header: requestHeader(r.Header)}).WithContext(ctx)
	pace := h.pace
	if c.Copy != 0 {
		pace = workerPace
	}
	p := &payload{
		h: h, src: newSource(a.ResponseWriter, r, pace), out: out, route: route, name: name, ofWorker: c.Copy != 0,
	}
	defer p.close()
	if e := p.load(r); e != nil {
		return e
	}
	// The time that the request may wait for rate limits begins now, after a small body has been read.
	ctx = rest.WithWaitUntil(ctx, time.Now().Add(wait))
	if c.Copy != 0 {
		ctx = rest.WithTryTimeout(ctx, libraryTimeout(r.Header))
	} else if !p.streaming {
		bounded, end := context.WithTimeout(ctx, wait+h.pace.api)
		defer end()
		ctx = bounded
	}
	if p.safe {
		ctx = rest.Safe(ctx)
	}
	if name != "" {
		ctx = rest.WithName(ctx, name)
	}
	if c.vouched {
		ctx = rest.WithoutBotToken(ctx)
		if oauth2 := r.Header.Get("Authorization"); oauth2 != "" {
			p.out.Header.Set("Authorization", oauth2)
		}
	}
	a.wasSent = true
	res, err := h.roundTrip(controller.Request{
		Request: p.out.WithContext(ctx), Client: c.Client, Route: route, Event: r.Header.Get(link.HeaderEvent),
		HasIdempotencyKey: name != "", Next: trip,
		RefusalFor: func(err error) controller.Refusal { return h.unanswered(r, p, err).refusal() },
	})
	if c.Copy != 0 && p.failure() == nil && mustLookBroken(r, p, err) {
		panic(http.ErrAbortHandler)
	}
	if err != nil {
		e := h.unanswered(r, p, err)
		if e != nil && e.status == http.StatusBadGateway {
			h.o.Logger.Debug("a proxied request got no response",
				zap.String("error", e.own), zap.Error(rest.Redact(err)))
		}
		return e
	}
	defer func() { _ = res.Body.Close() }()
	h.noteKeyless(r, c, res.StatusCode)
	switch {
	case res.StatusCode == http.StatusUnauthorized && !route.OwnToken() && !c.vouched && tokenRefused(trip):
		return errBotRefused
	case res.StatusCode/100 == 3 && res.StatusCode != http.StatusNotModified:
		return errRedirect
	}
	defer rest.WaitFor(ctx, rest.ForOtherSide)()
	return a.copy(res)
}

// mustLookBroken reports whether a worker's request that has failed gets a closed connection in place of a 502. Its
// library would repeat the request after a 502, although it may have taken effect, and wouldn't do so without botnode.
func mustLookBroken(r *http.Request, p *payload, err error) bool {
	if rest.HungUp(err) {
		return true
	}
	repeatsAnyway := strings.Contains(r.UserAgent(), "discord.js") // after a timeout or a reset, but no other break
	repeatIsHarmless := isRepeatable(r, p) || p.route.Callback()
	return rest.IsLost(err) && !repeatIsHarmless && !repeatsAnyway
}

// isRepeatable reports whether a request has the same effect if it is sent twice.
func isRepeatable(r *http.Request, p *payload) bool {
	isIdempotent := r.Method != http.MethodPost && r.Method != http.MethodPatch
	return p.safe || isIdempotent
}

// tokenRefused reports whether Discord rejects the bot's token itself; some routes answer 401 to every bot.
func tokenRefused(trip http.RoundTripper) bool {
	t, ok := trip.(*rest.RoundTripper)
	return !ok || t.TokenRefused()
}

// unanswered returns the client's error for a request that got no answer from Discord.
func (h *Handler) unanswered(r *http.Request, p *payload, err error) *apiError {
	repeatable := isRepeatable(r, p)
	switch e := p.failure(); {
	case e != nil:
		return e
	case r.Context().Err() != nil:
		return nil // the client is gone
	case h.ctx.Err() != nil && errors.Is(err, context.Canceled):
		e := *errClosing
		e.retry = repeatable
		return &e
	}
	return toAPIError(err, repeatable)
}

// maxWait returns how long the client allows the request to wait for rate limits.
func maxWait(h http.Header, c client) (time.Duration, *apiError) {
	text := h.Get(headerMaxWait)
	if text == "" && c.Copy != 0 { // a worker's library would wait that long by itself
		return longestMaxWait, nil
	}
	if text == "" {
		return defaultMaxWait, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > longestMaxWait {
		return 0, errMaxWait
	}
	return d, nil
}

// libraryTimeout returns how long Discord may take for one try of a worker's request.
func libraryTimeout(h http.Header) time.Duration {
	if d, err := time.ParseDuration(h.Get(headerTimeout)); err == nil && d > 0 {
		return d
	}
	return defaultTimeout
}

// nameOf returns the name under which the answer to a request with an idempotency key is remembered, and "" for a
// request without such a key. The name is the same on every node.
func nameOf(r *http.Request, path apiPath, c client) (string, *apiError) {
	values, ok := r.Header[headerIdempotency]
	if !ok {
		return "", nil
	}
	if len(values) != 1 || values[0] == "" || len(values[0]) > maxIdempotency {
		return "", errIdempotency
	}
	parts := rest.NonceParts{Bot: c.Bot, Method: r.Method, Route: path.rest, Key: values[0]}
	if thread := r.URL.Query().Get("thread_id"); thread != "" {
		parts.Route += "?" + thread
	}
	// Without a client key, two nodes may attribute the request to different clients, so the name must not have one.
	if r.Header.Get("Authorization") != "" {
		parts.Handler = "client key " + c.Name
	}
	return rest.Nonce(parts), nil
}
