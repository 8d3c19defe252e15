package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// busy is an API whose one bucket has no room for five seconds after the first request.
func busy(t testing.TB) *script {
	t.Helper()
	return &script{replies: []func(*http.Request) (*http.Response, error){status(200, bucketHeaders("0"))}}
}

// begin sends a request that will wait, and returns its outcome.
func begin(ctx context.Context, n *meshNode, path string) <-chan error {
	got := make(chan error, 1)
	go func() {
		_, err := send(ctx, n.rt, "GET", path, "")
		got <- err
	}()
	return got
}

// burst sends requests to as many channels, by these nodes in turn, and returns how
// long it took.
func burst(t *testing.T, count int, on ...*meshNode) time.Duration {
	t.Helper()
	start := time.Now()
	var wg sync.WaitGroup
	for i := range count {
		wg.Go(func() { _, _ = send(t.Context(), on[i%len(on)].rt, "GET", fmt.Sprintf("/guilds/%d", i+1), "") })
	}
	wg.Wait()
	return time.Since(start)
}

// open returns how many requests of others a leader has in its books.
func (n *meshNode) open() int {
	n.c.local.mu.Lock()
	defer n.c.local.mu.Unlock()
	sum := 0
	for _, g := range n.c.followers {
		sum += len(g.requests)
	}
	return sum
}

func TestNodesShareABucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := trio(t, Options{}, busy(t))
		mustSend(t, nodes[0].rt, "GET", "/channels/1/x")
		time.Sleep(10 * time.Millisecond)
		start := time.Now()
		mustSend(t, nodes[1].rt, "GET", "/channels/1/x")
		if waited := time.Since(start); waited < 4900*time.Millisecond || waited > 5100*time.Millisecond {
			t.Errorf("another node waited %s for the bucket that the first one used up", waited)
		}
		start = time.Now()
		mustSend(t, nodes[2].rt, "GET", "/channels/2/x")
		if waited := time.Since(start); waited > 100*time.Millisecond {
			t.Errorf("another bucket waited %s", waited)
		}
	})
}

func TestCancelledRequestsLeaveTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, nodes := trio(t, Options{}, busy(t))
		leader, other := m.lead(nodes)
		mustSend(t, other.rt, "GET", "/channels/1/x")
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithCancel(t.Context())
		got := begin(ctx, other, "/channels/1/x")
		time.Sleep(10 * time.Millisecond)
		if n := leader.open(); n != 1 {
			t.Fatalf("%d requests at the leader", n)
		}
		cancel()
		if err := <-got; !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		time.Sleep(10 * time.Millisecond)
		if n := leader.open(); n != 0 {
			t.Errorf("%d requests at the leader after the only one was cancelled", n)
		}
	})
}

func TestRefusalCrossesTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, nodes := trio(t, Options{}, busy(t))
		_, other := m.lead(nodes)
		mustSend(t, other.rt, "GET", "/channels/1/x")
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		_, err := send(ctx, other.rt, "GET", "/channels/1/x", "")
		var limited *RateLimitError
		if !errors.As(err, &limited) || limited.RetryAfter < 4*time.Second || limited.Route != "/channels/{id}/x" || limited.Scope != ScopeUser {
			t.Errorf("got %v", err)
		}
		if waited := time.Since(start); waited > 10*time.Millisecond {
			t.Errorf("it took %s to say so", waited)
		}
	})
}

// TestWaitersFindTheNextLeader kills the leader while requests wait there, in the order
// of their ages; the next one serves them in that order.
func TestWaitersFindTheNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := busy(t)
		m, nodes := trio(t, Options{}, api)
		left := without(nodes, m.leader)
		const route = "/channels/1/messages/2/reactions/"
		for i := range 5 {
			one := bucketHeaders("0")
			one["X-RateLimit-Limit"], one["X-RateLimit-Reset"] = "1", fmt.Sprintf("14701730%d0.123", i+2)
			api.replies = append(api.replies[:i], status(200, one))
		}
		mustSend(t, left[0].rt, "GET", route+"0")
		time.Sleep(10 * time.Millisecond)
		var waiting []<-chan error
		for i := range 4 {
			waiting = append(waiting, begin(t.Context(), left[i%2], route+string(rune('a'+i))))
			time.Sleep(10 * time.Millisecond)
		}
		m.leader.kill()
		m.show(atOnce, left...)
		for _, w := range waiting {
			if err := <-w; err != nil {
				t.Error(err)
			}
		}
		for i, p := range api.paths[1:] {
			if want := "/api/v10" + route + string(rune('a'+i)); p != want {
				t.Errorf("request %d was %s, want %s", i, p, want)
			}
		}
		if took := api.at[1].Sub(api.at[0]); took < 5*time.Second {
			t.Errorf("the next leader didn't know that the bucket was used up %s ago", took)
		}
	})
}

