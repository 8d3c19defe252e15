package sim_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// direct makes a request without a network, so that it can run on a fake clock.
func direct(srv *server, method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(method, "/api/v10"+path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bot "+srv.Token())
	srv.ServeHTTP(w, r)
	return w
}

const hi = `{"content":"hi"}`

func TestLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := offline(t, sim.Options{})
		began := time.Now()
		var wg sync.WaitGroup
		for range 5 {
			wg.Go(func() { want(t, "status", direct(srv, "POST", room(srv)+"/messages", hi).Code, 200) })
		}
		wg.Wait()
		want(t, "five side by side", time.Since(began), 100*time.Millisecond)
		for _, p := range srv.Ledger().Posted() {
			want(t, "posted after", p.At.Sub(began), 50*time.Millisecond)
		}
	})
}

func TestLatencyRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		times := func(srv *server) (out [20]time.Duration) {
			for i := range out {
				began := time.Now()
				direct(srv, "GET", "/users/@me", "")
				out[i] = time.Since(began)
			}
			return out
		}
		o := sim.Options{Latency: 100 * time.Millisecond, LatencyMax: 250 * time.Millisecond, GlobalLimit: -1}
		srv := offline(t, o)
		first := times(srv)
		for _, d := range first {
			if d < o.Latency || d > o.LatencyMax || d == first[0] && d == first[1] {
				t.Errorf("a request took %v", d)
			}
		}
		want(t, "by the seed", times(offline(t, o)), first)
		srv.SetLatency(0, 0)
		want(t, "none", times(srv), [20]time.Duration{})
	})
}

func TestCloseDoesNotWaitForLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := offline(t, sim.Options{Latency: time.Hour})
		began := time.Now()
		done := make(chan struct{})
		go func() {
			defer close(done)
			direct(srv, "GET", "/users/@me", "")
		}()
		synctest.Wait()
		srv.Close()
		<-done
		want(t, "time", time.Since(began), 0)
	})
}

// TestBrokenOffRequestStillCounts has a client give up on its request while it is
// on its way: the message appears all the same.
func TestBrokenOffRequestStillCounts(t *testing.T) {
	onServer(t, free(sim.Options{Latency: 300 * time.Millisecond}), func(t *testing.T, srv *server) {
		to := srv.APIURL() + room(srv) + "/messages"
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, to, strings.NewReader(hi))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bot "+srv.Token())
		// Not by an HTTP client: that reports a request as written before it has flushed it.
		conn, err := srv.connect(t.Context(), "tcp", req.URL.Host)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(req.Write(conn), conn.Close()); err != nil {
			t.Fatal(err)
		}
		want(t, "posted so far", len(srv.Ledger().Posted()), 0)
		if _, err := srv.Ledger().WaitPosted(within(t), 0,
			func(p sim.Posted) bool { return p.Content == "hi" }); err != nil {
			t.Error(err)
		}
	})
}
