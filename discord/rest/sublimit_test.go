package rest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// sublimited returns the headers of a 429 that asks for ten minutes, from a bucket that is whole again in 5 s.
func sublimited(remaining string) map[string]string {
	h := bucketHeaders(remaining)
	h["Retry-After"] = "600"
	h["X-RateLimit-Scope"] = "user"
	return h
}

func TestASublimitStopsOnlyEditsOfTheSameFields(t *testing.T) {
	for name, c := range map[string]struct {
		headers map[string]string
		wait    time.Duration // for a slot of the bucket
	}{
		"slots are left":        {sublimited("2"), 0},
		"it took the last slot": {sublimited("0"), 5 * time.Second},
		"it names no bucket":    {limitedBy("shared", "600"), 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rt, _ := scripted(t, Options{}, status(200, bucketHeaders("3")), status(429, c.headers))
				mustSend(t, rt, "PATCH", "/channels/1")
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				begun := time.Now()
				for _, body := range []string{`{"name":"a","nsfw":true}`, `{"nsfw":false,"name":"b"}`} {
					if _, err := send(ctx, rt, "PATCH", "/channels/1", body); !errors.Is(err, ErrRateLimited) {
						t.Errorf("%s: got %v, want a rate limit", body, err)
					}
				}
				code, err := send(ctx, rt, "PATCH", "/channels/1", `{"locked":true}`)
				if took := time.Since(begun).Truncate(time.Second); code != 200 || took != c.wait {
					t.Errorf("the lock got %d, %v after %s, want 200 after %s", code, err, took, c.wait)
				}
			})
		})
	}
}

func TestAWorkerWaitsForNoSublimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{}, status(429, sublimited("4")), status(429, sublimited("3")))
		begun := time.Now()
		for range 2 {
			code, err := send(CallerRetries(t.Context()), rt, "PATCH", "/channels/1", `{"name":"a"}`)
			if code != 429 || time.Since(begun) > 0 {
				t.Errorf("got %d, %v after %s, want Discord's 429 at once", code, err, time.Since(begun))
			}
		}
	})
}
