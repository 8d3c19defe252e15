package restclient

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// RunClient sends the REST requests of one run of a handler, and records how its interaction was answered. The disgo
// client is created on first use. One client for the whole node would save half a microsecond per run, but couldn't
// tell which run a request belongs to: disgo's callers pass no context.
type RunClient struct {
	// Context is the run's context, which carries its rest.Attempt.
	Context context.Context
	// Transport returns a transport that sends with the bot's token, and the API's address.
	Transport func() (http.RoundTripper, string, error)
	// BeforeRequest is called before each request, and may refuse it.
	BeforeRequest func() error
	// Options are the author's options for the client.
	Options Options
	// OnDeferred, if set, is called when Discord has accepted a deferral of the interaction.
	OnDeferred func()
	// BeforeAnswer, if set, is called before an interaction gets its first answer, and may refuse that.
	BeforeAnswer func() error
	// OnAnswer, if set, is called when the interaction gets an answer, by the goroutine that gives it.
	OnAnswer func()
	// Sequence, if set, returns the sequence that numbers the requests of the calling goroutine. It returns nil for the
	// run's own sequence.
	Sequence func() *rest.Sequence
	// Notes, if set, records the run's requests for the event's story.
	Notes *story.Notes

	once           sync.Once
	client         disgorest.Rest
	err            error
	late           atomic.Bool  // Discord has said that an interaction is too old to be answered
	answered       atomic.Bool  // an interaction has been answered
	answeredBefore atomic.Bool  // it was answered before this run
	followedUp     atomic.Bool  // a message of an interaction has been added, edited or deleted since
	retryAfter     atomic.Int64 // see noteRateLimit
	answer         atomic.Int32 // see Answer
	waited         atomic.Int64 // see Waited

	mu        sync.Mutex      // guards callbacks
	callbacks map[string]bool // interactions that this run has answered, by path
}

// Late reports whether Discord has said that the event's interaction is too old to be answered.
func (c *RunClient) Late() bool { return c.late.Load() }

// Answered reports whether the event's interaction has been answered.
func (c *RunClient) Answered() bool { return c.answered.Load() }

// AnsweredBefore reports whether Discord had an answer already when this run gave one.
func (c *RunClient) AnsweredBefore() bool { return c.answeredBefore.Load() }

// Observed returns a context whose requests are recorded in Notes.
func (c *RunClient) Observed(ctx context.Context) context.Context {
	if c.Notes == nil {
		return ctx
	}
	return rest.WithObserver(ctx, &c.Notes.Requests)
}

// REST returns disgo's client for the run's requests.
func (c *RunClient) REST() (disgorest.Rest, error) {
	c.once.Do(func() {
		trip, api, err := c.Transport()
		if err != nil {
			c.err = err
			return
		}
		base, err := url.Parse(api)
		if err != nil {
			c.err = err
			return
		}
		client := c.Options.client(&runTransport{run: c, next: trip, basePath: base.EscapedPath()}, api)
		c.client = disgorest.New(&contextClient{run: c, Client: client}, MentionsUnset())
	})
	return c.client, c.err
}

// contextClient gives requests the run's context, unless they bring another.
type contextClient struct {
	disgorest.Client
	run *RunClient
}

// Do implements disgo's rest.Client.
func (c *contextClient) Do(endpoint *disgorest.CompiledEndpoint, body, into any, opts ...disgorest.RequestOpt) error {
	var err error
	if endpoint, err = checkedEndpoint(endpoint); err != nil {
		return err
	}
	if endpoint.Endpoint == disgorest.CreateInteractionResponse && c.run.BeforeAnswer != nil {
		if err := c.run.BeforeAnswer(); err != nil {
			return err
		}
	}
	err = c.Client.Do(endpoint, body, payload.Result(into),
		append([]disgorest.RequestOpt{disgorest.WithCtx(c.run.Context)}, opts...)...)
	if err == nil {
		c.run.noteAnswer(endpoint.Endpoint, body)
	}
	return err
}

// runTransport makes each request part of a handler's run, whatever context its caller gave it.
type runTransport struct {
	run      *RunClient
	next     http.RoundTripper
	basePath string // the path of the API's address
}

// RoundTrip implements http.RoundTripper.
func (t *runTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := t.run.BeforeRequest(); err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // required of a RoundTripper
		}
		return nil, err
	}
	req = req.Clone(rest.WithAttempt(t.run.Observed(req.Context()), rest.AttemptFrom(t.run.Context)))
	callback := t.isCallback(req)
	if callback {
		// A callback is safe to retry when its outcome is unknown: Discord accepts only one answer.
		req = req.WithContext(rest.Safe(req.Context()))
	}
	res, err := t.run.roundTrip(t.next, req)
	if err != nil {
		return nil, rest.Redact(err)
	}
	if res.StatusCode/100 == 4 {
		t.run.Notes.Refused(res.StatusCode)
	}
	if callback {
		return t.answer(req, res)
	}
	return res, nil
}
