package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// unhurried is the Waits of a run that nobody waits for, until hurry is called.
type unhurried struct {
	mu    sync.Mutex
	first func() // hurries the first request
}

func (*unhurried) BeginRequest() func() { return func() {} }

func (u *unhurried) BeginWait(hurry func()) (bool, func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.first == nil {
		u.first = hurry
	}
	return false, func() {}
}

func (u *unhurried) hurry() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.first()
}

func (u *unhurried) in(ctx context.Context) context.Context {
	return WithAttempt(ctx, NewAttempt(AttemptOptions{Waits: u}))
}

// slow has each request of an API take 100 ms.
func slow(api http.RoundTripper) http.RoundTripper {
	return transportFunc(func(r *http.Request) (*http.Response, error) {
		time.Sleep(100 * time.Millisecond)
		return api.RoundTrip(r)
	})
}

// crowd sends a background request to each of n channels, by the nodes in turn.
func crowd(t *testing.T, n int, on ...*meshNode) *sync.WaitGroup {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			ctx := new(unhurried).in(t.Context())
			if _, err := send(ctx, on[i%len(on)].rt, "GET", channel(i+1, ""), ""); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Microsecond) // so that they have an order
	}
	return &wg
}

// A request without an attempt, such as a proxy client's, goes first at whatever node and moment. It does so even
// if a request of the crowd has the only place of its bucket.
func TestBackgroundRequestsGoLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, people = 900, 30
		api := &script{}
		_, nodes := trio(t, Options{GlobalPerSecond: 50}, slow(api))
		start := time.Now()
		all := crowd(t, size, nodes...)
		for i := range people {
			time.Sleep(170 * time.Millisecond)
			asked := time.Now()
			mustSend(t, nodes[i%3].rt, "GET", channel(size-i, ""))
			if took := time.Since(asked); took > 500*time.Millisecond {
				t.Errorf("person %d waited %v", i, took)
			}
		}
		all.Wait()
		// 45 places are in use, each for 1.1 s.
		if took := time.Since(start); took > (size+people+90)/45*1100*time.Millisecond {
			t.Errorf("the crowd took %v", took)
		}
		for i, at := range api.at[50:] {
			if at.Sub(api.at[i]) < time.Second {
				t.Fatalf("51 requests within %v", at.Sub(api.at[i]))
			}
		}
	})
}

// People who alone use up a limit leave a tenth of it to background requests.
func TestBackgroundRequestsGetTheirShare(t *testing.T) {
	for name, path := range map[string]func(int) string{
		"global limit": func(i int) string { return channel(i, "") },
		"bucket":       func(int) string { return channel(1, "") },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var mu sync.Mutex
			var order []string
			api := transportFunc(func(r *http.Request) (*http.Response, error) {
				mu.Lock()
				defer mu.Unlock()
				order = append(order, r.URL.RawQuery)
				return reply(r, 200, bucketHeaders("0")), nil
			})
			rt := newTest(t, Options{GlobalPerSecond: 1, Transport: slow(api)})
			var wg sync.WaitGroup
			for i := range 43 {
				ctx, who := t.Context(), "?p"
				if i >= 1 && i <= 3 {
					ctx, who = new(unhurried).in(ctx), "?b"
				}
				wg.Go(func() { _, _ = send(ctx, rt, "GET", path(i)+who, "") })
				time.Sleep(time.Microsecond)
			}
			wg.Wait()
			for ten := range slices.Chunk(order[1:31], 10) { // the first request didn't wait
				if strings.Count(strings.Join(ten, ""), "b") != 1 {
					t.Fatalf("order: %v", order)
				}
			}
		})
	}
}

func TestWaitingRequestIsHurried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &script{}
		m, nodes := trio(t, Options{GlobalPerSecond: 50}, slow(api))
		all := crowd(t, 500, nodes...)
		leader, other := m.lead(nodes)
		for i, n := range []*meshNode{leader, other} {
			var run unhurried
			start := time.Now()
			time.AfterFunc(time.Second, run.hurry)
			_, err := send(run.in(t.Context()), n.rt, "GET", channel(1000+i, ""), "")
			if took := time.Since(start); err != nil || took < time.Second || took > 1500*time.Millisecond {
				t.Errorf("%v after %v", err, took)
			}
		}
		if all.Wait(); len(slices.Compact(slices.Sorted(slices.Values(api.paths)))) != len(api.paths) {
			t.Error("a request was sent twice")
		}
	})
}

// movingDeadline is a context whose time doesn't pass.
type movingDeadline struct {
	context.Context
}

func (movingDeadline) Deadline() (time.Time, bool) { return time.Now().Add(2 * time.Second), true }

// A request that has waited for longer than its run's time isn't failed by a 429 that names a short wait. A deadline
// of the handler's own ends the wait, as a limit's doing.
func TestDeadlinesOfWaitingRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &script{replies: slices.Repeat([]func(*http.Request) (*http.Response, error){status(200, nil)}, 5)}
		api.replies = append(api.replies, status(429, limitedBy("global", "1")))
		m, nodes := trio(t, Options{GlobalPerSecond: 1}, api)
		_, other := m.lead(nodes)
		var wg sync.WaitGroup
		for i := range 10 {
			wg.Go(func() {
				ctx := new(unhurried).in(movingDeadline{t.Context()})
				if _, err := send(ctx, nodes[i%3].rt, "GET", channel(i, ""), ""); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err := send(new(unhurried).in(ctx), other.rt, "GET", channel(99, ""), "")
		if !errors.Is(err, ErrRateLimited) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a deadline of its own: %v", err)
		}
		_, err = send(new(unhurried).in(ctx), other.rt, "GET", channel(99, ""), "")
		if errors.Is(err, ErrRateLimited) {
			t.Errorf("a deadline that had passed before is blamed on the limit: %v", err)
		}
		wg.Wait()
	})
}
