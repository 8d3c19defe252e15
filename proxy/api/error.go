package api

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// apiError is an error that the proxy itself answers with. It has the form of Discord's errors
// (reference.mdx, "Error Messages"), plus a field "botnode".
type apiError struct {
	status  int
	message string
	code    int    // Discord's error code; 0 for general errors
	own     string // botnode's error code; see docs/errors.md
	retry   bool   // the same request may succeed later, and repeating it does no harm

	cause     string // what operators are told, if message doesn't say enough
	ofDiscord bool   // the node hasn't refused the request: Discord has failed

	after  time.Duration // of a 429
	scope  rest.Scope    // of a 429
	global bool          // of a 429
	bucket string        // of a 429; see forLibrary
	hangUp bool          // close the connection after the answer
}

// The errors without parameters. Messages and codes are Discord's where Discord has one
// (topics/opcodes-and-status-codes.mdx, "JSON").
var (
	errNotFound = &apiError{
		status: http.StatusNotFound, message: "404: Not Found", own: "not_found",
		cause: "the path isn't one of Discord's API",
	}
	errVersion = &apiError{
		status: http.StatusBadRequest, code: 50041, own: "api_version",
		message: "Invalid API version specified",
	}
	errMethod = &apiError{
		status: http.StatusMethodNotAllowed, message: "405: Method Not Allowed", own: "method",
		cause: "Discord's API has no such method",
	}
	errUnauthorized = &apiError{
		status: http.StatusUnauthorized, message: "401: Unauthorized", own: "client_key",
		cause: "it has neither the key from DISCORD_TOKEN nor a known interaction's token",
	}
	errRights = &apiError{
		status: http.StatusForbidden, code: 50001, own: "client_rights",
		message: "Missing Access: the client key doesn't have the right to send this request",
	}
	errTooLarge = &apiError{
		status: http.StatusRequestEntityTooLarge, code: 40005, own: "too_large", hangUp: true,
		message: "Request entity too large",
	}
	errSlowBody = &apiError{
		status: http.StatusRequestTimeout, own: "slow_body", retry: true, hangUp: true,
		message: "timed out reading the request body",
	}
	errForm = &apiError{
		status: http.StatusBadRequest, code: 50035, own: "bad_form", hangUp: true,
		message: "the request body is not a valid multipart form",
	}
	errBusy = &apiError{
		status: http.StatusServiceUnavailable, own: "busy", retry: true,
		message: "this node has too many requests in flight",
	}
	errNotFresh = &apiError{
		status: http.StatusServiceUnavailable, own: "not_fresh", retry: true,
		message: "this node has temporarily lost contact with its cluster",
	}
	errClosing = &apiError{
		status: http.StatusServiceUnavailable, own: "closing", retry: true, hangUp: true,
		message: "this node is shutting down",
	}
	errNoBot = &apiError{
		status: http.StatusServiceUnavailable, own: "no_bot",
		message: "this node doesn't run the bot that the client key belongs to",
	}
	errBotRefused = &apiError{
		status: http.StatusBadGateway, own: "bot_refused",
		message: "Discord rejected the bot's token; the client key is valid",
	}
	errRedirect = &apiError{
		status: http.StatusBadGateway, own: "redirect", ofDiscord: true,
		message: "Discord's API returned a redirect, which the proxy doesn't follow",
	}
	errWebhookGone = &apiError{
		status: http.StatusNotFound, code: 10015, own: "webhook_gone",
		message: "Unknown Webhook",
	}
	errMaxWait = &apiError{
		status: http.StatusBadRequest, own: "max_wait",
		message: "Botnode-Max-Wait must be a duration between 0s and 15m, such as 2.5s",
	}
	errIdempotency = &apiError{
		status: http.StatusBadRequest, own: "idempotency_key",
		message: "Botnode-Idempotency-Key must be 1 to 256 characters",
	}
	errPanic = &apiError{
		status: http.StatusInternalServerError, own: "proxy_panic",
		message: "500: Internal Server Error",
	}
)

// tooMany returns a 429 decided by the proxy.
func tooMany(after time.Duration, own, cause string) *apiError {
	return &apiError{
		status: http.StatusTooManyRequests, own: own, cause: cause, retry: true, after: after, scope: rest.ScopeUser,
	}
}

