package rest

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

func slowMode(n int, seconds string) []func(*http.Request) (*http.Response, error) {
	return slices.Repeat([]func(*http.Request) (*http.Response, error){func(r *http.Request) (*http.Response, error) {
		res := reply(r, http.StatusTooManyRequests, limitedBy("user", seconds))
		res.Body = io.NopCloser(strings.NewReader(`{"code":20016,"message":"slow mode"}`))
		return res, nil
	}}, n)
}

func TestSlowMode(t *testing.T) {
	post := func(ctx context.Context, t *testing.T, rt *RoundTripper, want int, wait time.Duration) {
		t.Helper()
		start := time.Now()
		status, err := send(ctx, rt, "POST", "/channels/1/messages", `{"content":"a"}`)
		if took := time.Since(start).Truncate(time.Second); status != want || took != wait {
			t.Errorf("%d, %v after %v; want %d after %v", status, err, took, want, wait)
		}
	}
	handler := func(t *testing.T) context.Context { return WithAttempt(t.Context(), NewAttempt(AttemptOptions{})) }

	simtest.Sub(t, "a short one is waited for", func(t *testing.T) {
		rt, _ := scripted(t, Options{Token: botToken}, slowMode(1, "10")...)
		post(handler(t), t, rt, http.StatusOK, LongestSlowMode)
	})
	simtest.Sub(t, "without pauses a long one is, too", func(t *testing.T) {
		rt, _ := scripted(t, Options{Token: botToken, NoPauses: true}, slowMode(1, "20")...)
		post(handler(t), t, rt, http.StatusOK, 20*time.Second)
	})
	simtest.Sub(t, "a long one refuses handlers, and others wait", func(t *testing.T) {
		rt, s := scripted(t, Options{Token: botToken}, slowMode(PauseAfter+1, "20")...)
		for range 3 * PauseAfter {
			post(handler(t), t, rt, http.StatusTooManyRequests, 0)
		}
		if len(s.at) != PauseAfter {
			t.Errorf("%d requests", len(s.at))
		}
		post(t.Context(), t, rt, http.StatusOK, 20*time.Second)
	})
	simtest.Sub(t, "a pause ends when little of it is left", func(t *testing.T) {
		rt, _ := scripted(t, Options{Token: botToken}, append(slowMode(PauseAfter, "20"), slowMode(1, "1")...)...)
		for range PauseAfter {
			post(handler(t), t, rt, http.StatusTooManyRequests, 0)
		}
		<-time.After(FirstPause)
		post(handler(t), t, rt, http.StatusOK, time.Second)
	})
}
