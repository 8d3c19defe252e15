package rest

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// selfIs answers 401 to everything but GET /users/@me, which has a status of its own,
// and counts how often that is asked.
func selfIs(code int, asked *int) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		if strings.HasSuffix(r.URL.Path, selfPath) {
			*asked++
			return reply(r, code, nil), nil
		}
		return reply(r, 401, nil), nil
	}
}

// TestOneRouteRefusesAGoodToken: the answer goes to whoever asked and everything goes
// on, unless Discord refuses the token by itself.
func TestOneRouteRefusesAGoodToken(t *testing.T) {
	for _, tt := range []struct {
		name    string
		self    int
		refused bool
	}{
		{"a good token", 200, false},
		{"a bad token", 401, true},
		{"an answer that says nothing of the token", 404, false},
	} {
		simtest.Sub(t, tt.name, func(t *testing.T) {
			asked := 0
			rt := newTest(t, Options{Token: func() string { return "tok" }, Transport: selfIs(tt.self, &asked)})
			if code, err := send(t.Context(), rt, "GET", "/oauth2/@me", ""); code != 401 || err != nil {
				t.Fatalf("whoever asked got %d, %v", code, err)
			}
			if rt.TokenRefused() != tt.refused {
				t.Errorf("the token counts as refused: %t", rt.TokenRefused())
			}
			if _, err := send(t.Context(), rt, "GET", "/channels/1", ""); errors.Is(err,
				ErrUnauthorized) != tt.refused {
				t.Errorf("the next request: %v", err)
			}
		})
	}
}

// TestAskingAboutTheTokenIsRare: a client that keeps using a route which refuses bots
// doesn't double its requests, and its invalid ones count.
func TestAskingAboutTheTokenIsRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		rt := newTest(t, Options{Token: func() string { return "tok" }, Transport: selfIs(200, &asked)})
		for range 100 {
			mustSend(t, rt, "GET", "/oauth2/@me")
		}
		if n := rt.Stats().Invalid; asked != 1 || n != 100 {
			t.Errorf("asked %d times, %d invalid requests", asked, n)
		}
		time.Sleep(askAgain)
		mustSend(t, rt, "GET", "/oauth2/@me")
		if asked != 2 {
			t.Errorf("asked %d times after a while", asked)
		}
	})
}
