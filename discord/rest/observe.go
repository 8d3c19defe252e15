package rest

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
)

// Observer is told what becomes of requests to the API, also of those that aren't sent.
type Observer interface {
	// Observe is called whenever a request begins to wait, for a limit or for its response. When the request has ended,
	// it is called a last time, with an empty waits. r.Began is the same in all calls for one request, and differs from
	// that of any other request. Observe must not block.
	Observe(r story.Request, waits story.Wait)
}

// WithObserver returns a context whose requests are reported to o.
func WithObserver(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observerKey, o)
}

// observation follows one request for its Observer. Its methods accept a nil receiver.
type observation struct {
	observer Observer

	mu      sync.Mutex // guards what follows, since a request may outlast its caller
	request story.Request
	waits   story.Wait
	ended   bool
}

// observe begins to follow a request. It returns nil if the request has no Observer, or is for another host.
func (t *RoundTripper) observe(req *http.Request) *observation {
	observer, _ := req.Context().Value(observerKey).(Observer)
	if observer == nil || t.isForOtherHost(req.URL) {
		return nil
	}
	route := ParseRoute(req.Method, t.apiPath(req.URL))
	r := route.StoryRequest(t.uniqueNow())
	if (route.Callback() && defers(req)) || req.Context().Value(placeholderKey) != nil {
		r.Deferral = true
		r.Answer = false
	}
	return &observation{observer: observer, request: r}
}

// StoryRequest describes a request on the route for an event's story, without its result.
func (r Route) StoryRequest(began time.Time) story.Request {
	q := story.Request{Method: r.Method, Route: r.Template, Began: began, Answer: r.userVisible()}
	if id, ok := strings.CutPrefix(r.Major, "channels/"); ok {
		q.Channel, _ = discord.ParseSnowflake(id) // 0 if it is too large for an id
	}
	return q
}

// await reports that the request begins to wait.
func (o *observation) await(waits story.Wait) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report(waits)
}

// end reports the result of RoundTrip. The response can still be read.
func (o *observation) end(res *http.Response, err error) {
	if o == nil {
		return
	}
	var code int
	var body []byte
	if err == nil && res.StatusCode >= http.StatusBadRequest {
		code, body = errorCode(res)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		o.request.Err = Redact(err).Error()
	} else {
		o.request.Status = res.StatusCode
		o.request.Code = code
		o.request.Field = invalidField(body)
		o.request.Remembered = o.waits != story.ForResponse || res.Header.Get(HeaderReplayed) != ""
	}
	o.report("")
	o.ended = true
}

// report ends the present wait, and tells the observer of the next. The caller holds mu, which orders the calls.
func (o *observation) report(waits story.Wait) {
	if o.ended {
		return
	}
	r := &o.request
	took := max(time.Since(r.Began), r.Took)
	if o.waits == story.ForLimit {
		r.Waited += took - r.Took
	}
	r.Took = took
	o.waits = waits
	o.observer.Observe(*r, waits)
}

// userVisible reports whether a request on the route shows a user something: a message, a reaction or a response.
func (r Route) userVisible() bool {
	switch r.Method {
	case http.MethodPost:
		return r.CreateMessage() || r.OwnToken()
	case http.MethodPatch:
		return strings.Contains(r.Template, "/messages/")
	case http.MethodPut:
		return strings.Contains(r.Template, "/reactions/")
	}
	return false
}

// maxDeferral is more bytes than the body of any deferral has.
const maxDeferral = 512

// defers reports whether an interaction's response is a deferral.
func defers(req *http.Request) bool {
	if req.GetBody == nil || req.ContentLength > maxDeferral {
		return false
	}
	body, err := req.GetBody()
	if err != nil {
		return false
	}
	defer func() { _ = body.Close() }()
	raw, _ := io.ReadAll(io.LimitReader(body, maxDeferral)) // a body that breaks off fails the request, too
	kind := gjson.GetBytes(raw, "type").Int()
	return kind == deferral.Deferred || kind == deferral.DeferredUpdate
}
