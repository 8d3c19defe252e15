package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// channelOf is an API whose channels take five messages in five seconds.
func channelOf(refills bool) *strictAPI {
	half := func() time.Duration { return 50 * time.Millisecond }
	return &strictAPI{
		windows: map[string]*fakeWindow{}, perSec: 50, there: half, back: half,
		limits: map[string]fakeLimit{"GET /channels/{id}/x": {hash: "hash", limit: 5, window: 5 * time.Second, refills: refills}},
	}
}

// sendTen sends ten requests at once, by these nodes in turn, calls amid when a few
// have their answer, and returns after how long each had its own, in order.
func sendTen(t *testing.T, amid func(), by ...http.RoundTripper) []time.Duration {
	t.Helper()
	start, took := time.Now(), make([]time.Duration, 10)
	var wg sync.WaitGroup
	for i := range took {
		wg.Go(func() {
			if _, err := send(t.Context(), by[i%len(by)], "GET", "/channels/1/x", ""); err != nil {
				t.Error(err)
			}
			took[i] = time.Since(start)
		})
	}
	time.Sleep(500 * time.Millisecond)
	amid()
	wg.Wait()
	slices.Sort(took)
	return took
}

func checkTen(t *testing.T, api *strictAPI, took []time.Duration, sixth, tenth time.Duration) {
	t.Helper()
	if took[5] > sixth || took[9] > tenth || api.refused() > 0 {
		t.Errorf("the sixth of a burst took %s, the tenth %s, with %d 429s", took[5], took[9], api.refused())
	}
}

func nothing() {}

// A burst goes on as places come back: after a second in a bucket that refills, after
// five in a window.
func TestABurstGoesOnWhenThereIsAPlace(t *testing.T) {
	for _, tt := range []struct {
		refills      bool
		sixth, tenth time.Duration
	}{{true, 1300 * time.Millisecond, 5300 * time.Millisecond}, {false, 5300 * time.Millisecond, 5300 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			api := channelOf(tt.refills)
			rt := newTest(t, Options{Transport: api})
			checkTen(t, api, sendTen(t, nothing, rt), tt.sixth, tt.tenth)
		})
		synctest.Test(t, func(t *testing.T) {
			api := channelOf(tt.refills)
			_, nodes := trio(t, Options{}, api)
			checkTen(t, api, sendTen(t, nothing, nodes[0].rt, nodes[1].rt, nodes[2].rt), tt.sixth, tt.tenth)
		})
	}
}

// So does one whose leader dies amid it: the others know of what kind the bucket is.
func TestABurstOutlivesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := channelOf(true)
		m, nodes := trio(t, Options{}, api)
		left := without(nodes, m.leader)
		took := sendTen(t, func() {
			m.leader.kill()
			m.show(atOnce, left...)
		}, left[0].rt, left[1].rt)
		checkTen(t, api, took, 1400*time.Millisecond, 5400*time.Millisecond)
	})
}

// A 429 of a bucket with places left is about something that only its route does, such
// as renaming a channel.
func TestALimitOfAFieldStopsItsRouteOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited := bucketHeaders("3")
		limited["Retry-After"], limited["X-RateLimit-Scope"] = "600", "user"
		room := bucketHeaders("4")
		rt, s := scripted(t, Options{}, status(200, room), status(200, room), status(429, limited), status(200, room), status(200, room))
		mustSend(t, rt, "GET", "/channels/1/other")
		mustSend(t, rt, "PATCH", "/channels/1")
		begun := time.Now()
		renamed := make(chan time.Duration)
		go func() {
			_, _ = send(t.Context(), rt, "PATCH", "/channels/1", "")
			renamed <- time.Since(begun)
		}()
		synctest.Wait()
		mustSend(t, rt, "GET", "/channels/1/other")
		mustSend(t, rt, "PATCH", "/channels/2")
		if waited := time.Since(begun); waited != 0 {
			t.Errorf("another route and another channel waited %s", waited)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var limit *RateLimitError
		if _, err := send(ctx, rt, "PATCH", "/channels/1", ""); !errors.As(err, &limit) || limit.RetryAfter < 599*time.Second || time.Since(begun) > 0 {
			t.Errorf("one that can't wait for so long: %v after %s", err, time.Since(begun))
		}
		if took := <-renamed; took < 600*time.Second || took > 601*time.Second || len(s.replies) != 0 {
			t.Errorf("the limited request was repeated after %s, with %d answers left", took, len(s.replies))
		}
	})
}