// gauge is an API that says how many requests it has at a time.
type gauge struct {
	mu             sync.Mutex
	inflight, most int
}

func (g *gauge) RoundTrip(r *http.Request) (*http.Response, error) {
	g.mu.Lock()
	g.inflight++
	g.most = max(g.most, g.inflight)
	g.mu.Unlock()
	time.Sleep(100 * time.Millisecond)
	g.mu.Lock()
	g.inflight--
	g.mu.Unlock()
	return reply(r, 200, bucketHeaders("4")), nil
}

// atATime is how many of four requests are on the wire at a time.
func (g *gauge) atATime(t *testing.T, n *meshNode) int {
	t.Helper()
	g.mu.Lock()
	g.most = 0
	g.mu.Unlock()
	var waiting []<-chan error
	for range 4 {
		waiting = append(waiting, begin(t.Context(), n, "/channels/1/x"))
	}
	for _, w := range waiting {
		if err := <-w; err != nil {
			t.Error(err)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.most
}

// After a leader's death nobody knows what it has used of a bucket, so one request goes
// at a time. After a planned change all is known.
func TestANewLeaderAsksWithOneRequest(t *testing.T) {
	for _, dies := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			api := &gauge{}
			m, nodes := trio(t, Options{}, api)
			left := without(nodes, m.leader)
			mustSend(t, left[0].rt, "GET", "/channels/1/x")
			time.Sleep(10 * time.Millisecond)
			if dies {
				m.leader.kill()
				m.show(atOnce, left...)
			} else {
				m.elect(atOnce, left[0], nodes, func() bool { return false })
			}
			time.Sleep(10 * time.Millisecond)
			if n := api.atATime(t, left[1]); (n == 1) != dies {
				t.Errorf("the leader is dead: %t, and %d requests go at a time", dies, n)
			}
			time.Sleep(2 * time.Second)
			mustSend(t, left[1].rt, "GET", "/channels/1/x")
			time.Sleep(10 * time.Millisecond)
			if n := api.atATime(t, left[1]); n < 3 {
				t.Errorf("%d requests at a time when all is known", n)
			}
		})
	}
}

func TestNodeWithoutLeaderCountsForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, atOnce)
		n := m.start("joe", 1, Options{}, &script{})
		start := time.Now()
		mustSend(t, n.rt, "GET", "/channels/1/x")
		if waited := time.Since(start); waited < aloneTime || waited > aloneTime+100*time.Millisecond {
			t.Errorf("it waited %s", waited)
		}
		start = time.Now()
		mustSend(t, n.rt, "POST", "/interactions/1/tok/callback")
		mustSend(t, n.rt, "GET", "/channels/1/x")
		if time.Since(start) != 0 {
			t.Errorf("an interaction, and a second request, waited %s", time.Since(start))
		}
	})
}

// A leader that others can't reach goes on, and they do, within the global limit
// together; when it is back it hears what they have used.
func TestALeaderOutOfReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &strictAPI{
			windows: map[string]*fakeWindow{}, perSec: 40, there: atOnce, back: atOnce,
			limits: map[string]fakeLimit{"GET /channels/{id}/x": {hash: "hash", limit: 5, window: time.Minute}},
		}
		m, nodes := trio(t, Options{GlobalPerSecond: 40}, api)
		leader, other := m.lead(nodes)
		m.sever(other)
		start := time.Now()
		for range 3 {
			mustSend(t, other.rt, "GET", "/channels/1/x")
		}
		if waited := time.Since(start); waited < aloneTime || waited > aloneTime+100*time.Millisecond {
			t.Errorf("it waited %s", waited)
		}
		time.Sleep(5 * time.Second)
		if took := burst(t, 120, nodes...); took > 5*time.Second {
			t.Errorf("120 requests, a third of them by a node that has a quarter of the limit, took %s", took)
		}
		m.mend(other)
		time.Sleep(100 * time.Millisecond)
		mustSend(t, leader.rt, "GET", "/channels/1/x")
		mustSend(t, leader.rt, "GET", "/channels/1/x")
		begun := time.Now()
		mustSend(t, leader.rt, "GET", "/channels/1/x")
		if time.Since(begun) < 10*time.Second || api.refused() > 0 {
			t.Errorf("the leader doesn't know what was used: the sixth request waited %s; %d 429s", time.Since(begun), api.refused())
		}
	})
}

// A node that goes out of reach with slots in a bucket may be gone for ever. The
// others get these slots.
func TestPlacesOfASilentNodeAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := channelOf(true)
		m, nodes := trio(t, Options{}, api)
		leader, silent := m.lead(nodes)
		mustSend(t, leader.rt, "GET", "/channels/1/x")
		time.Sleep(2 * time.Second)
		for range 5 {
			r := Request{Route: "GET /channels/{id}/x", Major: "channels/1", Identity: IdentityNone, Since: time.Now()}
			if _, err := silent.c.Acquire(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		m.sever(silent)
		start := time.Now()
		mustSend(t, leader.rt, "GET", "/channels/1/x")
		if waited := time.Since(start); waited > goneAfter+updateEvery+5*time.Second {
			t.Errorf("another node waited %s for slots that nobody gives back", waited)
		}
	})
}

func TestGlobalLimitIsTheClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &script{}
		_, nodes := trio(t, Options{GlobalPerSecond: 10}, api)
		if took := burst(t, 60, nodes...); took > 7500*time.Millisecond {
			t.Errorf("60 requests at 10 a second took %s", took)
		}
		if took := burst(t, 60, nodes[2]); took > 7500*time.Millisecond {
			t.Errorf("60 requests of one node took %s", took)
		}
		for i, at := range api.at {
			if i >= 10 && at.Sub(api.at[i-10]) < time.Second {
				t.Fatalf("11 requests within %s", at.Sub(api.at[i-10]))
			}
		}
	})
}

// TestClustersLimitChangesLive raises and lowers the limit of three nodes.
func TestClustersLimitChangesLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := trio(t, Options{GlobalPerSecond: 6}, &script{})
		set := func(n int) {
			for _, node := range nodes {
				node.c.SetGlobalPerSecond(n)
			}
		}
		if took := burst(t, 24, nodes...); took < 3*time.Second || took > 5*time.Second {
			t.Errorf("24 requests took %v under a limit of 6", took)
		}
		time.AfterFunc(500*time.Millisecond, func() { set(100) })
		if took := burst(t, 24, nodes...); took > 2*time.Second {
			t.Errorf("24 requests took %v after the limit had risen", took)
		}
		set(3)
		time.Sleep(3 * time.Second)
		if took := burst(t, 9, nodes...); took < 2*time.Second || took > 5*time.Second {
			t.Errorf("9 requests took %v under a limit of 3", took)
		}
	})
}

func TestGlobalLimitedStopsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &script{replies: []func(*http.Request) (*http.Response, error){status(429, limitedBy("global", "3"))}}
		_, nodes := trio(t, Options{}, api)
		got := begin(t.Context(), nodes[1], "/channels/1/x")
		time.Sleep(100 * time.Millisecond)
		for _, n := range nodes {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			start := time.Now()
			if _, err := send(ctx, n.rt, "GET", "/channels/2/x", ""); !errors.Is(err, ErrRateLimited) || time.Since(start) > 10*time.Millisecond {
				t.Errorf("%s: %v after %s", n.member.ID, err, time.Since(start))
			}
			cancel()
		}
		if err := <-got; err != nil {
			t.Error(err)
		}
	})
}

func TestInvalidRequestsAreCountedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &script{}
		for range 4 {
			api.replies = append(api.replies, status(403, nil))
		}
		_, nodes := trio(t, Options{InvalidLimit: 4}, api)
		for i := range 4 {
			mustSend(t, nodes[i%2].rt, "GET", fmt.Sprintf("/channels/%d/x", i))
		}
		time.Sleep(3 * updateEvery)
		for _, n := range nodes {
			if s := n.rt.Stats(); s.Invalid+s.Others != 4 {
				t.Errorf("%s counts %d and %d of others", n.member.ID, s.Invalid, s.Others)
			}
			if _, err := send(t.Context(), n.rt, "GET", "/channels/9/x", ""); !errors.Is(err, ErrInvalidLimit) {
				t.Errorf("%s: %v", n.member.ID, err)
			}
		}
		time.Sleep(12 * time.Minute)
		mustSend(t, nodes[2].rt, "GET", "/channels/9/x")
	})
}

// A new leader hears of the 429s that are obeyed, and of names that only the old one knew.
func TestA429IsObeyedByTheNextLeader(t *testing.T) {
	for _, dies := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			limited := bucketHeaders("3")
			limited["Retry-After"], limited["X-RateLimit-Scope"] = "600", "user"
			api := &script{replies: []func(*http.Request) (*http.Response, error){status(200, bucketHeaders("4")), status(429, limited)}}
			m, nodes := trio(t, Options{}, api)
			left := without(nodes, m.leader)
			mustSend(t, left[1].rt, "PATCH", "/channels/1")
			start := time.Now()
			got := make(chan time.Duration)
			go func() {
				_, _ = send(t.Context(), left[1].rt, "PATCH", "/channels/1", "")
				got <- time.Since(start)
			}()
			time.Sleep(2 * updateEvery)
			if dies {
				m.leader.kill()
				m.show(atOnce, left...)
			} else {
				m.elect(atOnce, left[0], nodes, func() bool { return false })
			}
			if took := <-got; took < 600*time.Second || took > 601*time.Second || len(api.at) != 3 {
				t.Errorf("the leader is dead: %t, and the request went after %s, as one of %d", dies, took, len(api.at))
			}
		})
	}
}
