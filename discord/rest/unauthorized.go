package rest

import (
	"net/http"
	"net/url"
	"time"

	"go.uber.org/zap"
)

// selfPath is the route that answers 401 only to a bad token. Other routes may do so for other reasons:
// GET /oauth2/@me does for every bot (api-docs#3945).
const selfPath = "/users/@me"

// askAgain is the least time between two checks of the token. It bounds the cost of a client that keeps
// calling a route that refuses bots.
const askAgain = 10 * time.Second

// unauthorized handles a 401. The token is given up only if Discord refuses it on selfPath too, so unauthorized may
// send that request. The caller gets its answer after this check.
func (c *call) unauthorized(now time.Time) {
	t := c.t
	if c.route.Method == http.MethodGet && c.route.Template == selfPath {
		t.refusals.refuseToken(c.token)
		t.opts.Logger.Warn("the bot's token was refused",
			zap.String("code", "rest-unauthorized"), zap.String("route", c.route.Key))
		return
	}
	if t.refusals.tokenRefused(c.token) || !t.refusals.askNow(now) {
		return
	}
	ctx := c.original.Context()
	self := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: selfPath}, Header: http.Header{}}
	ask, err := t.prepare(self.WithContext(ctx), nil)
	if err != nil {
		return // the token is gone meanwhile
	}
	if res, err := ask.run(); err == nil {
		drain(res)
	}
}

// askNow reports whether a check of the token is due, and if so records it as made.
func (r *refusals) askNow(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.tokenCheckedAt.IsZero() && now.Sub(r.tokenCheckedAt) < askAgain {
		return false
	}
	r.tokenCheckedAt = now
	return true
}

// TokenRefused reports whether Discord refuses the token that requests would use now.
func (t *RoundTripper) TokenRefused() bool {
	return t.opts.Token != nil && t.refusals.tokenRefused(plainToken(t.opts.Token()))
}
