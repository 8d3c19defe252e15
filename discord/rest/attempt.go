package rest

import (
	"context"
	"sync"
)

// Attempt is one run of one handler for one event. Its requests carry it in their context. The RoundTripper gives
// them names and nonces that a later attempt repeats, and checks the attempt's gate before each write.
type Attempt struct {
	bot, sid, handler string
	seq, event        uint64
	gate              func() error
	waits             Waits
	held              held
	replaceNonces     bool
	byContent         bool
	data              []byte

	mu       sync.Mutex        // guards all below
	ordinals map[string]uint64 // calls so far, by method and path
	unused   map[retry]string  // the names of calls that have failed
	pending  int               // calls without an answer yet
	idle     chan struct{}     // closed when pending is back at 0; nil while nobody waits
}

// AttemptOptions says which handler runs for which event.
type AttemptOptions struct {
	Bot, SID string
	Seq      uint64
	Handler  string
	// Event is the event's position in the journal. If it isn't 0, Options.Memory keeps the answers to requests that
	// create something, and a later attempt gets them.
	Event uint64
	// Gate, if set, is asked before each write. Its error fails the request: the
	// entry has another runner by now.
	Gate func() error
	// Waits, if set, is told when requests wait for limits.
	Waits Waits
	// ReplaceNonces names also the messages that have a nonce. Some libraries give each message a random one.
	ReplaceNonces bool
	// ByContent names requests by what they contain, so that an answer serves no other request. A nonce that the
	// program itself enforces then keeps its effect, and any other is replaced.
	ByContent bool
	// Data is the event's JSON. A nonce that occurs in it isn't random.
	Data []byte
}

// NewAttempt returns the attempt of one run. A second run of the same handler
// for the same event needs a new one, so that its calls are counted from the start.
func NewAttempt(o AttemptOptions) *Attempt {
	return &Attempt{
		bot: o.Bot, sid: o.SID, seq: o.Seq, event: o.Event, handler: o.Handler, gate: o.Gate, waits: o.Waits,
		replaceNonces: o.ReplaceNonces, byContent: o.ByContent, data: o.Data,
	}
}

// Wait returns when every request of the attempt has its answer, or the context is done. An entry's Done
// is proposed only afterwards, since the outcome of a request in flight is unknown.
func (a *Attempt) Wait(ctx context.Context) error {
	a.mu.Lock()
	if a.pending == 0 {
		a.mu.Unlock()
		return nil
	}
	if a.idle == nil {
		a.idle = make(chan struct{})
	}
	idle := a.idle
	a.mu.Unlock()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// begin counts a request as pending. It accepts a nil receiver.
func (a *Attempt) begin() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending++
}

// end undoes begin.
func (a *Attempt) end() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending--
	if a.pending == 0 && a.idle != nil {
		close(a.idle)
		a.idle = nil
	}
}

// retry is what two calls have in common if the second repeats the first.
type retry struct {
	method, route string
	body          uint64
}

// name returns the name of the next call to a route, which is a message's nonce. body is a result of bodyHash.
func (a *Attempt) name(method, route, key string, body uint64) string {
	p := NonceParts{
		Bot: a.bot, SID: a.sid, Seq: a.seq, Handler: a.handler,
		Method: method, Route: route, Key: key,
	}
	if key != "" {
		return Nonce(p)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	same := retry{method, route, body}
	if name, ok := a.unused[same]; ok {
		delete(a.unused, same)
		return name
	}
	if a.ordinals == nil {
		a.ordinals = make(map[string]uint64)
	}
	p.Ordinal = a.ordinals[method+" "+route]
	a.ordinals[method+" "+route]++
	return Nonce(p)
}

// failed lets the handler's own retry of a call have that call's name. With the next ordinal, a later attempt whose
// first try succeeds wouldn't find the answer.
func (a *Attempt) failed(method, route string, body uint64, name string) {
	if body == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.unused == nil {
		a.unused = make(map[retry]string)
	}
	a.unused[retry{method, route, body}] = name
}

// contextKey keeps the package's context values apart.
type contextKey uint8

const (
	attemptKey contextKey = iota
	nameKey
	nonceKey
	safeKey
	waitKey
	observerKey
	unchangedKey // the content that names a request, if Late has changed it
)

// WithAttempt returns a context whose requests belong to the attempt.
func WithAttempt(ctx context.Context, a *Attempt) context.Context {
	return context.WithValue(ctx, attemptKey, a)
}

// AttemptFrom returns the attempt of a context, or nil.
func AttemptFrom(ctx context.Context) *Attempt {
	a, _ := ctx.Value(attemptKey).(*Attempt)
	return a
}

// WithNonceKey returns a context whose messages, and other requests that create something, are recognized by key
// instead of the order of the calls. It is for handlers whose order varies between runs. Two requests with one key to
// one path are one request.
func WithNonceKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, nonceKey, key)
}

// Safe returns a context whose requests may be repeated after a 5xx or a broken
// connection although their method isn't idempotent. The caller vouches that a
// second one does no harm, as with a nonce and enforce_nonce in the body.
func Safe(ctx context.Context) context.Context {
	return context.WithValue(ctx, safeKey, true)
}

// isSafe is true under Safe.
func isSafe(ctx context.Context) bool {
	safe, _ := ctx.Value(safeKey).(bool)
	return safe
}