// toAPIError turns the error of a request that got no answer into the client's answer. The text of err is
// withheld, since it may hold internal addresses.
func toAPIError(err error, repeatable bool) *apiError {
	if limit, ok := errors.AsType[*rest.RateLimitError](err); ok {
		e := tooMany(limit.RetryAfter, "rate_limited", "it would have to wait too long for a rate limit or a ban")
		e.scope = limit.Scope
		e.global = limit.Scope == rest.ScopeGlobal
		if limit.Invalid { // this limit blocks everything that this node sends
			e.scope = rest.ScopeGlobal
			e.global = true
			e.cause = "Discord has refused so many requests that it would soon ban the address"
		}
		return e
	}
	switch {
	case errors.Is(err, shard.ErrNotFresh), errors.Is(err, rest.ErrMemory):
		return errNotFresh
	case errors.Is(err, rest.ErrUnauthorized), errors.Is(err, rest.ErrNoToken):
		return errBotRefused
	case errors.Is(err, rest.ErrWebhookGone):
		return errWebhookGone
	case errors.Is(err, protocol.ErrStopped):
		return &apiError{status: http.StatusConflict, message: protocol.ErrStopped.Error(), own: "worker_stopped"}
	case errors.Is(err, protocol.ErrStandby):
		return &apiError{
			status: http.StatusForbidden, message: protocol.ErrStandby.Error(), code: 50001, own: "worker_standby",
		}
	case errors.Is(err, rest.ErrClosed):
		return errClosing
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return &apiError{
			status: http.StatusBadGateway, own: "discord_timeout", retry: repeatable, ofDiscord: true,
			message: "the request to Discord timed out; it may or may not have taken effect",
		}
	}
	return &apiError{
		status: http.StatusBadGateway, own: "discord_unreachable", retry: repeatable, ofDiscord: true,
		message: "Discord is unreachable or closed the connection",
	}
}

// forLibrary returns the error as a library needs it. disgo waits after a 429 only if that names a bucket, as Discord's
// do unless they are global or a ban. No other library gets the made-up name: discord.js, discord.py and hikari wait
// without it, and would move the route to that bucket.
func (e *apiError) forLibrary(userAgent string) *apiError {
	isOfRoute := e.scope == rest.ScopeUser || e.scope == rest.ScopeShared
	if !isOfRoute || !strings.Contains(userAgent, "disgoorg/disgo") {
		return e
	}
	named := *e
	named.bucket = "botnode"
	return &named
}

// write answers with the error. The response's header must not have been sent yet.
func (e *apiError) write(w http.ResponseWriter) {
	h := w.Header()
	clear(h) // drop any headers copied from Discord's answer
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	// discord.py takes a 429 without Via for a ban of the address.
	h.Set("Via", "1.1 botnode")
	if e.hangUp {
		h.Set("Connection", "close")
	}
	own := map[string]any{"error": e.own, "retryable": e.retry}
	body := map[string]any{"message": e.message, "code": e.code, "botnode": own}
	switch {
	case e.status == http.StatusTooManyRequests:
		body = e.limited(h)
		body["botnode"] = own
	case e.retry:
		h.Set("Retry-After", "1")
	}
	text, _ := json.Marshal(body) // plain values
	h.Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(e.status)
	_, _ = w.Write(text) // the client is gone if this fails
}

// limited sets the headers of a 429 and returns its body (topics/rate-limits.mdx, "Exceeding A Rate Limit"). The header
// Retry-After has whole seconds, and the body has milliseconds too.
func (e *apiError) limited(h http.Header) map[string]any {
	after := max(e.after, time.Millisecond)
	h.Set("Retry-After", strconv.FormatInt(int64(math.Ceil(after.Seconds())), 10))
	h.Set("X-RateLimit-Reset-After", strconv.FormatFloat(after.Seconds(), 'f', 3, 64))
	h.Set("X-RateLimit-Scope", string(e.scope))
	if e.scope == rest.ScopeEdge { // a library knows Cloudflare's ban by the lack of these headers
		h.Del("X-RateLimit-Reset-After")
		h.Del("X-RateLimit-Scope")
		h.Del("Via")
	}
	if e.bucket != "" {
		h.Set("X-RateLimit-Bucket", e.bucket)
	}
	if e.global {
		h.Set("X-RateLimit-Global", "true")
	}
	return map[string]any{
		"message": "You are being rate limited.", "code": e.code,
		"retry_after": math.Ceil(after.Seconds()*1000) / 1000, "global": e.global,
	}
}
