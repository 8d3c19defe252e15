package rest

import (
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// This file decides when the node sends nothing because of what Discord has refused. invalid.go keeps the counts.

// refused returns the reason for sending nothing, if there is one.
func (t *RoundTripper) refused(c *call) error {
	now := time.Now()
	switch wait := t.refusals.wait(now, t.othersInvalid()-t.refusals.reserve(c.route)); {
	case t.closed.Load():
		return ErrClosed
	case c.token != "" && t.refusals.tokenRefused(c.token):
		return ErrUnauthorized
	case c.route.Webhook && !c.callerRetries && t.refusals.webhookRefused(c.route.Major, now):
		return ErrWebhookGone
	case wait > 0:
		return &RateLimitError{RetryAfter: wait, Route: c.route.Template, Scope: ScopeEdge, Invalid: true}
	}
	return nil
}

// othersInvalid is how many invalid requests the other nodes have sent; they are assumed to share the address.
func (t *RoundTripper) othersInvalid() int {
	if t.cluster == nil {
		return 0
	}
	return t.cluster.othersInvalid()
}

// halfOfInvalidUsed reports whether the cluster's invalid requests have reached half of their limit.
func (t *RoundTripper) halfOfInvalidUsed(now time.Time) bool {
	return 2*(t.refusals.count(now)+t.othersInvalid()) >= t.opts.InvalidLimit
}

// warnInvalid logs a warning when the invalid requests reach half of the limit, and when they reach the limit.
func (t *RoundTripper) warnInvalid(own int) {
	n := own + t.othersInvalid()
	switch t.refusals.rise(n) {
	case invalidAll:
		t.opts.Logger.Warn("too many invalid requests; "+
			"temporarily sending only interaction responses to avoid a Discord ban",
			zap.String("code", "rest-invalid-limit"), zap.Int("invalid", n))
	case invalidHalf:
		t.opts.Logger.Warn("invalid requests (401, 403, 429) have reached half of the limit; "+
			"at the limit, botnode pauses requests to avoid a Discord ban",
			zap.String("code", "rest-invalid-half"), zap.Int("invalid", n), zap.Int("stop_at", t.opts.InvalidLimit))
	}
}

// note records what an answer means for later requests: invalid requests, 429s, a bad token, a deleted webhook.
func (c *call) note(a Answer, res *http.Response) {
	t := c.t
	now := time.Now()
	t.denials.note(c, a, res, now)
	if a.Invalid() {
		t.warnInvalid(t.refusals.add(now))
	}
	switch {
	case a.Status == http.StatusTooManyRequests:
		t.stats.limited(a.Scope)
		at := logthrottle.Now()
		t.limited.Add(a.Scope, func(times int) {
			t.opts.Logger.Warn("rate limited", zap.String("code", "rest-limited"), zap.String("route", c.route.Key),
				zap.String("scope", string(a.Scope)), zap.Duration("retry_after", a.RetryAfter),
				zap.Int("times", times), at)
		})
	case res.StatusCode == http.StatusUnauthorized && c.token != "":
		c.unauthorized(now)
	case res.StatusCode == http.StatusNotFound && c.route.Webhook && !c.route.Interaction && unknownWebhook(res):
		t.refusals.webhookGone(c.route.Major, now)
	}
}
