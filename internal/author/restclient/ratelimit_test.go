package restclient

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
)

// A turn is postponed by what its last request came to, whatever its handler makes of
// the error.
func TestPostponedByTheLastRequest(t *testing.T) {
	answer := func(status int, after string) *http.Response {
		return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {after}}}
	}
	limited := &url.Error{Op: "Post", URL: "/", Err: &rest.RateLimitError{RetryAfter: time.Minute}}
	for name, tt := range map[string]struct {
		res  *http.Response
		err  error
		want time.Duration
	}{
		"not sent, the wait is longer than the turn": {nil, fmt.Errorf("client: %w", limited), time.Minute},
		"a 429 that can't be repeated":               {answer(http.StatusTooManyRequests, "1.5"), nil, 1500 * time.Millisecond},
		"another error":                              {nil, errors.New("no route to host"), 0},
		"an answer":                                  {answer(http.StatusOK, ""), nil, 0},
	} {
		var turn RunClient
		turn.noteRateLimit(nil, limited)
		if turn.noteRateLimit(tt.res, tt.err); turn.Postponed() != tt.want {
			t.Errorf("%s: postponed for %v, want %v", name, turn.Postponed(), tt.want)
		}
	}
}
