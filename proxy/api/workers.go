package api

import (
	"errors"
	"net/http"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/proxy/clients"
)

// Workers sends the requests of workers; see package worker/controller.
type Workers interface {
	Send(r WorkerRequest) (*http.Response, error)
}

// WorkerRequest is a request that a worker's copy has made with its key.
type WorkerRequest struct {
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

// Why Workers refuses a request.
var (
	ErrWorkerStopped = errors.New("this worker process is being stopped")
	ErrStandby       = errors.New(
		"this worker process is a standby, and may send only read requests until it takes over")
)

// roundTrip sends any client's request.
func (h *Handler) roundTrip(r WorkerRequest) (*http.Response, error) {
	if r.Client.Copy == 0 {
		return r.Next.RoundTrip(r.Request)
	}
	return h.o.Workers.Send(r)
}
