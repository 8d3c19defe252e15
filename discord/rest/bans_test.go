package rest

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// cloudflare bans the paths that have one of its words, for three hours each.
type cloudflare struct {
	mu      sync.Mutex
	words   []string
	refused int
	// namesNoTime leaves Retry-After out.
	namesNoTime bool
}

func (c *cloudflare) ban(words ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.words = words
}

func (c *cloudflare) refusals() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused
}

func (c *cloudflare) RoundTrip(req *http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.ContainsFunc(c.words, func(word string) bool { return strings.Contains(req.URL.Path, word) }) {
		return reply(req, http.StatusOK, nil), nil
	}
	c.refused++
	if c.namesNoTime {
		return reply(req, http.StatusTooManyRequests, nil), nil
	}
	return reply(req, http.StatusTooManyRequests, limitedBy("", "10800")), nil
}

func behindCloudflare(t *testing.T, banned ...string) (*RoundTripper, *cloudflare) {
	c := &cloudflare{words: banned}
	return newTest(t, Options{Transport: c}), c
}

// wantBanned sends requests that may wait for a second, and that a ban has to stop.
func wantBanned(t *testing.T, rt *RoundTripper, paths ...string) {
	t.Helper()
	for _, path := range paths {
		_, err := send(WithWaitUntil(t.Context(), time.Now().Add(time.Second)), rt, "GET", path, "")
		if limited, ok := errors.AsType[*RateLimitError](err); !ok || limited.Scope != ScopeEdge {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func wantBans(t *testing.T, rt *RoundTripper, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(rt.Bans())); !slices.Equal(got, want) {
		t.Errorf("the bans are %q, want %q", got, want)
	}
}

func TestBanStopsOnlyItsRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, c := behindCloudflare(t, "invites")
		wantBanned(t, rt, "/invites/a", "/invites/b", "/invites/c")
		checkWaits(t, rt, "/channels/1/messages", false)
		checkWaits(t, rt, "/interactions/1/tok/callback", false)
		wantBans(t, rt, "GET /invites/{code}")

		time.Sleep(routeProbeEvery)
		wantBanned(t, rt, "/invites/a", "/invites/b")
		if got := c.refusals(); got != 2 {
			t.Errorf("%d requests were refused, want the first and one probe", got)
		}

		c.ban()
		time.Sleep(routeProbeEvery)
		mustSend(t, rt, "GET", "/invites/a")
		wantBans(t, rt)
	})
}

func TestBanWithoutATimeDoesNotStopAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, c := behindCloudflare(t, "invites")
		c.namesNoTime = true
		began := time.Now()
		for _, want := range []int{http.StatusTooManyRequests, http.StatusOK} {
			status, err := send(CallerRetries(t.Context()), rt, "GET", "/invites/a", "")
			if err != nil || status != want || time.Since(began) > time.Second {
				t.Fatalf("%v, %v after %v; want %d", status, err, time.Since(began), want)
			}
			c.ban()
		}
	})
}

func TestBanOfTheAddressStopsAllUntilAProbeIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, c := behindCloudflare(t, "/")
		wantBanned(t, rt, "/a", "/b", "/c", "/probe", "/d", "/interactions/1/tok/callback")
		wantBans(t, rt, AllRoutes)

		var waiting sync.WaitGroup
		for range 20 {
			waiting.Go(func() { mustSend(t, rt, "GET", "/e") })
		}
		time.Sleep(addressProbeEvery + time.Second)
		if got := c.refusals(); got != routesOfAddressBan+2 {
			t.Errorf("%d requests were refused, want those that showed the ban, and two probes", got)
		}

		c.ban()
		lifted := time.Now()
		waiting.Wait()
		mustSend(t, rt, "GET", "/a")
		if took := time.Since(lifted); took > addressProbeEvery {
			t.Errorf("the requests went on after %s", took)
		}
		wantBans(t, rt)
	})
}

func TestSeveralBannedRoutesDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := behindCloudflare(t, "banned")
		wantBanned(t, rt, "/banned/a", "/banned/b", "/banned/c", "/banned/a")
		checkWaits(t, rt, "/channels/1/messages", false)
		checkWaits(t, rt, "/channels/2/messages", false)
	})
}

func TestBanStopsRequestsThatAreQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowBan := func(r *http.Request) (*http.Response, error) {
			time.Sleep(time.Millisecond)
			return reply(r, http.StatusTooManyRequests, limitedBy("", "10800")), nil
		}
		rt, s := scripted(t, Options{}, slowBan)
		var queued sync.WaitGroup
		for range 5 {
			queued.Go(func() { wantBanned(t, rt, "/invites/a") })
		}
		queued.Wait()
		if len(s.at) != 1 {
			t.Errorf("%d requests were sent", len(s.at))
		}
	})
}

func TestLimitThatHasPassedCloudflareIsNoBan(t *testing.T) {
	if a := ParseAnswer(http.StatusTooManyRequests, http.Header{"Via": {"1.1 google"}}); a.Scope != ScopeUser {
		t.Errorf("the scope is %q", a.Scope)
	}
}

func TestCallerRetries(t *testing.T) {
	hangUp := func(*http.Request) (*http.Response, error) { return nil, io.EOF }
	for name, tt := range map[string]struct {
		first func(*http.Request) (*http.Response, error)
		tries int
	}{
		"a 5xx":               {status(http.StatusBadGateway, nil), 1},
		"a broken connection": {broken, 1},
		"a short ban":         {status(http.StatusTooManyRequests, limitedBy("", "1")), 1},
		"a closed connection": {hangUp, 2},
		"a rate limit":        {status(http.StatusTooManyRequests, limitedBy("user", "1")), 1},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			rt, s := scripted(t, Options{}, tt.first)
			_, err := send(CallerRetries(t.Context()), rt, "GET", "/channels/1", "")
			if len(s.at) != tt.tries {
				t.Errorf("%d tries, want %d: %v", len(s.at), tt.tries, err)
			}
		})
	}
}
