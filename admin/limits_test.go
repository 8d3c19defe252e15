package admin

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// open connects to a server and writes to it, and returns when the server has done what takes no time.
func open(t *testing.T, host *memnet.Host, s *Server, text string) net.Conn {
	t.Helper()
	c, err := host.DialContext(t.Context(), "tcp", s.Addr())
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(wait.Patience))
	_, _ = io.WriteString(c, text) // what comes of it is read
	synctest.Wait()
	return c
}

const halfHeader = "GET /v1/status HTTP/1.1\r\nHost: x\r\nX-Half: "

// TestSilentConnectionsMakeRoom: whoever connects and says nothing, or half of something, keeps nobody out, and is
// hung up on after a while in any case.
func TestSilentConnectionsMakeRoom(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s, host := serveInMemory(t, ServerOptions{Backend: newFake(t).backend()})
		begun := time.Now()
		var conns []net.Conn
		for i := range 3 * maxSilent {
			conns = append(conns, open(t, host, s, strings.Repeat(halfHeader, i%2)))
		}
		other := open(t, host, s, "GET /v1/digest HTTP/1.1\r\nHost: localhost\r\n\r\n")
		if status, _ := testproc.Response(t, other); status != 200 || time.Since(begun) > 0 {
			t.Errorf("another client: %d after %v", status, time.Since(begun))
		}
		for i, c := range conns {
			want := headerTimeout
			if i <= 2*maxSilent { // it has made room
				want = 0
			}
			if _, err := io.ReadAll(c); err != nil || time.Since(begun) != want {
				t.Fatalf("connection %d ends after %v, want %v: %v", i, time.Since(begun), want, err)
			}
		}
	})
}

// TestBodiesAndHeadersAreBounded sends too much of each, and what nests too deep.
func TestBodiesAndHeadersAreBounded(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	deep := strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000)
	for what, body := range map[string]string{
		"a body that is too large": `{"peer":"` + strings.Repeat("x", maxBody) + `"}`, "a body that nests too deep": `{"peer":` + deep + `}`,
	} {
		if got := ask(t, "POST", base+"/v1/join", body); got.status != http.StatusBadRequest && got.status != http.StatusRequestEntityTooLarge || f.last() != "" {
			t.Errorf("%s: %d %.200s", what, got.status, got.body)
		}
	}
	simtest.Run(t, func(t *testing.T) {
		s, host := serveInMemory(t, ServerOptions{Backend: newFake(t).backend()})
		status, _ := testproc.Response(t, open(t, host, s, halfHeader+strings.Repeat("y", 2*maxHeader)))
		if status != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("a header that is too large: %d", status)
		}
	})
}
