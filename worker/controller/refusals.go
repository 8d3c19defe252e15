package controller

import (
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// A request that the node itself refuses goes into the story of its event, and from there into the list of errors. The
// program's listener would otherwise get the blame for an answer that it has tried to give.

// Refusal is an error response that the node has made, and not Discord.
type Refusal struct {
	// Status is 0 if the node hasn't refused the request. Code is Discord's error code in the response.
	Status, Code int
	// Cause is a fixed text, which quotes nothing of the request.
	Cause string
}

// NoteRefusal records that the proxy has refused a request before Send. Only the request's method and URL are read.
func (h *Host) NoteRefusal(r Request, refusal Refusal) {
	c := h.Copy(r.Client)
	if c == nil {
		return
	}
	if c.worker != nil && refusal.Status == http.StatusUnauthorized {
		h.locked(c.worker.NoteRefusedToken)
	}
	if c.runs == nil {
		return
	}
	c.noteRefusedAnswer(r.Request, r.Route)
	cause := c.runs.causeOf(r.Event, subjectOf(r.Request, r.Route))
	c.runs.recordRequest(cause, refusal.applyTo(r.Route.StoryRequest(time.Now())))
}

// noteRefusedAnswer tells the protocol if a refused request has tried to answer an interaction.
func (c *Copy) noteRefusedAnswer(req *http.Request, route rest.Route) {
	if !route.OwnToken() || onlyReads(req) {
		return
	}
	c.host.viewLocked(func(s *fsm.State) {
		if in := c.host.protocol.Interaction(s, c.ref.Bot, subjectOf(req, route)); in != nil {
			in.NoteRefusedAnswer()
		}
	})
}

func (refusal Refusal) applyTo(q story.Request) story.Request {
	q.Status = refusal.Status
	q.Code = refusal.Code
	q.Err = refusal.Cause
	return q
}

// withRefusal returns the requests that were observed for a program's request, with the node's refusal if res and err,
// which the program gets, are one.
func (x *request) withRefusal(observed []story.Request, res *http.Response, err error) []story.Request {
	var refusal Refusal
	if err != nil && x.refusalFor != nil {
		refusal = x.refusalFor(err)
	} else if err == nil {
		refusal.Status, refusal.Code, refusal.Cause = rest.OwnRefusal(res)
	}
	if refusal.Status == 0 {
		return observed
	}
	x.copy.noteRefusedAnswer(x.out, x.route)
	// The bot's transport has observed the request if it has got that far.
	if last := len(observed) - 1; last >= 0 && observed[last].Status == 0 {
		observed[last] = refusal.applyTo(observed[last])
		return observed
	}
	return append(observed, refusal.applyTo(x.route.StoryRequest(time.Now())))
}

// keepRefusal keeps a request for an unknown event for recordRefusalSince, if the node has refused it.
func (r *runs) keepRefusal(sent story.Request) {
	if !sent.RefusedByNode() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastRefusal = sent
}

// recordRefusalSince adds the copy's last refused request to the story of an unanswered interaction, if it came after
// that event. Without an add-on, most requests don't tell which event they are for. The request is recorded as a text,
// because the list of errors has counted it already. e may be nil.
func (r *runs) recordRefusalSince(e *fsm.Entry) {
	if r == nil || e == nil || e.Blanked() || !r.lacksAddon.Load() {
		return
	}
	r.mu.Lock()
	q := r.lastRefusal
	r.mu.Unlock()
	if q.Began.Before(time.UnixMilli(e.At)) {
		return
	}
	text := fmt.Sprintf("botnode refused %s %s with status %d: %s", q.Method, q.Route, q.Status, q.Err)
	r.recordLate(e, story.Run{Began: q.Began, Err: text})
}
