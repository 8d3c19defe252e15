package controller

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// Request is a request of a copy, or of another client.
type Request struct {
	*http.Request // for Discord
	Client        clients.Client
	Route         rest.Route
	// Event is the header that names the request's event.
	Event string
	// Named means that the request has an idempotency key.
	Named bool
	// Next sends it to Discord.
	Next http.RoundTripper
}

// sender sends a request to Discord.
type sender = func(*http.Request) (*http.Response, error)

// Send sends any client's request. It may refuse that of a copy with protocol.ErrStopped or protocol.ErrStandby.
func (h *Host) Send(r Request) (*http.Response, error) {
	if r.Client.Copy == 0 && r.Route.OwnToken() {
		return h.sendWithToken(r, nil, r.Next.RoundTrip)
	}
	if r.Client.Copy == 0 {
		return r.Next.RoundTrip(r.Request)
	}
	c := h.Copy(r.Client)
	if c == nil {
		return nil, protocol.ErrStopped
	}
	return c.sendRecorded(r)
}

func (c *Copy) sendRequest(r Request) (res *http.Response, err error) {
	pos, _ := strconv.ParseUint(r.Event, 10, 64) // a late request, or one without a number, belongs to no event
	x := &request{Request: r, copy: c}
	c.host.locked(func() { err = x.admit(pos) })
	if err != nil {
		return nil, err
	}
	if x.event != nil {
		// The next copy needn't wait for a request that waits for a limit. The caller's context releases this one.
		ctx, cancel := context.WithCancel(r.Context())
		defer context.AfterFunc(c.serving, cancel)()
		r.Request = r.WithContext(ctx)
	}
	switch err = c.commitFilesFor(r.Request); {
	case err != nil:
	case r.Route.OwnToken():
		res, err = c.host.sendWithToken(r, c, x.sendNotingMenus)
	default:
		res, err = x.sendNotingMenus(r.Request)
	}
	if err == nil {
		c.noteRateLimit(res)
	}
	switch {
	case x.event == nil:
	case err != nil && c.serving.Err() != nil:
		c.host.locked(func() { err = x.event.Refuse() })
	case err == nil && r.Method == http.MethodDelete && res.StatusCode == http.StatusNotFound && x.event.Again:
		_ = res.Body.Close()
		header := http.Header{rest.HeaderReplayed: {"true"}}
		return &http.Response{StatusCode: http.StatusNoContent, Header: header, Body: http.NoBody}, nil
	}
	return res, err
}

// noteRateLimit tells the rules if the copy's library is going to hold its next request back.
func (c *Copy) noteRateLimit(res *http.Response) {
	answer := rest.ParseAnswer(res.StatusCode, res.Header)
	wait := answer.RetryAfter
	if answer.Bucket != "" && answer.Remaining == 0 {
		wait = max(wait, answer.ResetAfter)
	}
	if wait > 0 {
		c.host.locked(func() { c.worker.NoteRateLimit(wait) })
	}
}

// sendAndRead also returns the response's body, which can still be read, from memory.
func sendAndRead(send sender, req *http.Request) (*http.Response, []byte, error) {
	res, err := send(req)
	if err != nil {
		return nil, nil, err
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxObject))
	_ = res.Body.Close()
	if err != nil {
		return nil, nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return res, body, nil
}

// request is a request of a copy.
type request struct {
	Request
	copy    *Copy
	event   *protocol.Event // nil if it belongs to none that is running
	attempt *rest.Attempt
}

// admit finds the request's event. The lock is held.
func (x *request) admit(pos uint64) (err error) {
	c := x.copy
	ref := x.copy.ref
	x.event, err = c.worker.Admit(pos)
	e := x.event
	if e == nil {
		x.attempt = rest.NewAttempt(rest.AttemptOptions{Bot: ref.Bot, Gate: x.gate, ByContent: c.matchesByContent()})
		return err
	}
	if c.attempts[pos] == nil {
		c.attempts[pos] = rest.NewAttempt(rest.AttemptOptions{
			Bot: ref.Bot, SID: e.Stream(), Seq: uint64(e.S), Handler: fsm.ConsumerHandler + ref.Consumer,
			Event: e.Pos, Gate: x.gate, ReplaceNonces: true, ByContent: c.matchesByContent(), Data: e.Raw,
		})
	}
	x.attempt = c.attempts[pos]
	return nil
}

// matchesByContent reports how the copy's requests are named. Under older rules the next run may be at a node that
// knows only their order.
func (c *Copy) matchesByContent() bool {
	var rules uint64
	c.host.o.Backend.View(func(s *fsm.State) { rules = s.Rules })
	return c.supervisor != nil && !c.worker.MatchByOrder && rules >= fsm.RulesMatchByContent
}

// gate returns why the request must not write now, or nil.
func (x *request) gate() (err error) {
	h := x.copy.host
	h.locked(func() {
		at := h.moment()
		h.o.Backend.View(func(s *fsm.State) { err = x.copy.worker.Gate(at, s, x.event, registersCommands(x.Route)) })
	})
	if errors.Is(err, protocol.ErrNotFresh) {
		return shard.ErrNotFresh // as the bot's own gate says it
	}
	return err
}

// registersCommands is true for what bots do before they log in.
func registersCommands(r rest.Route) bool {
	return strings.HasPrefix(r.Template, "/applications/") && strings.Contains(r.Template, "/commands")
}

// send sends a request. While the node isn't fresh it waits: an error would end the listener, and with it the event.
func (x *request) send(req *http.Request) (res *http.Response, err error) {
	ctx := req.Context()
	if !x.Named { // a key of the program's own takes the place of the event's
		ctx = rest.WithAttempt(ctx, x.attempt)
	}
	for req = req.WithContext(ctx); ; {
		if err := x.awaitGate(ctx); err != nil {
			return nil, err
		}
		res, err = x.Next.RoundTrip(req)
		if !errors.Is(err, shard.ErrNotFresh) || req.GetBody == nil && req.Body != http.NoBody {
			return res, err
		}
		if err := pause.For(ctx, protocol.RetryAfter); err != nil {
			return nil, err
		}
		req = req.WithContext(ctx)
		if req.GetBody != nil {
			req.Body, _ = req.GetBody() // it is in memory
		}
	}
}

// awaitGate waits until the node is fresh, and returns why the request is refused then.
func (x *request) awaitGate(ctx context.Context) (err error) {
	if onlyReads(x.Request.Request) {
		return nil
	}
	timeout := pause.Poll(ctx, protocol.RetryAfter, func() bool {
		err = x.gate()
		return !errors.Is(err, shard.ErrNotFresh)
	})
	if timeout != nil {
		return timeout
	}
	return err
}