// Two answers tell the kind of a bucket, if they are of one window.
func TestTwoAnswersTellTheKind(t *testing.T) {
	first := window{reset: 100_000, remaining: 4}
	for name, tt := range map[string]struct {
		a    Answer
		want kind
	}{
		"the reset moves":            {Answer{Limit: 5, Remaining: 3, Reset: 101_000, ResetAfter: 1900 * time.Millisecond}, refilling},
		"the reset stands still":     {Answer{Limit: 5, Remaining: 3, Reset: 100_001, ResetAfter: 900 * time.Millisecond}, windowed},
		"the window was over":        {Answer{Limit: 5, Remaining: 4, Reset: 101_000, ResetAfter: time.Second}, unsure},
		"an older answer":            {Answer{Limit: 5, Remaining: 4, Reset: 99_000, ResetAfter: time.Second}, unsure},
		"the same answer again":      {Answer{Limit: 5, Remaining: 4, Reset: 100_000, ResetAfter: time.Second}, unsure},
		"a 429 isn't counted":        {Answer{Status: 429, Limit: 5, Reset: 100_000, ResetAfter: time.Second}, unsure},
		"places that are back early": {Answer{Limit: 50, Remaining: 48, Reset: 100_020, ResetAfter: 40 * time.Millisecond}, unsure},
		"no clock of Discord's":      {Answer{Limit: 5, Remaining: 3, ResetAfter: time.Second}, windowed},
	} {
		if got := unsure.infer(first, tt.a); got != tt.want {
			t.Errorf("%s: kind %d, want %d", name, got, tt.want)
		}
	}
}

// Places come back one by one, and what is lost takes one.
func TestPlacesComeBackOneByOne(t *testing.T) {
	start := time.Unix(100, 0)
	var r refill
	r.count(start, start, Answer{Limit: 5, ResetAfter: 5 * time.Second})
	after := func(d time.Duration) int { return r.slots(start.Add(d)) }
	for n := range 6 {
		if got := after(time.Duration(n)*time.Second + time.Second/2); got != n {
			t.Errorf("%d places after %d.5 s", got, n)
		}
	}
	r.countLost(start)
	r.count(start, start, Answer{Limit: 5, ResetAfter: 5 * time.Second}) // was sent before that, and may not have it counted
	if got := after(2500 * time.Millisecond); got != 1 {
		t.Errorf("%d places after 2.5 s, with one lost", got)
	}
}

// With 1,000 requests a second, the time until the bucket is whole is too short to tell how many slots are left.
func TestBucketThatRefillsWithinAMillisecond(t *testing.T) {
	var r refill
	now := time.Now()
	answer := func(remaining int) func() {
		return func() { r.count(now, now, Answer{Limit: 1000, Remaining: remaining, ResetAfter: time.Millisecond}) }
	}
	for _, step := range []struct {
		name  string
		do    func()
		slots int
	}{
		{"an answer", answer(998), 998},
		{"an earlier answer that comes late", answer(999), 998},
		{"a lost request", func() { r.countLost(now) }, 0},
		{"an answer that may not include it", answer(999), 0},
		{"a pause", func() { now = now.Add(time.Second) }, 1000},
		{"the next answer", answer(999), 999},
		{"the last slot", answer(0), 0},
	} {
		step.do()
		if slots := r.slots(now); slots != step.slots {
			t.Errorf("after %s: %d slots, want %d", step.name, slots, step.slots)
		}
	}
}
