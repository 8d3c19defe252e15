package api

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// dial connects to a stand.
func (st *restStand) dial(t *testing.T) net.Conn {
	t.Helper()
	c, err := st.host.DialContext(t.Context(), "tcp", st.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(wait.Patience))
	return c
}

// TestSlowBody: a body that doesn't come, or trickles, is cut off, and takes no
// request to Discord with it.
func TestSlowBody(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		asked := 0
		st := onHandler(t, func(http.ResponseWriter, *http.Request) { asked++ })
		head := "POST /api/v10/guilds/1/channels HTTP/1.1\r\nHost: x\r\nAuthorization: Bot " + st.key + "\r\nContent-Type: application/json\r\n"
		c, begun := st.dial(t), time.Now()
		_, _ = io.WriteString(c, head+"Content-Length: 100\r\n\r\n{") // what comes of it is read below
		if status, text := testproc.Response(t, c); status != 408 || !strings.Contains(text, "slow_body") {
			t.Errorf("a body that stops: %d %s", status, text)
		}
		if took := time.Since(begun); took != usualPace.pause {
			t.Errorf("a body that stops is cut off after %v", took)
		}
		c, begun = st.dial(t), time.Now()
		_, _ = io.WriteString(c, head+"Content-Length: 1000\r\n\r\n")
		for range 4 {
			time.Sleep(usualPace.grace / 5)
			_, _ = io.WriteString(c, "x")
		}
		status, text := testproc.Response(t, c)
		if took := time.Since(begun).Round(time.Second); status != 408 || took != usualPace.grace {
			t.Errorf("a body that trickles: %d %s after %v", status, text, took)
		}
		c = st.dial(t)
		_, _ = io.WriteString(c, head+"Content-Length: 100\r\n\r\n{}")
		_ = c.Close()
		st.wantUnderWay(0)
		if asked != 0 {
			t.Errorf("Discord was asked %d times", asked)
		}
	})
}

// underWay counts the requests that hold a slot.
func (st *restStand) underWay() int {
	st.requests.mu.Lock()
	defer st.requests.mu.Unlock()
	return st.requests.all
}

// wantUnderWay asserts that count, once all that takes no time has happened.
func (st *restStand) wantUnderWay(want int) {
	st.t.Helper()
	synctest.Wait()
	if got := st.underWay(); got != want {
		st.t.Errorf("%d requests are under way, want %d", got, want)
	}
}

// TestSlowUpload: an upload that is passed on while it comes, and stops, ends on
// both sides, nonce on the way or not.
func TestSlowUpload(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ended := make(chan error, 2)
		st := onHandler(t, func(_ http.ResponseWriter, r *http.Request) {
			_, err := io.Copy(io.Discard, r.Body)
			ended <- err
		})
		for _, path := range []string{"/channels/1/messages", "/webhooks/1/abc"} {
			body, kind := form(t, `{"content":"a file"}`, bytes.Repeat([]byte{'x'}, 2*maxMessage))
			c := st.dial(t)
			_, _ = fmt.Fprintf(c, "POST /api/v10%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bot %s\r\nContent-Type: "+
				"%s\r\nContent-Length: %d\r\n\r\n", path, st.key, kind, body.Len())
			if _, err := c.Write(body.Bytes()[:maxMessage]); err != nil {
				t.Fatal(err)
			}
			if status, text := testproc.Response(t, c); status != 408 {
				t.Errorf("%s: %d %s", path, status, text)
			}
			if err := <-ended; err == nil {
				t.Errorf("%s: Discord takes half an upload for a whole one", path)
			}
		}
		st.wantUnderWay(0)
		if st.buffered.left != maxBuffered {
			t.Errorf("%d bytes are still held", maxBuffered-st.buffered.left)
		}
	})
}

// TestTooLarge: what is too large is refused before it is read.
func TestTooLarge(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		asked := 0
		st := onHandler(t, func(http.ResponseWriter, *http.Request) { asked++ })
		c := st.dial(t)
		_, _ = fmt.Fprintf(c, "POST /api/v10/webhooks/1/abc HTTP/1.1\r\nHost: x\r\nAuthorization: Bot "+
			"%s\r\nContent-Length: %d\r\n\r\n", st.key, maxBody+1)
		if status, text := testproc.Response(t, c); status != 413 || !strings.Contains(text, `"code":40005`) {
			t.Errorf("a body beyond the bound: %d %s", status, text)
		}
		big := `{"content":"` + strings.Repeat("x", maxMessage) + `"}`
		if g := st.do("POST", "/api/v10/channels/1/messages", big); g.status != 413 {
			t.Errorf("a message beyond the bound: %d %s", g.status, g.text)
		}
		// of unknown length
		if g := st.do("POST", "/api/v10/channels/1/messages", io.MultiReader(strings.NewReader(big))); g.status != 413 {
			t.Errorf("a message beyond the bound, in pieces: %d %s", g.status, g.text)
		}
		if asked != 0 {
			t.Errorf("Discord was asked %d times", asked)
		}
	})
}

// TestBadForm: a large form that is none is refused in a way that tells so.
func TestBadForm(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
		junk := strings.Repeat("x", maxMessage+100)
		if g := st.do("POST", "/api/v10/channels/1/messages", junk, "Content-Type",
			"multipart/form-data; boundary=b"); g.status != 400 || g.own() != "bad_form" {
			t.Errorf("%d %s", g.status, g.text)
		}
		if g := st.do("POST", "/api/v10/channels/1/messages", junk, "Content-Type",
			"multipart/form-data"); g.status != 400 || g.own() != "bad_form" {
			t.Errorf("without a boundary: %d %s", g.status, g.text)
		}
		if g := st.do("POST", "/api/v10/channels/1/messages", "--b junk", "Content-Type",
			"multipart/form-data; boundary=b"); g.status != 200 {
			t.Errorf("a small one is Discord's to judge: %d %s", g.status, g.text)
		}
	})
}

