package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testToken is the bot's token, which no client may ever see.
const testToken = "MTI.real.do-not-show-me"

// restNode is a node as the REST half sees it: a real state, and a real way to an
// API.
type restNode struct {
	t    testing.TB
	host *memnet.Host
	m    *fsm.Machine
	trip http.RoundTripper
	api  string
	web  string                // the key of the client "web"
	gate atomic.Pointer[error] // what the gate of writes says
	away atomic.Pointer[error] // why it may not serve

	syncs atomic.Int64 // how often the cluster was asked

	mu    sync.Mutex // guards index
	index uint64
}

var (
	_ Backend         = (*restNode)(nil)
	_ clients.Replica = (*restNode)(nil)
)

func (n *restNode) Self() fsm.NodeRef { return fsm.NodeRef{ID: "joe", Inc: 1} }
func (n *restNode) View(f func(*fsm.State)) (index uint64) {
	n.m.View(func(at uint64, s *fsm.State) { index = at; f(s) })
	return index
}
func (n *restNode) Sync(context.Context) error {
	n.syncs.Add(1)
	return nil
}
func (n *restNode) Changed() <-chan struct{} { return n.m.Changed() }
func (n *restNode) Serving() error {
	if err := n.away.Load(); err != nil {
		return *err
	}
	return nil
}
func (n *restNode) REST(bot string) (http.RoundTripper, string, error) {
	if bot != "default" {
		return nil, "", errors.New("no such bot in this program")
	}
	return n.trip, n.api, nil
}

func (n *restNode) apply(c fsm.Command) {
	n.t.Helper()
	var cmd []byte
	n.m.View(func(_ uint64, s *fsm.State) { cmd = fsm.Encode(s.Generation, c) })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.index++
	rs, _ := n.m.Apply(n.index, fsm.EncodeBatch([][]byte{cmd})).([]fsm.Result)
	if rs[0].Code != fsm.OK {
		n.t.Fatalf("%T: %+v", c, rs[0])
	}
}

// key makes a client key.
func (n *restNode) key(bot, name string, rights fsm.Rights) string {
	n.t.Helper()
	key, hash := trust.NewClientKey(12)
	n.apply(&fsm.PutClientKey{Bot: bot, Key: fsm.ClientKey{Name: name, Hash: hash, Rights: rights, At: 1}})
	return key
}

// restStand is a handler in front of an API.
type restStand struct {
	*restNode
	*Handler
	addr string // host:port
	url  string // http://host:port
	http *http.Client
	key  string // with the rights events and rest
}

// newNode returns a node whose bot speaks to an API.
func newNode(t testing.TB, host *memnet.Host, api string) *restNode {
	t.Helper()
	n := &restNode{t: t, host: host, m: fsm.NewMachine(), api: api}
	o := rest.Options{
		BaseURL: api, Token: func() string { return testToken }, Dial: host.DialContext, GlobalPerSecond: 1 << 20,
	}
	o.Gate = func(context.Context) error {
		if err := n.gate.Load(); err != nil {
			return *err
		}
		return nil
	}
	trip, err := rest.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(trip.Close)
	n.trip = trip
	n.apply(&fsm.Init{ClusterID: "c1"})
	n.apply(&fsm.Rules{N: fsm.KnownRules})
	for _, bot := range []string{"default", "elsewhere"} {
		n.apply(&fsm.Configure{Bot: bot, Config: []byte(`{"intents":513}`)})
	}
	return n
}

// serve serves the API of a node.
func serve(t testing.TB, n *restNode) *restStand {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	keys := clients.New(ctx, n)
	var wg sync.WaitGroup
	wg.Go(keys.Run)
	h := New(Options{Keys: keys, Backend: n, GatewayURL: func(*http.Request) string { return "ws://gateway" }, Logger: zap.NewNop()})
	addr := simtest.Serve(t, n.host, h)
	client := simtest.Client(t, n.host)
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	t.Cleanup(func() {
		h.CancelWaiting()
		cancel()
		wg.Wait()
	})
	if n.web == "" {
		n.web = n.key("default", "web", fsm.RightEvents|fsm.RightREST)
	}
	return &restStand{restNode: n, Handler: h, addr: addr, url: "http://" + addr, http: client, key: n.web}
}

// onSim returns a handler in front of a simulated Discord without limits, unless o
// has some.
func onSim(t testing.TB, o sim.Options) (*restStand, *sim.Server) {
	t.Helper()
	o.Token = testToken
	if o.GlobalLimit == 0 {
		o.GlobalLimit = -1
	}
	o.NoRouteLimits = o.Limits == nil
	host := memnet.New().Host()
	o.Listener = simtest.Listen(t, host)
	srv := sim.New(o)
	if err := srv.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(srv.Close)
	return serve(t, newNode(t, host, srv.APIURL())), srv
}

// onHandler returns one in front of a handler, whose API is below /api/v10.
func onHandler(t testing.TB, h http.HandlerFunc) *restStand {
	t.Helper()
	host := memnet.New().Host()
	return serve(t, newNode(t, host, "http://"+simtest.Serve(t, host, h)+"/api/v10"))
}

// got is an answer.
type got struct {
	status int
	header http.Header
	text   string
	body   map[string]any // of a JSON object
	closed bool           // the connection ends with it
}

// own is botnode's name of the error in an answer.
func (g got) own() string {
	own, _ := g.body["botnode"].(map[string]any)
	name, _ := own["error"].(string)
	return name
}

// do sends a request with the stand's key, unless it has an Authorization header,
// which "-" leaves out.
func (st *restStand) do(method, path string, body any, header ...string) got {
	st.t.Helper()
	var r io.Reader
	kind := "application/json"
	switch b := body.(type) {
	case nil:
	case io.Reader:
		r = b
	case string:
		r = strings.NewReader(b)
	default:
		text, err := json.Marshal(b)
		if err != nil {
			st.t.Fatal(err)
		}
		r = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(context.Background(), method, st.url+path, r)
	if err != nil {
		st.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bot "+st.key)
	if r != nil {
		req.Header.Set("Content-Type", kind)
	}
	for i := 0; i+1 < len(header); i += 2 {
		if header[i+1] == "-" {
			req.Header.Del(header[i])
			continue
		}
		req.Header.Set(header[i], header[i+1])
	}
	return st.send(req)
}

func (st *restStand) send(req *http.Request) got {
	st.t.Helper()
	res, err := st.http.Do(req)
	if err != nil {
		st.t.Fatalf("%s %s: %v", req.Method, req.URL.Path, err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		st.t.Fatalf("%s %s: %v", req.Method, req.URL.Path, err)
	}
	if bytes.Contains(text, []byte("do-not-show-me")) {
		st.t.Errorf("%s %s shows the bot's token", req.Method, req.URL.Path)
	}
	g := got{status: res.StatusCode, header: res.Header, text: string(text), closed: res.Close}
	_ = json.Unmarshal(text, &g.body) // an answer need not be an object
	return g
}
