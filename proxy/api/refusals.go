package api

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/link"
)

// refusal describes the error for a worker's stories and its list of errors. It is zero if e is nil, or is a failure of
// Discord's.
func (e *apiError) refusal() controller.Refusal {
	if e == nil || e.ofDiscord {
		return controller.Refusal{}
	}
	cause := fmt.Sprintf("%s (%s)", cmp.Or(e.cause, e.message), e.own)
	return controller.Refusal{Status: e.status, Code: e.code, Cause: cause}
}

// noteRefusal tells Options.Workers of an error, if the request is a worker's and Workers.Send hasn't had it.
func (h *Handler) noteRefusal(a *answer, r *http.Request, e *apiError) {
	if h.o.Workers == nil || a.wasSent {
		return
	}
	sender, hasKey := h.o.Keys.Lookup(r.Header.Get("Authorization"))
	refused := controller.Request{Client: sender, Request: &http.Request{Method: r.Method, URL: r.URL}}
	if hasKey {
		refused.Event = r.Header.Get(link.HeaderEvent)
	} else {
		refused.Client = h.suspectedSender(a, r)
	}
	if refused.Client.Copy == 0 {
		return
	}
	if !isAPIMethod(r.Method) {
		refused.Method = "OTHER" // the sender may have chosen any text
	}
	refused.Route = rest.ParseRoute(refused.Method, r.URL.EscapedPath())
	h.o.Workers.NoteRefusal(refused, e.refusal())
}

// suspectedSender returns the sender of a refused request that has no valid key. It is zero for a stranger, of whose
// requests nothing is recorded.
func (h *Handler) suspectedSender(a *answer, r *http.Request) clients.Client {
	if a.sender.Bot != "" || fromBrowser(r.Header) {
		return a.sender
	}
	program, _ := h.o.Workers.ProgramAt(r)
	return program
}
