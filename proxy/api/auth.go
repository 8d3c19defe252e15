package api

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/proxy/clients"
)

// client is the identity under which a request is sent.
type client struct {
	clients.Client
	// vouched means that the request had no key, and is accepted because of its address. It gets no bot token.
	vouched bool
}

// lookupKey looks up the key in an Authorization header.
func (h *Handler) lookupKey(text string) (c client, ok bool) {
	c.Client, ok = h.o.Keys.Lookup(text)
	return c, ok
}

// authenticate identifies a request's client by its key, or else as keyless does.
func (h *Handler) authenticate(r *http.Request, path apiPath, route rest.Route) (client, *apiError) {
	addr := authlimit.NetOf(r.RemoteAddr)
	now := time.Now()
	shown := r.Header.Get("Authorization")
	if shown != "" {
		if c, ok := h.lookupKey(shown); ok {
			h.AllowKeyless(addr, c.Client, now)
			return c, nil
		}
	}
	if c, ok, e := h.keyless(r, path, route, addr, now); ok || e != nil {
		return c, e
	}
	if h.o.Backend.Serving() != nil {
		// This node may not know the key yet, for instance right after its start, and a 401 would make
		// discord.js forget its token.
		return client{}, errNotFresh
	}
	if wait := h.addresses.fail(addr, now); wait > 0 {
		e := tooMany(wait, "wrong_keys", "too many requests without a valid key have come from this address")
		e.hangUp = true
		return client{}, e
	}
	if shown == "" {
		return client{}, errUnauthorized
	}
	return h.newClient(r.Context(), shown, addr)
}

// newClient authenticates a key that this node doesn't know, but that may have been created after the state which this
// node has applied.
func (h *Handler) newClient(ctx context.Context, shown string, addr netip.Prefix) (c client, e *apiError) {
	known, err := h.o.Keys.CheckSynced(ctx, func() (ok bool) {
		c, ok = h.lookupKey(shown)
		return ok
	})
	switch {
	case err != nil:
		return client{}, errNotFresh
	case !known:
		return client{}, errUnauthorized
	}
	h.AllowKeyless(addr, c.Client, time.Now())
	return c, nil
}

// AllowKeyless records that an address has presented a key, here or at the gateway. The address may then send the
// requests that libraries send without a key.
func (h *Handler) AllowKeyless(addr netip.Prefix, c clients.Client, now time.Time) {
	// The address of a worker or an exec is trusted only while the program runs: see Workers.ProgramAt.
	if c.Rights.Has(fsm.RightREST) && c.Copy == 0 && !c.IsExec {
		h.addresses.setKey(addr, c.Hash, now)
	}
}

// checkRights returns why a client may not use a method, or nil. It asks the cluster before it refuses, since
// the key may have gained rights that this node hasn't applied yet.
func (h *Handler) checkRights(ctx context.Context, c client, method string) *apiError {
	if allowed(c.Rights, method) {
		return nil
	}
	may, err := h.o.Keys.CheckSynced(ctx, func() bool {
		now, known := h.o.Keys.ByHash(c.Hash)
		return known && allowed(now.Rights, method)
	})
	switch {
	case err != nil:
		return errNotFresh
	case !may:
		return errRights
	}
	return nil
}

// allowed says whether rights are enough for a method.
func allowed(rights fsm.Rights, method string) bool {
	if rights.Has(fsm.RightREST) {
		return true
	}
	onlyReads := method == http.MethodGet || method == http.MethodHead
	return onlyReads && rights.Has(fsm.RightRead)
}