// TestUnderWay: requests that are under way are bounded, of a key and in all, and
// so is what is held of their bodies.
func TestUnderWay(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		let := make(chan struct{})
		st := onHandler(t, func(http.ResponseWriter, *http.Request) { <-let })
		st.requests.most, st.requests.each = 3, 2
		second := st.restNode.key("default", "second", 2)
		answers := make(chan int, 3)
		var wg sync.WaitGroup
		for _, auth := range []string{st.key, st.key, second} {
			n := st.underWay()
			wg.Go(func() { answers <- st.do("GET", "/api/v10/guilds/1", nil, "Authorization", auth).status })
			st.wantUnderWay(n + 1)
			if auth == second {
				break
			}
			if n == 1 {
				if g := st.do("GET", "/api/v10/guilds/1", nil); g.status != 429 || g.own() != "busy" {
					t.Errorf("of a key: %d %s", g.status, g.text)
				}
			}
		}
		if g := st.do("GET", "/api/v10/guilds/1", nil, "Authorization", second); g.status != 429 {
			t.Errorf("in all: %d", g.status)
		}
		if g := st.do("GET", "/api/v10/gateway/bot", nil); g.status != 200 {
			t.Errorf("the gateway's address: %d", g.status)
		}
		close(let)
		wg.Wait()
		for range 3 {
			if status := <-answers; status != 200 {
				t.Errorf("one that was under way: %d", status)
			}
		}
		st.buffered.left = 50
		if g := st.do("POST", "/api/v10/guilds/1/channels", strings.Repeat(" ", 100)); g.status != 503 ||
			g.own() != "busy" {
			t.Errorf("bodies: %d %s", g.status, g.text)
		}
		if st.buffered.left != 50 || st.underWay() != 0 || len(st.requests.of) != 0 {
			t.Errorf("left behind: %d bytes, %d requests", st.buffered.left, st.underWay())
		}
	})
}

// TestDeafClient: one that doesn't read its answer is cut off.
func TestDeafClient(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.Copy(w, io.LimitReader(endless{}, 64<<20)) // it breaks off
		})
		c := st.dial(t)
		_, _ = fmt.Fprintf(c, "GET /api/v10/guilds/1 HTTP/1.1\r\nHost: x\r\nAuthorization: Bot %s\r\n\r\n", st.key)
		time.Sleep(usualPace.answer - time.Millisecond)
		st.wantUnderWay(1)
		time.Sleep(time.Millisecond)
		st.wantUnderWay(0)
	})
}

// endless is a text without end.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

// TestSilentDiscord: a request that Discord doesn't answer ends.
func TestSilentDiscord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		let := make(chan struct{})
		defer close(let)
		st := onHandler(t, func(http.ResponseWriter, *http.Request) { <-let })
		for method, retry := range map[string]string{"GET": `"retryable":true`, "POST": `"retryable":false`} {
			if g := st.do(method, "/api/v10/guilds/1/channels", nil, "Botnode-Max-Wait", "50ms"); g.status != 502 ||
				g.own() != "discord_timeout" || !strings.Contains(g.text, retry) {
				t.Errorf("%s: %d %s", method, g.status, g.text)
			}
		}
	})
}

// TestGoneClient: a request whose client goes while it waits for a limit leaves
// the queue.
func TestGoneClient(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		let := make(chan struct{})
		defer close(let)
		st := onHandler(t, func(http.ResponseWriter, *http.Request) { <-let })
		c := st.dial(t)
		_, _ = fmt.Fprintf(c, "GET /api/v10/guilds/1 HTTP/1.1\r\nHost: x\r\nAuthorization: Bot %s\r\n\r\n", st.key)
		st.wantUnderWay(1)
		_ = c.Close()
		st.wantUnderWay(0)
	})
}

// panicking is a way to Discord that panics.
type panicking struct{}

func (panicking) RoundTrip(*http.Request) (*http.Response, error) { panic("do-not-show-me") }

// TestPanic: a fault costs one request, and shows nothing.
func TestPanic(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(http.ResponseWriter, *http.Request) {})
		trip := st.trip
		st.trip = panicking{}
		if g := st.do("GET", "/api/v10/guilds/1", nil); g.status != 500 || g.own() != "proxy_panic" {
			t.Errorf("%d %s", g.status, g.text)
		}
		st.trip = trip
		if g := st.do("GET", "/api/v10/guilds/1", nil); g.status != 200 || st.underWay() != 0 {
			t.Errorf("after it: %d, %d under way", g.status, st.underWay())
		}
	})
}

// TestGiveUp: when the node stops, a request that waits for a limit is told so.
func TestGiveUp(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-RateLimit-Limit", "1")
			w.Header().Set("X-RateLimit-Remaining", "0")
			w.Header().Set("X-RateLimit-Reset-After", "60")
			w.Header().Set("X-RateLimit-Bucket", "b")
		})
		if g := st.do("GET", "/api/v10/guilds/1", nil); g.status != 200 {
			t.Fatal(g.status)
		}
		answer := make(chan got, 1)
		go func() { answer <- st.do("GET", "/api/v10/guilds/1", nil, "Botnode-Max-Wait", "5m") }()
		st.wantUnderWay(1)
		st.CancelWaiting()
		if g := <-answer; g.status != 503 || g.own() != "closing" {
			t.Errorf("one that waits: %d %s", g.status, g.text)
		}
	})
}
