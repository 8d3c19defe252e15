package proxy

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// trip is a way to Discord that ends here.
type trip func(*http.Request) (*http.Response, error)

func (f trip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestHalfOpen: a thousand connections that say nothing, or half of it, make room
// for those that do, and take little memory.
func TestHalfOpen(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := newBed(t, bedOptions{}).nodes[0]
		const ask = "GET /api/v10/gateway HTTP/1.1\r\nHost: x\r\n\r\n"
		if status, text := testproc.Response(t, n.open(ask)); status != 200 {
			t.Fatal(status, text)
		}
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		for i := range 1000 {
			n.open(strings.Repeat("GET /api/v10/gateway HTTP/1.1\r\nHost: x\r\nX-Half: ", i%2))
			synctest.Wait() // the listener's backlog is shorter
		}
		wait.Until(t, "the silent ones are bounded", func() bool {
			all, silent := n.server.peers.Counts()
			return silent == maxSilent && all <= maxSilent+1
		})
		runtime.ReadMemStats(&after)
		if grown := int64(after.Sys) - int64(before.Sys); grown > 64<<20 {
			t.Errorf("they take %d MiB", grown>>20)
		}
		begun := time.Now()
		if status, text := testproc.Response(t, n.open(ask)); status != 200 {
			t.Error(status, text)
		}
		if took := time.Since(begun); took > 0 {
			t.Errorf("another client waits %v", took)
		}
	})
}

func TestTheOwnWorkerMayOpenManyConnectionsBeforeItSends(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		defer n.server.Close()
		n.server = b.serve(Options{Local: b.listener(), Backend: n})
		first := n.open("")
		for range 2 * maxSilent {
			n.open("")
			synctest.Wait() // the listener's backlog is shorter
		}
		_ = first.SetDeadline(time.Now().Add(time.Second))
		fmt.Fprint(first, "GET /api/v10/gateway HTTP/1.1\r\nHost: x\r\n\r\n")
		if status, text := testproc.Response(t, first); status != 200 {
			t.Error(status, text)
		}
	})
}

func TestOnlyTheOwnWorkerMayBeLateWithItsRequest(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		stranger := n.open("")
		defer n.server.Close()
		n.server = b.serve(Options{Local: b.listener(), Backend: n})
		worker := n.open("")
		time.Sleep(2 * headerTimeout) // on the virtual clock
		_ = worker.SetDeadline(time.Now().Add(time.Second))
		fmt.Fprint(worker, "GET /api/v10/gateway HTTP/1.1\r\nHost: x\r\n\r\n")
		if status, text := testproc.Response(t, worker); status != 200 {
			t.Error(status, text)
		}
		_ = stranger.SetDeadline(time.Now().Add(time.Second))
		if _, err := io.ReadAll(stranger); err != nil {
			t.Errorf("another client's connection wasn't closed: %v", err)
		}
	})
}

// TestUnreadBody: a request that is refused before its body was read ends soon
// whatever becomes of the body, and what is left of it is never taken for a
// request.
func TestUnreadBody(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		n.trip = trip(func(*http.Request) (*http.Response, error) { // at once, without reading
			return &http.Response{StatusCode: http.StatusTeapot, Body: http.NoBody}, nil
		})
		key, _ := b.newKey("all", fsm.RightREST)
		for _, x := range []struct {
			key    string
			length int
			want   int
		}{
			{"nobody", 1000, 401}, {"nobody", 1 << 20, 401}, {key, 2 << 20, 418},
		} {
			begun := time.Now()
			c := n.open(fmt.Sprintf("POST /api/v10/webhooks/1/abc HTTP/1.1\r\nHost: x\r\nAuthorization: Bot "+
				"%s\r\nContent-Length: %d\r\n\r\nGET / HTTP/1.1\r\nHost: x\r\n\r\n", x.key, x.length))
			status, text := testproc.Response(t, c)
			if took := time.Since(begun); status != x.want || took > unreadTimeout {
				t.Errorf("%.6s, %d bytes: %d %s after %v", x.key, x.length, status, text, took)
			}
			if more, err := io.ReadAll(c); err == nil && len(more) > 0 {
				t.Errorf("%.6s, %d bytes: then comes %q", x.key, x.length, more)
			}
		}
		wait.Until(t, "the connections' end", func() bool {
			all, _ := n.server.peers.Counts()
			return all == 0
		})
	})
}

// TestLongHeader: a header beyond the bound is refused before it is read.
func TestLongHeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := newBed(t, bedOptions{}).nodes[0]
		c := n.open("GET /api/v10/users/@me HTTP/1.1\r\nHost: x\r\nX-Long: " + strings.Repeat("x",
			2*maxHeaderBytes) + "\r\n\r\n")
		if status, text := testproc.Response(t, c); status != 431 || strings.Contains(text, "<") {
			t.Errorf("%d %s", status, text)
		}
	})
}

// TestClose: a server that closes gives requests the time to finish, and tells one
// that goes on waiting that it won't.
func TestClose(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		waits := make(chan struct{})
		n.trip = trip(func(r *http.Request) (*http.Response, error) {
			close(waits)
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		key, _ := b.newKey("all", fsm.RightREST)
		c := n.open("GET /api/v10/guilds/1 HTTP/1.1\r\nHost: x\r\nAuthorization: Bot " + key + "\r\n\r\n")
		<-waits
		begun := time.Now()
		if err := n.server.Close(); err != nil {
			t.Error(err)
		}
		took := time.Since(begun)
		if status, text := testproc.Response(t, c); status != 503 || !strings.Contains(text, `"closing"`) {
			t.Errorf("one that waits: %d %s", status, text)
		}
		if took < usualTimes.finish || took > usualTimes.finish+breakTimeout {
			t.Errorf("closing takes %v", took)
		}
		if _, err := b.host.DialContext(t.Context(), "tcp", n.server.Addr().String()); err == nil {
			t.Error("it still listens")
		}
		if err := n.server.Close(); err != nil {
			t.Errorf("once more: %v", err)
		}
	})
}
