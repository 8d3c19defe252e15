package restclient

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/story"
)

// Turn is a handler's use of Discord's API in one turn. Its client is created on first use. One
// client for the whole node would save half a microsecond per turn, but couldn't tell which turn a
// request belongs to: disgo's callers pass no context.
type Turn struct {
	// Context is the turn's, with its rest.Attempt.
	Context context.Context
	// Node returns a transport that sends with the bot's token, and the API's address.
	Node func() (http.RoundTripper, string, error)
	// Request is called before each request, and may refuse it.
	Request func() error
	// Options are the author's for the client.
	Options Options
	// Deferred, if set, is called when Discord has accepted that an interaction's answer comes later.
	Deferred func()
	// Answering, if set, is called before an interaction gets its first answer, and may refuse that.
	Answering func() error
	// Notes, if set, gets the turn's requests.
	Notes *story.Notes

	once   sync.Once
	client disgorest.Rest
	err    error
	late   atomic.Bool  // Discord has said that an interaction is too old to be answered
	reply  atomic.Bool  // an interaction has been answered
	before atomic.Bool  // it was answered before this turn
	wait   atomic.Int64 // see note
	answer atomic.Int32 // see Answer
}

// Late reports whether Discord has said that the event's interaction is too old to be answered.
func (t *Turn) Late() bool { return t.late.Load() }

// Answered reports whether the event's interaction has been answered.
func (t *Turn) Answered() bool { return t.reply.Load() }

// AnsweredBefore reports whether Discord had an answer already when this turn gave one.
func (t *Turn) AnsweredBefore() bool { return t.before.Load() }

// Observed returns a context whose requests are part of the turn's story.
func (t *Turn) Observed(ctx context.Context) context.Context {
	if t.Notes == nil {
		return ctx
	}
	return rest.WithObserver(ctx, &t.Notes.Requests)
}

// Client returns disgo's client for the turn's requests.
func (t *Turn) Client() (disgorest.Rest, error) {
	t.once.Do(func() {
		trip, api, err := t.Node()
		if err != nil {
			t.err = err
			return
		}
		client := t.Options.client(&turnTransport{turn: t, next: trip}, api)
		t.client = disgorest.New(&turnClient{turn: t, Client: client}, MentionsUnset())
	})
	return t.client, t.err
}

// turnClient gives requests the turn's context, unless they bring another.
type turnClient struct {
	disgorest.Client
	turn *Turn
}

// Do implements disgo's rest.Client.
func (t *turnClient) Do(endpoint *disgorest.CompiledEndpoint, body, into any, opts ...disgorest.RequestOpt) error {
	var err error
	if endpoint, err = fitting(endpoint); err != nil {
		return err
	}
	if endpoint.Endpoint == disgorest.CreateInteractionResponse && t.turn.Answering != nil {
		if err := t.turn.Answering(); err != nil {
			return err
		}
	}
	err = t.Client.Do(endpoint, body, into,
		append([]disgorest.RequestOpt{disgorest.WithCtx(t.turn.Context)}, opts...)...)
	if err == nil {
		t.turn.noteAnswer(endpoint.Endpoint, body)
	}
	return err
}

// turnTransport puts requests under a handler's turn, whatever context their
// caller gave them.
type turnTransport struct {
	turn *Turn
	next http.RoundTripper

	mu       sync.Mutex      // guards answered
	answered map[string]bool // interactions that this turn has answered, by path
}

// RoundTrip implements http.RoundTripper.
func (t *turnTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := t.turn.Request(); err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // required of a RoundTripper
		}
		return nil, err
	}
	req = req.Clone(rest.WithAttempt(t.turn.Observed(req.Context()), rest.AttemptFrom(t.turn.Context)))
	callback := isCallback(req)
	if callback {
		// A callback is safe to retry when its outcome is unknown: Discord accepts only one answer.
		req = req.WithContext(rest.Safe(req.Context()))
	}
	res, err := t.next.RoundTrip(req)
	t.turn.note(res, err)
	if err != nil {
		return nil, rest.Redact(err)
	}
	if callback {
		return t.answer(req, res)
	}
	return res, nil
}
