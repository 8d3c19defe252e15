package rest

import (
	"context"
	"sync"
	"time"
)

// Remembered is Discord's answer to a request that has created something. The cluster keeps it, so that a repeat of the
// request, after a crash for instance, gets the same answer and isn't sent.
type Remembered struct {
	// Name identifies the request, and is the same for each repeat. A message's name is its nonce.
	Name string
	// Status is the HTTP status; 0 while it isn't known whether a message was created.
	Status int
	Body   []byte
	// Object names what was created, in the form of a path that would delete it. It is "" if that can't be deleted.
	Object string
	// Request is a hash of the request's body; 0 if it isn't known.
	Request uint64
	// Deleted means that the object is gone.
	Deleted bool
}

// Memory keeps answers where all nodes find them. Its methods are safe for concurrent use.
type Memory interface {
	// Recall returns the answer to the request of that name, as far as this node knows it.
	Recall(name string) (Remembered, bool)
	// Has reports whether an answer has this Object.
	Has(object string) bool
	// Remember stores answers. They are kept until the event at the position event is done, or for a while if event is
	// 0. If deleted isn't "", it then marks all answers with that Object as Deleted. It returns once Recall shows all
	// that, or ctx has ended.
	Remember(ctx context.Context, event uint64, answers []Remembered, deleted string)
	// Sync returns once Recall shows what any node had stored before the call.
	Sync(ctx context.Context) error
}

// WithName returns a context whose requests have a name, which has to be a result of [Nonce]. The caller gives a repeat
// of a request the same name. A request that creates something then gets the answer that Options.Memory has for that
// name, if it has one. For a message, the caller also has to set the name as its nonce, and use [Safe].
func WithName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, nameKey, name)
}

// WithFound returns a context for the repeat of a request without a nonce, whose answer was lost. object is what the
// earlier request has created, as the caller has since found it at Discord. It is remembered and returned as the
// answer, and nothing is sent.
func WithFound(ctx context.Context, object []byte) context.Context {
	return context.WithValue(ctx, foundKey, object)
}

// storeWait is how long a caller waits for its answer to be stored. Without a leader the storing may take much longer.
// The caller then gets its answer after this time, and the storing goes on in the background.
const storeWait = 2 * time.Second

// remember begins to store answers with Memory.Remember. The channel is closed when that has ended.
func (t *RoundTripper) remember(event uint64, answers []Remembered, deleted string) <-chan struct{} {
	stored := make(chan struct{})
	go func() { // Close ends it
		defer close(stored)
		t.opts.Memory.Remember(t.open, event, answers, deleted)
	}()
	return stored
}

// awaitStored waits for a channel that remember has returned, for storeWait at most.
func awaitStored(stored <-chan struct{}) {
	limit := time.NewTimer(storeWait)
	defer limit.Stop()
	select {
	case <-stored:
	case <-limit.C:
	}
}

const (
	// holdFor is how long an answer may stay unstored. It is well below the minutes for which Discord keeps a nonce.
	holdFor = time.Minute
	// maxHeld bounds the unstored answers of an attempt, and so the size of the log's entry that stores them.
	maxHeld = 100
)

// heldAnswers are answers that an attempt has got and not stored yet. They belong to requests whose repeats Discord
// itself recognizes for some minutes, such as messages with a nonce. Most events are done long before that time ends,
// so these answers are stored only if the attempt fails or takes long.
type heldAnswers struct {
	mu      sync.Mutex // guards what follows
	t       *RoundTripper
	answers []Remembered
	timer   *time.Timer // runs while there are answers
}

// hold adds an answer to those that are stored later.
func (a *Attempt) hold(t *RoundTripper, answer Remembered) {
	h := &a.held
	h.mu.Lock()
	defer h.mu.Unlock()
	h.t = t
	h.answers = append(h.answers, answer)
	switch len(h.answers) {
	case 1:
		h.timer = time.AfterFunc(holdFor, a.Remember)
	case maxHeld:
		h.timer.Reset(0)
	}
}

// take returns the held answers, and removes them from the attempt. It accepts a nil receiver.
func (a *Attempt) take() (*RoundTripper, []Remembered) {
	if a == nil {
		return nil, nil
	}
	h := &a.held
	h.mu.Lock()
	defer h.mu.Unlock()
	answers := h.answers
	h.answers = nil
	if len(answers) > 0 {
		h.timer.Stop()
	}
	return h.t, answers
}

// holds reports whether a held answer has this Object. It accepts a nil receiver.
func (a *Attempt) holds(object string) bool {
	if a == nil {
		return false
	}
	a.held.mu.Lock()
	defer a.held.mu.Unlock()
	for _, answer := range a.held.answers {
		if answer.Object == object {
			return true
		}
	}
	return false
}

// Remember stores the answers that the attempt has held back. Call it at the end of an attempt that may be repeated.
func (a *Attempt) Remember() {
	if t, answers := a.take(); len(answers) > 0 {
		awaitStored(t.remember(a.event, answers, ""))
	}
}

// Discard drops the answers that the attempt has held back. Call it at the end of the last attempt.
func (a *Attempt) Discard() { a.take() }
