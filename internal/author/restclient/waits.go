package restclient

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord/rest"
)

// roundTrip sends a request, and records how long it took and whether it was rate limited.
func (c *RunClient) roundTrip(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	if c.Sequence != nil {
		if s := c.Sequence(); s != nil {
			req = req.WithContext(rest.WithSequence(req.Context(), s))
		}
	}
	begun := time.Now()
	res, err := next.RoundTrip(req)
	c.waited.Add(int64(time.Since(begun)))
	c.noteRateLimit(res, err)
	return res, err
}

// Waited returns the sum of the times that the run's requests have taken.
func (c *RunClient) Waited() time.Duration { return time.Duration(c.waited.Load()) }

// noteRateLimit records the wait that a rate limit imposed on the run's latest request, if the request failed for that
// reason. The error that a handler returns doesn't always carry it.
func (c *RunClient) noteRateLimit(res *http.Response, err error) {
	var wait time.Duration
	var limited *rest.RateLimitError
	switch {
	case errors.As(err, &limited):
		wait = limited.RetryAfter
	case err == nil && res.StatusCode == http.StatusTooManyRequests:
		s, _ := strconv.ParseFloat(res.Header.Get("Retry-After"), 64)
		wait = time.Duration(s * float64(time.Second))
	}
	c.retryAfter.Store(int64(wait))
}

// Postponed returns how long to wait before retrying a failed handler, or 0 if its last request
// wasn't rate limited.
func (c *RunClient) Postponed() time.Duration { return time.Duration(c.retryAfter.Load()) }
