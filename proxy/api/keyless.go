package api

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
)

// Libraries send no key where Discord asks for no bot token. This file decides which such requests are accepted. They
// are sent on as they have come, without the bot's token.

// publicRoutes are the routes without a token in their path that libraries call without any Authorization. They are
// those that need none by discord-api-spec, and the voice regions, which disgo takes for one.
var publicRoutes = map[string]bool{
	"GET /guilds/templates/{code}": true,
	"GET /guilds/{id}/widget.json": true,
	"GET /guilds/{id}/widget.png":  true,
	"GET /invites/{code}":          true,
	"GET /oauth2/keys":             true,
	"GET /sticker-packs":           true,
	"GET /voice/regions":           true,
	// These have the application's secret in their bodies.
	"POST /oauth2/token":                             true,
	"POST /oauth2/token/revoke":                      true,
	"POST /partner-sdk/provisional-accounts/unmerge": true,
	"POST /partner-sdk/token":                        true,
}

// isOAuth2 reports whether an Authorization header has a user's access token, or the application's id and secret. A
// client key may come as a bearer token too, and must not reach Discord even if it is no longer valid.
func isOAuth2(authorization string) bool {
	scheme, credential, _ := strings.Cut(authorization, " ")
	hasScheme := strings.EqualFold(scheme, "Bearer") || strings.EqualFold(scheme, "Basic")
	return hasScheme && !trust.LooksLikeClientKey(credential)
}

// hasUsersToken reports whether a request without a key has a user's access token.
func hasUsersToken(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Bearer")
}

// keyless authenticates a request that has no valid key. It tries three things in order: the path has the token of a
// known interaction; the request's address is trusted for such a request; the interaction arrives at this node within a
// short wait.
func (h *Handler) keyless(
	r *http.Request, path apiPath, route rest.Route, addr netip.Prefix, now time.Time,
) (c client, ok bool, e *apiError) {
	in, readable := parseInteraction(path.rest)
	mayBeAnswer := readable && route.OwnToken() && r.Header.Get("Authorization") == ""
	if mayBeAnswer {
		if c, ok = h.senderOfAnswer(r, in, now); ok {
			return c, true, nil
		}
	}
	if c.Client, ok = h.senderAtAddress(r, route, addr, now); ok {
		if wait := h.addresses.refusedFor(addr, hasUsersToken(r), now); wait > 0 {
			return client{}, false, tooMany(wait, "refused_tokens",
				"Discord has refused too many of the requests without a key from this address")
		}
		c.vouched = true
		return c, true, nil
	}
	if mayBeAnswer && route.Interaction {
		c, ok = h.awaitInteraction(r.Context(), addr, in)
	}
	return c, ok, nil
}

// senderAtAddress returns the program or client that is trusted to have sent a request without a key, because of where
// the request comes from.
func (h *Handler) senderAtAddress(
	r *http.Request, route rest.Route, addr netip.Prefix, now time.Time,
) (clients.Client, bool) {
	authorization := r.Header.Get("Authorization")
	needsNoKey := authorization == "" && (route.OwnToken() || publicRoutes[route.Key])
	if fromBrowser(r.Header) || (!needsNoKey && !isOAuth2(authorization)) {
		return clients.Client{}, false
	}
	// A worker gets all its interactions from this node, so one that the node doesn't know isn't the worker's.
	if h.o.Workers != nil && !route.Interaction {
		if program, ok := h.o.Workers.ProgramAt(r); ok {
			return program, true
		}
	}
	if hash, known := h.addresses.keyOf(addr, now); known && needsNoKey {
		return h.o.Keys.ByHash(hash)
	}
	return clients.Client{}, false
}

// fromBrowser reports whether a web page sent a request. A page on a client's machine shares the client's address.
func fromBrowser(h http.Header) bool { return h.Get("Origin") != "" || h.Get("Sec-Fetch-Site") != "" }

// noteKeyless counts it against an address if Discord refuses a request that was let through only because of that
// address. After some thousands of refusals Discord would ban the node's address (topics/rate-limits.mdx, "Invalid
// Request Limit").
func (h *Handler) noteKeyless(r *http.Request, c client, status int) {
	refused := status == http.StatusUnauthorized || status == http.StatusForbidden
	if c.vouched && refused {
		h.addresses.refuse(authlimit.NetOf(r.RemoteAddr), hasUsersToken(r), time.Now())
	}
}
