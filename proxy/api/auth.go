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
	// vouched means that the request had no key, but its address presented one earlier.
	vouched bool
}

// lookupKey looks up the key in an Authorization header.
func (h *Handler) lookupKey(text string) (c client, ok bool) {
	c.Client, ok = h.o.Keys.Lookup(text)
	return c, ok
}

// authenticate identifies a request's client by its key. Libraries call routes that carry their own token
// without Authorization. Such a request is identified by that token, if it belongs to one of the bot's
// interactions, or else by the key that its address presented recently.
func (h *Handler) authenticate(r *http.Request, path apiPath, route rest.Route) (client, *apiError) {
	addr := authlimit.NetOf(r.RemoteAddr)
	now := time.Now()
	shown := r.Header.Get("Authorization")
	if shown != "" {
		if c, ok := h.lookupKey(shown); ok {
			h.AllowKeyless(addr, c.Client, now)
			return c, nil
		}
	} else if route.OwnToken() {
		if c, ok, e := h.keyless(r, path, route, addr, now); ok || e != nil {
			return c, e
		}
	}
	if h.o.Backend.Serving() != nil {
		// This node may not know the key yet, for instance right after its start, and a 401 would make
		// discord.js forget its token.
		return client{}, errNotFresh
	}
	if wait := h.addresses.fail(addr, now); wait > 0 {
		e := tooMany(wait, "wrong_keys")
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
	// A worker has to present its key with each request. Otherwise its requests couldn't be refused once it is stopped.
	// An exec shares the worker's address.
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

// keyless authenticates a request that has no key, and whose path carries a token of its own. It tries three things in
// order: the token is that of a known interaction; the address has presented a key recently; the interaction arrives at
// this node within a short wait.
func (h *Handler) keyless(
	r *http.Request, path apiPath, route rest.Route, addr netip.Prefix, now time.Time,
) (c client, ok bool, e *apiError) {
	in, readable := parseInteraction(path.rest)
	if readable {
		if c, ok = h.clientOfInteraction(in, now); ok {
			return c, true, nil
		}
	}
	if hash, known := h.addresses.keyOf(addr, now); known && !fromBrowser(r.Header) {
		if c.Client, ok = h.o.Keys.ByHash(hash); ok {
			if wait := h.addresses.refusedFor(addr, now); wait > 0 {
				return client{}, false, tooMany(wait, "refused_tokens")
			}
			c.vouched = true
			return c, true, nil
		}
	}
	if readable && route.Interaction {
		c, ok = h.awaitInteraction(r.Context(), addr, in)
	}
	return c, ok, nil
}

// fromBrowser reports whether a web page sent a request. A page on a client's machine shares the client's address.
func fromBrowser(h http.Header) bool { return h.Get("Origin") != "" || h.Get("Sec-Fetch-Site") != "" }

// noteKeyless counts it against an address if Discord refuses a request that was let through only because of that
// address. After some thousands of refusals Discord would ban the node's address (topics/rate-limits.mdx, "Invalid
// Request Limit").
func (h *Handler) noteKeyless(r *http.Request, c client, status int) {
	refused := status == http.StatusUnauthorized || status == http.StatusForbidden
	if c.vouched && refused {
		h.addresses.refuse(authlimit.NetOf(r.RemoteAddr), time.Now())
	}
}

// allowed says whether rights are enough for a method.
func allowed(rights fsm.Rights, method string) bool {
	if rights.Has(fsm.RightREST) {
		return true
	}
	onlyReads := method == http.MethodGet || method == http.MethodHead
	return onlyReads && rights.Has(fsm.RightRead)
}
