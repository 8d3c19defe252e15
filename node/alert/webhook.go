package alert

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

const (
	postTimeout = 10 * time.Second
	// retryAfter is the pause after a failure that may pass.
	retryAfter = time.Minute
	// refusedPause is the pause after a failure that only a new URL mends. Discord bans an IP address that makes too
	// many such requests.
	refusedPause = time.Hour
	// suppressEmbeds is the flag of a message whose links get no preview.
	suppressEmbeds = 1 << 2
)

// post sends a message that pings nobody, and follows no redirect. After a failure it says how long to wait before the
// next attempt. Its errors never contain the URL.
func (a *Alerter) post(ctx context.Context, url, content string) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	body, _ := json.Marshal(map[string]any{ // these types can be encoded
		"content": content, "flags": suppressEmbeds, "allowed_mentions": map[string]any{"parse": []string{}},
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return refusedPause, errors.New("the URL is invalid")
	}
	query := req.URL.Query()
	query.Set("wait", "true") // otherwise Discord doesn't report a message that it fails to save
	req.URL.RawQuery = query.Encode()
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", a.UserAgent)
	res, err := a.Transport.RoundTrip(req)
	if err != nil {
		return retryAfter, err
	}
	_ = res.Body.Close() // the status says it all
	switch status := res.StatusCode; {
	case status/100 == 2:
		return 0, nil
	case status == http.StatusTooManyRequests || status/100 == 5:
		seconds, _ := strconv.ParseFloat(res.Header.Get("Retry-After"), 64) // 0 without one
		wait = max(retryAfter, time.Duration(min(seconds, refusedPause.Seconds())*float64(time.Second)))
		return wait, fmt.Errorf("status %d", status)
	}
	return refusedPause, fmt.Errorf("status %d: check that the webhook still exists", res.StatusCode)
}
