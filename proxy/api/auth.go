package api

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/authlimit"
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

// newClient authenticates a key that this node doesn't know, but that may be newer than its applied state.
func (h *Handler) newClient(ctx context.Context, shown string, addr netip.Prefix) (c client, e *apiError) {
	known, err := h.o.Keys.CheckSynced(ctx, func() (ok bool) { c, ok = h.lookupKey(shown); return ok })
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
	if c.Rights.Has(fsm.RightREST) && c.Copy == 0 { // a worker shows its key each time, or it couldn't be fenced
		h.addresses.setKey(addr, c.Hash, now)
	}
}

// refuses returns why a client may not use a method, or nil. It asks the cluster before it refuses, since
// the key may have gained rights that this node hasn't applied yet.
func (h *Handler) refuses(ctx context.Context, c client, method string) *apiError {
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

// keyless is authenticate for a request whose path carries a token of its own.
func (h *Handler) keyless(
	r *http.Request, path apiPath, route rest.Route, addr netip.Prefix, now time.Time,
) (c client, ok bool, e *apiError) {
	in, readable := parseInteraction(path.rest)
	if readable {
		if c, ok = h.answering(in, now); ok {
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

// noteKeyless counts Discord's refusals of keyless requests against their address. After some thousands of
// them Discord would ban the node's address (topics/rate-limits.mdx, "Invalid Request Limit").
func (h *Handler) noteKeyless(r *http.Request, c client, status int) {
	if c.vouched && (status == http.StatusUnauthorized || status == http.StatusForbidden) {
		h.addresses.refuse(authlimit.NetOf(r.RemoteAddr), time.Now())
	}
}

// allowed says whether rights are enough for a method.
func allowed(rights fsm.Rights, method string) bool {
	reading := method == http.MethodGet || method == http.MethodHead
	return rights.Has(fsm.RightREST) || reading && rights.Has(fsm.RightRead)
}
