package api

import (
	"net/http"

	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
)

// Workers takes each request through the steps that workers and deferred interactions need, and sends it to Discord.
// controller.Host implements it.
type Workers interface {
	Send(r controller.Request) (*http.Response, error)
	// NoteShardsTold records the number of shards that Get Gateway Bot has recommended to a worker's copy.
	NoteShardsTold(client clients.Client, shards int)
	// NoteRefusal records that a request of a worker's copy was refused before Send.
	NoteRefusal(r controller.Request, refusal controller.Refusal)
	// FindAnswerer and ProgramAt find the sender of a request without a key: by an interaction's token, and by where
	// the request comes from.
	FindAnswerer(r *http.Request, token string) (controller.Answerer, bool)
	ProgramAt(r *http.Request) (clients.Client, bool)
}

// roundTrip sends a request through Options.Workers, or straight to Discord if that is nil.
func (h *Handler) roundTrip(r controller.Request) (*http.Response, error) {
	if h.o.Workers == nil {
		return r.Next.RoundTrip(r.Request)
	}
	return h.o.Workers.Send(r)
}
