package rest

import (
	"context"
	"net/http"
	"time"
)

const (
	// warmFor is how long a connection is assumed to stay open after a request. Transports keep idle ones for 90 s.
	warmFor = time.Minute
	// warmWait bounds the request of Warm. If that fails, the next request opens its own connection.
	warmWait = 5 * time.Second
)

// Warm opens a connection to the API unless one was used recently, so that the next request needn't wait for the TCP
// and TLS handshakes, which over a distance take longer than the request. It calls Get Gateway, which needs no token
// and counts against none of the bot's limits (events/gateway.mdx, "Get Gateway").
func (t *RoundTripper) Warm(ctx context.Context) {
	now := int64(time.Since(t.start))
	used := t.used.Load()
	if t.closed.Load() || t.off() != nil {
		return
	}
	pause := warmFor
	if !t.Distance().Measured { // the last request has failed, or is still under way
		pause = time.Second
	}
	usedRecently := used > 0 && now-used < int64(pause)
	if usedRecently {
		return
	}
	if !t.used.CompareAndSwap(used, now) { // another request has just used a connection, or is opening one
		return
	}
	ctx, cancel := context.WithTimeout(ctx, warmWait)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, t.base.JoinPath("gateway").String(), nil)
	if err != nil {
		return
	}
	req.Header.Set("User-Agent", t.opts.UserAgent)
	sent := time.Now()
	if res, err := t.transport.RoundTrip(req); err == nil { // an error is left for the next request to report
		t.measure(req, res, time.Since(sent))
		drain(res)
	}
}
