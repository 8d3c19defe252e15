package controller

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// This file has the steps of Host.Send that tie a REST request to the copy (the running instance of a worker) that has
// made it, and to the event that the copy is handling.

// admit finds the running event that the request names, and gives the request a copyTransport. It fails with
// protocol.ErrStopped if the request names such an event and the copy has begun to stop.
func (x *request) admit(r Request) (err error) {
	c := x.copy
	// If the header is missing, or says that the event is finished already, pos is 0. No event has that position.
	pos, _ := strconv.ParseUint(r.Event, 10, 64)
	t := &copyTransport{
		copy: c, next: r.Next, route: r.Route,
		onlyReads: onlyReads(x.out), hasIdempotencyKey: r.HasIdempotencyKey, namesEvent: r.Event != "",
	}
	c.host.locked(func() {
		t.event, err = c.worker.Admit(pos)
		t.attempt = c.attemptFor(t.event, t.checkMayWrite)
	})
	if err != nil {
		return err
	}
	if attempt := c.attemptOnBehalf(x.out.Context(), r.Event); attempt != nil {
		t.attempt = attempt
	}
	x.event = t.event
	x.transport = t
	if x.event != nil {
		// Cancel the request when the copy begins to stop, so that the next copy needn't wait for a request that is
		// itself waiting for a rate limit. If the copy doesn't stop, nothing calls cancel. That leaks nothing, since
		// ctx ends with the caller's context.
		ctx, cancel := context.WithCancel(x.out.Context())
		x.detach = context.AfterFunc(c.serving, cancel)
		x.out = x.out.WithContext(ctx)
	}
	return nil
}

// endRequest tells the protocol that a request which admit has announced is over.
func (x *request) endRequest() {
	h := x.host
	h.locked(func() { x.copy.worker.EndRequest(x.event, time.Since(h.timeZero)) })
}

// detachFromCopy ends what admit has set up: a stop of the copy no longer cancels the request. The caller can then
// read the response's body to its end.
func (x *request) detachFromCopy() {
	if x.detach != nil {
		x.detach()
		x.detach = nil
	}
}

// attemptFor returns the rest.Attempt for a request of an event. All requests of a running event share one attempt. The
// attempt gives each request a name, by which a later run of the event gets the same answer from Discord and sends
// nothing twice. If e is nil, the request gets an attempt of its own. A new attempt calls gate before each write.
// Host.mu is held.
func (c *Copy) attemptFor(e *protocol.Event, gate func() error) *rest.Attempt {
	ref := c.ref
	if e == nil {
		return rest.NewAttempt(rest.AttemptOptions{Bot: ref.Bot, Gate: gate, ByContent: c.matchesByContent()})
	}
	if c.attempts[e.Pos] == nil {
		c.attempts[e.Pos] = rest.NewAttempt(rest.AttemptOptions{
			Bot: ref.Bot, SID: e.Stream(), Seq: uint64(e.S), Handler: fsm.HandlerOf(ref.Consumer),
			Event: e.Pos, Gate: gate, ReplaceNonces: true, ByContent: c.matchesByContent(),
		})
	}
	return c.attempts[e.Pos]
}

// matchesByContent reports whether the copy's requests are matched with those of an earlier run by their content, and
// not by their order.
func (c *Copy) matchesByContent() bool {
	return c.supervisor != nil && !c.worker.MatchByOrder
}

// noteRateLimit tells the protocol if a response will make the copy's library hold its next request back.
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

// noteDiscordFailure tells the protocol if the result of a request is a server error or a network's.
func (x *request) noteDiscordFailure(res *http.Response, err error) {
	_, isNetworkError := errors.AsType[net.Error](err)
	isUnanswered := isNetworkError || rest.HungUp(err)
	if isUnanswered || (err == nil && res.StatusCode >= http.StatusInternalServerError) {
		x.host.locked(x.copy.worker.NoteDiscordFailure)
	}
}

// adaptResult returns what the program gets for a request that belongs to a running event. Two results are changed:
//
//   - Any error while the copy stops becomes a refusal that the protocol knows of.
//   - The 404 of a deletion becomes a success if the event may have run before, since that run may have deleted the
//     object.
func (x *request) adaptResult(res *http.Response, err error) (*http.Response, error) {
	if x.event == nil {
		return res, err
	}
	if err != nil {
		if x.copy.serving.Err() != nil {
			x.host.locked(func() { err = x.event.Refuse() })
		}
		return res, err
	}
	foundNothingToDelete := x.out.Method == http.MethodDelete && res.StatusCode == http.StatusNotFound
	if foundNothingToDelete && x.event.Again {
		_ = res.Body.Close()
		header := http.Header{rest.HeaderReplayed: {"true"}}
		return &http.Response{StatusCode: http.StatusNoContent, Header: header, Body: http.NoBody}, nil
	}
	return res, nil
}
