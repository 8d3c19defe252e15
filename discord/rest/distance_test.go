package rest_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// farAPI answers each request after a time.
type farAPI struct {
	takes  time.Duration
	status int
	body   string
}

func (a *farAPI) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
	w.WriteHeader(a.status)
	_, _ = w.WriteString(a.body)
	return w.Result(), pause.For(req.Context(), a.takes)
}

func readFrom(t *testing.T, trip *rest.RoundTripper, method, path string, bodySize int) string {
	t.Helper()
	req, _ := http.NewRequestWithContext(t.Context(), method, path, bytes.NewReader(make([]byte, bodySize)))
	res, err := trip.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, _ := io.ReadAll(res.Body)
	return string(body)
}

func TestDistance(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var api farAPI
		var skew time.Duration
		trip, err := rest.New(rest.Options{Transport: &api, Wall: func() time.Time { return time.Now().Add(skew) }})
		if err != nil {
			t.Fatal(err)
		}
		defer trip.Close()
		millis := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
		for _, step := range []struct {
			what                           string
			times, status, size            int
			ms, skewMS, wantMS, wantLeadMS int
		}{
			{"the first response", 1, 200, 0, 100, 0, 100, 0},
			{"a slow route", 1, 200, 0, 1900, 0, 100, 0},
			{"an upload", 2, 200, 1 << 20, 5000, 0, 100, 0},
			{"an outage", 2, 500, 0, 5000, 0, 100, 0},
			{"mostly slow ones", 2, 200, 0, 1000, 0, 1000, 0},
			{"a clock that is ahead", 8, 200, 0, 100, 1300, 100, 1400},
			{"fast ones, and a clock that is behind", 8, 200, 0, 100, -5000, 100, -4900},
		} {
			api = farAPI{takes: millis(step.ms), status: step.status}
			skew = millis(step.skewMS)
			for range step.times {
				readFrom(t, trip, http.MethodPost, "/things", step.size)
			}
			want := deferral.Distance{
				Measured: true, RoundTrip: millis(step.wantMS), ClockLead: millis(step.wantLeadMS),
			}
			got := trip.Distance()
			if got.ClockLead < skew || got.ClockLead-got.Uncertainty > skew {
				t.Errorf("after %s: %+v rules out the true lead, %v", step.what, got, skew)
			}
			got.Uncertainty = 0
			if got != want {
				t.Errorf("after %s: got %+v, want %+v", step.what, got, want)
			}
		}
		skew += time.Hour
		if got, want := trip.Distance().ClockLead, time.Hour-millis(4900); got != want {
			t.Errorf("after the clock was set, and without a new response: the lead is %v, want %v", got, want)
		}
	})
}

func TestFollowUpIsCompletedOnItsChannelsRoute(t *testing.T) {
	const metadata = `"interaction_metadata":{"id":"5","type":2,"name":"x","user":{"id":"6"}}`
	trip, err := rest.New(rest.Options{Transport: &farAPI{status: http.StatusOK, body: "{" + metadata + "}"}})
	if err != nil {
		t.Fatal(err)
	}
	defer trip.Close()
	want := "{" + metadata + `,"interaction":{"id":"5","type":2,"name":"x","user":{"id":"6"}}}`
	for _, method := range []string{http.MethodGet, http.MethodPatch} {
		if got := readFrom(t, trip, method, "/channels/1/messages/2", 0); got != want {
			t.Errorf("%s: got %s", method, got)
		}
	}
}
