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
	// HideDeferrals returns a transport over r.Next that keeps the nodes' deferrals out of a channel's messages.
	HideDeferrals(r controller.Request) http.RoundTripper
	// NoteShardsTold records the number of shards that Get Gateway Bot has recommended to a worker's copy.
	NoteShardsTold(client clients.Client, shards int)
}

// roundTrip sends a request through Options.Workers, or straight to Discord if that is nil.
func (h *Handler) roundTrip(r controller.Request) (*http.Response, error) {
	if h.o.Workers == nil {
		return r.Next.RoundTrip(r.Request)
	}
	r.Next = h.o.Workers.HideDeferrals(r)
	return h.o.Workers.Send(r)
}
