package rest

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

func limitedWithBody(header map[string]string, body string) func(*http.Request) (*http.Response, error) {
	return func(r *http.Request) (*http.Response, error) {
		res := reply(r, http.StatusTooManyRequests, header)
		res.Body = io.NopCloser(strings.NewReader(body))
		return res, nil
	}
}

func TestLongerWaitOfA429Counts(t *testing.T) {
	for name, c := range map[string]struct {
		header, body string
		wait         time.Duration
		passedOn     string
	}{
		"the body's":   {"1", `{"retry_after":20.5}`, 20500 * time.Millisecond, "21"},
		"the header's": {"21", `{"retry_after":1}`, 21 * time.Second, "21"},
		"no header":    {"", `{"retry_after":2.5}`, 2500 * time.Millisecond, "3"},
	} {
		limited := limitedWithBody(limitedBy("user", c.header), c.body)
		simtest.Sub(t, name, func(t *testing.T) {
			rt, s := scripted(t, Options{}, limited)
			mustSend(t, rt, "GET", "/channels/1")
			if waited := s.at[1].Sub(s.at[0]); waited < c.wait || waited > c.wait+time.Second {
				t.Errorf("repeated after %s, want %s", waited, c.wait)
			}
		})
		simtest.Sub(t, name+", for a worker", func(t *testing.T) {
			rt, _ := scripted(t, Options{}, limited)
			req, _ := http.NewRequestWithContext(CallerRetries(t.Context()), http.MethodGet, "/channels/1", nil)
			res, err := rt.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = res.Body.Close() }()
			body, _ := io.ReadAll(res.Body)
			if got := res.Header.Get("Retry-After"); got != c.passedOn || string(body) != c.body {
				t.Errorf("the library gets Retry-After %q and %s, want %q", got, body, c.passedOn)
			}
		})
	}
}

func TestOnlyTheBodySaysThatA429IsGlobal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		header := map[string]string{"Retry-After": "9", "Via": "1.1 google"}
		rt, s := scripted(t, Options{}, limitedWithBody(header, `{"retry_after":9,"global":true}`))
		_, _ = send(CallerRetries(t.Context()), rt, "GET", "/channels/1", "")
		mustSend(t, rt, "GET", "/guilds/2")
		if waited := s.at[1].Sub(s.at[0]); waited < 9*time.Second {
			t.Errorf("another route is used after %s", waited)
		}
	})
}
