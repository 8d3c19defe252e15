package api

import (
	"net/http"

	"github.com/botnode/botnode/worker/controller"
)

// Workers sends the requests of workers, and answers to deferred interactions; see package worker/controller.
type Workers interface {
	Send(r controller.Request) (*http.Response, error)
}

// roundTrip sends any client's request.
func (h *Handler) roundTrip(r controller.Request) (*http.Response, error) {
	if h.o.Workers == nil {
		return r.Next.RoundTrip(r.Request)
	}
	return h.o.Workers.Send(r)
}
