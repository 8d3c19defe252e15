package sim_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// shown is what an answer tells of its bucket.
type shown struct {
	at         time.Duration // since the first request
	status     int
	remaining  string
	resetAfter string
	retryAfter string // of the header and of the body
}

// TestBuckets sends requests at given times and reads the headers of the answers.
func TestBuckets(t *testing.T) {
	const s = time.Second
	five := sim.Limit{Requests: 5, Window: 5 * s}
	fixed := sim.Limit{Requests: 5, Window: 5 * s, Fixed: true}
	placeByPlace := []shown{
		{0, 200, "4", "1.000", ""},
		{0, 200, "3", "2.000", ""},
		{0, 200, "2", "3.000", ""},
		{0, 200, "1", "4.000", ""},
		{0, 200, "0", "5.000", ""},
		{0, 429, "0", "5.000", "1 1"},
		{s * 3 / 10, 429, "0", "4.700", "1 0.7"},
		{s, 200, "0", "5.000", ""},
		{s * 3 / 2, 429, "0", "4.500", "1 0.5"},
		{s * 7 / 2, 200, "1", "3.500", ""},
		{7 * s, 200, "4", "1.000", ""},
		{20 * s, 200, "4", "1.000", ""},
	}
	allAtOnce := []shown{
		{0, 200, "4", "5.000", ""},
		{s, 200, "3", "4.000", ""},
		{s, 200, "2", "4.000", ""},
		{s, 200, "1", "4.000", ""},
		{s, 200, "0", "4.000", ""},
		{s * 3 / 2, 429, "0", "3.500", "4 3.5"},
		{5 * s, 200, "4", "5.000", ""},
		{20 * s, 200, "4", "5.000", ""},
	}
	for _, x := range []struct {
		name string
		o    sim.Options
		want []shown
	}{
		{"one place after the other", sim.Options{Limits: map[string]sim.Limit{"messages.create": five}}, placeByPlace},
		{"by default", sim.Options{}, placeByPlace},
		{"all at once", sim.Options{Limits: map[string]sim.Limit{"messages.create": fixed}}, allAtOnce},
		{"all buckets", sim.Options{Switches: sim.Switches{FixedWindows: true}}, allAtOnce},
	} {
		simtest.Sub(t, x.name, func(t *testing.T) {
			x.o.Latency = -1
			srv, began := offline(t, x.o), time.Now()
			for _, want := range x.want {
				time.Sleep(want.at - time.Since(began)) // of the fake clock
				if got := post(t, srv, began); got != want {
					t.Errorf("%+v, want %+v", got, want)
				}
			}
		})
	}
}

// post sends a message and returns what the answer shows. X-RateLimit-Reset must
// be X-RateLimit-Reset-After from now.
func post(t *testing.T, srv *server, began time.Time) shown {
	t.Helper()
	w := direct(srv, "POST", room(srv)+"/messages", hi)
	h := w.Header()
	after, _ := strconv.ParseFloat(h.Get("X-RateLimit-Reset-After"), 64)
	reset := time.Now().Add(time.Duration(after * float64(time.Second)))
	want(t, "reset", h.Get("X-RateLimit-Reset"), fmt.Sprintf("%.3f", float64(reset.UnixMilli())/1000))
	s := shown{
		at: time.Since(began), status: w.Code, remaining: h.Get("X-RateLimit-Remaining"),
		resetAfter: h.Get("X-RateLimit-Reset-After"), retryAfter: h.Get("Retry-After"),
	}
	if w.Code == 429 {
		var body struct {
			RetryAfter json.Number `json:"retry_after"`
		}
		if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
			t.Fatal(err)
		}
		s.retryAfter += " " + body.RetryAfter.String()
	}
	return s
}

// A member's roles are still limited in a fixed window, as by Discord.
func TestMemberRolesHaveAFixedWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := offline(t, sim.Options{Latency: -1})
		path := fmt.Sprintf("/guilds/%v/members/%v/roles/1", srv.GuildIDs()[0], sim.BotID)
		first := direct(srv, "PUT", path, "").Header()
		time.Sleep(time.Second)
		second := direct(srv, "PUT", path, "").Header()
		want(t, "reset", second.Get("X-RateLimit-Reset"), first.Get("X-RateLimit-Reset"))
		want(t, "reset after", second.Get("X-RateLimit-Reset-After"), "9.000")
	})
}

// Who waits as long as a 429 says has a place, whatever the limit is.
func TestRetryAfterIsEnough(t *testing.T) {
	for _, fixed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			lim := sim.Limit{Requests: 7, Window: time.Second, Fixed: fixed}
			srv := offline(t,
				sim.Options{Latency: -1, GlobalLimit: -1, Limits: map[string]sim.Limit{"messages.create": lim}})
			began, sent := time.Now(), 0
			for range 100 {
				got := post(t, srv, began)
				if got.status == 200 {
					sent++
					continue
				}
				var secs int
				var wait float64
				if _, err := fmt.Sscan(got.retryAfter, &secs, &wait); err != nil || float64(secs) < wait {
					t.Fatalf("%+v: %v", got, err)
				}
				time.Sleep(time.Duration(wait * float64(time.Second)))
				want(t, "after the wait", post(t, srv, began).status, 200)
				sent++
			}
			if limit := 8 + int(7*time.Since(began).Seconds()); sent > limit {
				t.Errorf("%d requests in %v, want at most %d", sent, time.Since(began), limit)
			}
		})
	}
}
