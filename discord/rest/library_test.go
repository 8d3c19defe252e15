package rest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// ofWorker returns the context that a worker's request has.
func ofWorker(t *testing.T) context.Context {
	return CallerRetries(WithAttempt(t.Context(), NewAttempt(AttemptOptions{})))
}

// A library waits for as long as Retry-After says. Without that header discord.js repeats the request at once.
func TestLibraryGetsASlowModeAsDiscordSendsIt(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		rt, s := scripted(t, Options{Token: botToken}, slowMode(2*PauseAfter, "20")...)
		for i := range 2 * PauseAfter {
			req, _ := http.NewRequestWithContext(ofWorker(t), "POST", "/channels/1/messages", strings.NewReader("{}"))
			res, err := rt.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			if body := drain(res); res.Header.Get("Retry-After") != "20" || len(body) == 0 || len(s.at) != i+1 {
				t.Fatalf("request %d, of which %d were sent: %v %s", i+1, len(s.at), res.Header, body)
			}
		}
	})
}

func TestLibrarysRouteIsPausedOnlyNearABan(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const limit = 100
		rt, s := scripted(t, Options{Token: botToken, InvalidLimit: limit, GlobalPerSecond: 1000},
			refusing(limit, 50013)...)
		for range limit {
			if status, err := send(ofWorker(t), rt, "DELETE", "/channels/1/messages/2", ""); status != 403 {
				t.Fatalf("%d, %v", status, err)
			}
		}
		if len(s.at) != limit/2 {
			t.Errorf("%d requests were sent, want %d", len(s.at), limit/2)
		}
	})
}

func TestLibraryMayCallAWebhookThatIsGone(t *testing.T) {
	gone := func(r *http.Request) (*http.Response, error) {
		res := reply(r, http.StatusNotFound, nil)
		res.Body = io.NopCloser(strings.NewReader(`{"code":10015}`))
		return res, nil
	}
	rt, _ := scripted(t, Options{}, gone)
	for _, want := range []int{http.StatusNotFound, http.StatusOK} {
		if status, err := send(ofWorker(t), rt, "POST", "/webhooks/1/tok", ""); status != want {
			t.Errorf("%d, %v; want %d", status, err, want)
		}
	}
}

// silent is a reply that Discord never gives.
func silent(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestTryTimeoutLeavesOutTheWaitForALimit(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		rt, s := scripted(t, Options{}, status(http.StatusOK, bucketHeaders("0")), silent)
		mustSend(t, rt, "GET", "/channels/1")
		_, err := send(WithTryTimeout(ofWorker(t), time.Second), rt, "GET", "/channels/1", "")
		if !errors.Is(err, context.DeadlineExceeded) || len(s.at) != 2 || time.Since(s.at[1]) != time.Second {
			t.Errorf("%v at %v; sent at %v", err, time.Now(), s.at)
		}
	})
}

// stalling is a reply whose body stalls after its first byte.
func stalling(code int) func(*http.Request) (*http.Response, error) {
	return func(r *http.Request) (*http.Response, error) {
		rest, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(r.Context().Err()) })
		res := reply(r, code, nil)
		res.Body = io.NopCloser(io.MultiReader(strings.NewReader("{"), rest))
		return res, nil
	}
}

// The node itself reads the body of a 429, while the request has its slot in the bucket.
func TestTryTimeoutEndsABodyThatStalls(t *testing.T) {
	for _, code := range []int{http.StatusOK, http.StatusTooManyRequests} {
		simtest.Sub(t, http.StatusText(code), func(t *testing.T) {
			rt, _ := scripted(t, Options{}, stalling(code))
			ctx, cancel := context.WithTimeout(ofWorker(t), time.Hour)
			defer cancel()
			begun := time.Now()
			got, err := send(WithTryTimeout(ctx, time.Second), rt, "GET", "/channels/1", "")
			isCutOff := errors.Is(err, context.DeadlineExceeded)
			if got != code || isCutOff != (code == http.StatusOK) || time.Since(begun) != time.Second {
				t.Errorf("%d, %v after %v", got, err, time.Since(begun))
			}
		})
	}
}

func TestTryTimeoutLeavesOutASlowCaller(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		rt, s := scripted(t, Options{}, stalling(http.StatusOK))
		req, _ := http.NewRequestWithContext(WithTryTimeout(ofWorker(t), time.Second), "GET", "/channels/1", nil)
		res, err := rt.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		<-time.After(time.Minute)
		_, _ = res.Body.Read(make([]byte, 1))
		<-time.After(time.Minute)
		defer time.AfterFunc(time.Hour, func() { _ = res.Body.Close() }).Stop()
		_, _ = io.ReadAll(res.Body)
		if took := time.Since(s.at[0]); took != 2*time.Minute+time.Second {
			t.Errorf("the request has ended after %v", took)
		}
	})
}
