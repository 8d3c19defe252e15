package sim_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"go.uber.org/goleak"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// all is every intent that matters here.
const all = 1<<17 - 1

// frame is a message of the gateway.
type frame struct {
	Op int             `json:"op"`
	S  *int64          `json:"s"`
	T  string          `json:"t"`
	D  json.RawMessage `json:"d"`
}

// client is a raw gateway client. It knows no rule: tests do.
type client struct {
	t   testing.TB
	srv *server
	ws  *websocket.Conn
	dec func([]byte) []byte
	sid string
	url string
	seq int64
}

// server is a simulator, and the way to it.
type server struct {
	*sim.Server
	t       testing.TB
	connect func(ctx context.Context, network, addr string) (net.Conn, error)
}

// offline returns a server that answers without a socket.
func offline(t testing.TB, o sim.Options) *server { return &server{Server: sim.New(o), t: t} }

// hop is how long a packet takes, so that the virtual clock moves between two steps of a test.
const hop = time.Millisecond

// start starts a server, whose requests take no time unless the options say so:
// most tests here are about what is answered, not when.
func start(t *testing.T, o sim.Options) *server {
	t.Helper()
	network := memnet.New()
	network.Break(memnet.Fault{From: []int{0, 1}, To: []int{0, 1}, Link: memnet.Link{Delay: hop}})
	o.Listener, o.Latency = simtest.Listen(t, network.HostOn(0)), cmp.Or(o.Latency, -1)
	return startAt(t, o, network.HostOn(1).DialContext)
}

func startAt(t testing.TB, o sim.Options, connect func(context.Context, string, string) (net.Conn, error)) *server {
	t.Helper()
	srv := &server{Server: sim.New(o), t: t, connect: connect}
	srv.must(srv.Start())
	t.Cleanup(srv.Close)
	return srv
}

// onServer runs a test with a server, on the virtual clock.
func onServer(t *testing.T, o sim.Options, test func(*testing.T, *server)) {
	t.Helper()
	simtest.Run(t, func(t *testing.T) { test(t, start(t, o)) })
}

func (s *server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *server) inject(faults ...sim.Fault) {
	s.t.Helper()
	for _, f := range faults {
		s.must(s.Inject(f))
	}
}

// dial connects to a gateway.
func (s *server) dial(url, query string) *client {
	s.t.Helper()
	dialer := websocket.Dialer{NetDialContext: s.connect}
	ws, _, err := dialer.Dial(url+"/?v=10&encoding=json"+query, nil)
	s.must(err)
	s.t.Cleanup(func() { _ = ws.NetConn().Close() })
	return &client{t: s.t, srv: s, ws: ws}
}

// greeted connects and reads HELLO.
func (s *server) greeted() *client {
	s.t.Helper()
	return s.dial(s.GatewayURL(), "").hello()
}

func (c *client) hello() *client {
	c.t.Helper()
	if f := c.next(); f.Op != 10 {
		c.t.Fatalf("first op %d, want HELLO", f.Op)
	}
	return c
}

func (c *client) read() (frame, error) {
	_ = c.ws.SetReadDeadline(time.Now().Add(wait.Patience))
	kind, b, err := c.ws.ReadMessage()
	if err != nil {
		return frame{}, err
	}
	if kind == websocket.BinaryMessage && c.dec != nil {
		b = c.dec(b)
	}
	var f frame
	if err := json.Unmarshal(b, &f); err != nil {
		return frame{}, fmt.Errorf("%w in %q", err, b)
	}
	if f.S != nil {
		c.seq = *f.S
	}
	return f, nil
}

func (c *client) next() frame {
	c.t.Helper()
	f, err := c.read()
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

// event reads on until an event of the kind.
func (c *client) event(kind string) frame {
	c.t.Helper()
	for {
		if f := c.next(); f.T == kind {
			return f
		}
	}
}

// op reads on until an op.
func (c *client) op(op int) frame {
	c.t.Helper()
	for {
		if f := c.next(); f.Op == op {
			return f
		}
	}
}

// closed reads on until the connection ends and returns its close code.
func (c *client) closed() int {
	c.t.Helper()
	for {
		_, err := c.read()
		var ce *websocket.CloseError
		switch {
		case errors.As(err, &ce):
			return ce.Code
		case err != nil:
			return -1
		}
	}
}

func (c *client) send(op int, d any) {
	c.t.Helper()
	if err := c.ws.WriteJSON(map[string]any{"op": op, "d": d}); err != nil {
		c.t.Fatal(err)
	}
}

type m = map[string]any

func identify(token string, intents int64, shard ...int) m {
	d := m{"token": token, "intents": intents, "properties": m{"os": "linux", "browser": "raw", "device": "raw"}}
	if shard != nil {
		d["shard"] = shard
	}
	return d
}

// login connects, identifies and reads READY.
func login(t *testing.T, srv *server, intents int64, shard ...int) *client {
	t.Helper()
	c := srv.greeted()
	c.send(2, identify(srv.Token(), intents, shard...))
	c.ready()
	return c
}

func (c *client) ready() frame {
	c.t.Helper()
	f := c.event("READY")
	var d struct {
		SessionID string `json:"session_id"`
		ResumeURL string `json:"resume_gateway_url"`
	}
	if err := json.Unmarshal(f.D, &d); err != nil || d.SessionID == "" || d.ResumeURL == "" {
		c.t.Fatalf("READY without session: %s", f.D)
	}
	c.sid, c.url = d.SessionID, d.ResumeURL
	return f
}

// guilds reads n GUILD_CREATEs.
func (c *client) guilds(n int) *client {
	c.t.Helper()
	for range n {
		c.event("GUILD_CREATE")
	}
	return c
}

// again dials by the resume URL and sends RESUME.
func (c *client) again(token string, seq int64) *client {
	c.t.Helper()
	n := c.srv.dial(c.url, "").hello()
	n.sid, n.url, n.seq = c.sid, c.url, seq
	n.send(6, m{"token": token, "session_id": c.sid, "seq": seq})
	return n
}

// answer is an HTTP answer.
type answer struct {
	status int
	header http.Header
	body   m
	raw    []byte
}

// call makes a REST request as the bot.
func call(t *testing.T, srv *server, method, path string, body any) answer {
	t.Helper()
	return callAs(t, srv, "Bot "+srv.Token(), method, path, body)
}

func callAs(t *testing.T, srv *server, auth, method, path string, body any) answer {
	t.Helper()
	var in io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		in = bytes.NewReader(b)
	}
	return srv.do(method, srv.APIURL()+path, in, "Content-Type", "application/json", "Authorization", auth)
}

// send sends a request with headers, which are pairs of name and value.
func (s *server) send(method, url string, body io.Reader, header ...string) (*http.Response, error) {
	req, err := http.NewRequest(method, url, body)
	s.must(err)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return (&http.Transport{DialContext: s.connect, DisableKeepAlives: true}).RoundTrip(req)
}

func (s *server) do(method, url string, body io.Reader, header ...string) answer {
	s.t.Helper()
	res, err := s.send(method, url, body, header...)
	s.must(err)
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(res.Body)
	s.must(err)
	a := answer{status: res.StatusCode, header: res.Header, raw: b}
	_ = json.Unmarshal(b, &a.body)
	return a
}

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	t.Cleanup(cancel)
	return ctx
}

func text(f frame) string {
	var d struct {
		Content string `json:"content"`
	}
	_ = json.Unmarshal(f.D, &d)
	return d.Content
}

func mustHave(t *testing.T, s, part string) {
	t.Helper()
	if !strings.Contains(s, part) {
		t.Errorf("%.300q lacks %q", s, part)
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}
