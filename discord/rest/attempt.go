package rest

import (
	"context"
	"sync"
)

// Attempt is one run of one handler for one event. The handler's requests carry the attempt in their context. The
// RoundTripper then gives each request a name, and each message a nonce. A later attempt for the same event arrives at
// the same names and nonces, so its repeats are recognized, and nothing is created twice. The RoundTripper also calls
// the attempt's gate (AttemptOptions.Gate) before each write.
type Attempt struct {
	bot, sid, handler string
	seq, event        uint64
	gate              func() error
	waits             Waits
	held              heldAnswers
	replaceNonces     bool
	byContent         bool
	requests          Sequence // numbers the requests that are made outside of steps

	mu      sync.Mutex    // guards all below
	pending int           // calls without an answer yet
	idle    chan struct{} // closed when pending is back at 0; nil while nobody waits
}

// AttemptOptions says which handler runs for which event.
type AttemptOptions struct {
	Bot, SID string // the bot's name, and the gateway session that the event came from
	Seq      uint64 // the event's sequence number in that session
	Handler  string
	// Event is the event's position in the journal. If it isn't 0, Options.Memory keeps the answers to requests that
	// create something, and a later attempt gets them.
	Event uint64
	// Gate, if set, is called before each write, and its error fails the request. It is meant to fail once another
	// process has taken over the event.
	Gate func() error
	// Waits, if set, is told when requests wait for limits.
	Waits Waits
	// ReplaceNonces gives the attempt's nonces also to messages that already have a nonce. Some libraries give each
	// message a random one.
	ReplaceNonces bool
	// ByContent names requests by what they contain, and not only by their order, so that a remembered answer never
	// serves a different request. A nonce that the program itself has chosen then stays.
	ByContent bool
}

// NewAttempt returns the attempt of one run. A second run of the same handler
// for the same event needs a new one, so that its calls are counted from the start.
func NewAttempt(o AttemptOptions) *Attempt {
	return &Attempt{
		bot: o.Bot, sid: o.SID, seq: o.Seq, event: o.Event, handler: o.Handler, gate: o.Gate, waits: o.Waits,
		replaceNonces: o.ReplaceNonces, byContent: o.ByContent,
	}
}

// Wait returns when every request of the attempt has its answer, or the context is done. An event is reported as done
// only afterwards, since the outcome of a request in flight is unknown.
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

// contextKey keeps the package's context values apart.
type contextKey uint8

const (
	attemptKey contextKey = iota
	nameKey
	nonceKey
	foundKey
	sequenceKey
	safeKey
	ungatedKey
	callerRetriesKey
	withoutBotTokenKey
	waitKey
	tryTimeoutKey
	delayKey
	observerKey
	placeholderKey // the requests stand for the program's deferral, and answer nothing
	unchangedKey   // the program's own content, which names a request whose body Late has changed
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

// Ungated returns a context whose requests are sent whatever Options.Gate says. The caller vouches that such a request
// does no harm even if another node has taken its work over.
func Ungated(ctx context.Context) context.Context {
	return context.WithValue(ctx, ungatedKey, true)
}

// isUngated is true under Ungated.
func isUngated(ctx context.Context) bool {
	ungated, _ := ctx.Value(ungatedKey).(bool)
	return ungated
}

// isSafe is true under Safe.
func isSafe(ctx context.Context) bool {
	safe, _ := ctx.Value(safeKey).(bool)
	return safe
}
