package proxy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// launchPlain is launch for a program without an add-on.
func (s *fakeSupervisor) launchPlain() *fakeCopy {
	s.n.t.Helper()
	start := s.expect(link.OpStart)
	c := &fakeCopy{s: s, id: start.Copy, key: start.Key, events: make(chan tagged, 100)}
	c.client = s.n.dial("v=10")
	c.catchesUp = true
	c.send(discord.OpIdentify, fmt.Sprintf(`{"token":%q,"intents":%d}`, c.key, discord.IntentsAll))
	for range c.isReady().Guilds {
		c.event(discord.EventGuildCreate)
	}
	go c.readEvents()
	return c
}

// endPlain has the supervisor report the end of a program without an add-on, and waits until the node has dropped it.
func (c *fakeCopy) endPlain() {
	c.drop()
	_ = c.s.conn.Send(link.Message{Op: link.OpEnded, Copy: c.id, Why: "signal: killed"})
	wait.Until(c.t, "the copy's end", func() bool {
		_, isKnown := c.s.n.server.keys.Lookup(c.key)
		return !isKnown
	})
}

// onPlainWorker runs a test with a worker that has no add-on, and has got a command. The bot has no client key.
func onPlainWorker(t *testing.T, name string, test func(*lateBed)) {
	o := lateOptions{settings: link.Settings{Defer: true}, isPlain: true}
	onLateBed(t, name, o, func(l *lateBed) {
		l.arrive("command")
		l.program.gets(" INTERACTION_CREATE")
		synctest.Wait() // for the pong, which ends the event's run
		test(l)
	})
}

// sendWithoutKey sends a request from the worker's machine, and returns its status and botnode's name of its error.
func (n *bedNode) sendWithoutKey(method, route string, header ...string) string {
	n.t.Helper()
	req, _ := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.server.Addr().String()+route, nil)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	res, err := n.http.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	return describeResponse(res)
}

// sendAsStranger is sendWithoutKey from another machine.
func (n *bedNode) sendAsStranger(method, route, body string) string {
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(n.t.Context(), method, route, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	n.server.ServeHTTP(w, r)
	return describeResponse(w.Result())
}

func describeResponse(res *http.Response) string {
	var body struct{ Botnode struct{ Error string } }
	_ = json.NewDecoder(res.Body).Decode(&body) // Discord's own responses have no such field
	return strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", body.Botnode.Error))
}

const unauthorized = "401 client_key"

func TestWorkerAnswersWithoutAKey(t *testing.T) {
	onPlainWorker(t, "in time", func(l *lateBed) {
		l.answer("reply:a edit:b get follow:c")
		l.wantShown("b c")
		const late = "0 late | "
		const original = " /webhooks/{id}/{token}/messages/@original 200 0"
		l.wantRequests(late+"POST /interactions/{id}/{token}/callback 200 0", late+"PATCH"+original,
			late+"GET"+original, late+"POST /webhooks/{id}/{token} 200 0")
	})
	onPlainWorker(t, "after a node's deferral", func(l *lateBed) {
		l.pass(tooLate)
		l.wantShown("(thinking)")
		l.answer("reply:a edit:b")
		l.pass(time.Second)
		l.wantShown("b")
	})
	onPlainWorker(t, "beside a client", func(l *lateBed) {
		l.newKey("client", fsm.RightREST)
		l.arrive("command")
		l.program.gets(" INTERACTION_CREATE")
		synctest.Wait()
		l.answer("reply:a")
		l.want("a client's follow-up", l.node.sendAsStranger("POST", "/api"+l.webhook(), `{"content":"b"}`), "200")
		l.wantRequests("0 late | POST /interactions/{id}/{token}/callback 200 0")
	})
	onPlainWorker(t, "from another address", func(l *lateBed) {
		const reply = `{"type":4,"data":{"content":"a"}}`
		l.want("at another node", l.nodes[1].sendAsStranger("POST", "/api"+l.callback(), reply), unauthorized)
		l.want("at its node", l.node.sendAsStranger("POST", "/api"+l.callback(), reply), "204")
		l.wantShown("a")
	})
	onPlainWorker(t, "after a restart", func(l *lateBed) {
		l.answer("reply:a")
		l.program.endPlain()
		l.program.s.launchPlain()
		l.want("a stranger's", l.node.sendAsStranger("PATCH", "/api"+l.original(), `{"content":"x"}`), unauthorized)
		l.answer("edit:b")
		l.wantShown("b")
	})
}

func TestAnswersWithoutAKeyThatAreRefused(t *testing.T) {
	onPlainWorker(t, "unknown tokens", func(l *lateBed) {
		l.requests()
		for _, route := range []string{
			fmt.Sprintf("/interactions/%d/%sx/callback", l.in.ID, l.in.Token),
			"/interactions/1/" + l.in.Token + "/callback",
			l.webhook() + "x/messages/@original",
			"/channels/1/messages",
		} {
			l.want(route, l.node.sendWithoutKey("POST", "/api/v10"+route), unauthorized)
		}
		l.want("requests to Discord", strings.Contains(l.requests(), "POST"), false)
	})
	onPlainWorker(t, "a copy that the cluster has given up", func(l *lateBed) {
		l.answer("defer")
		l.commit(l.nodes[1], func(*fsm.State) fsm.Command { return &fsm.Down{Node: l.node.self} })
		if status, _ := l.try("edit:a"); status != http.StatusConflict && status != http.StatusUnauthorized {
			l.t.Errorf("its edit gets %d", status)
		}
		l.want("its edit is shown", l.shown() == "a", false)
	})
}

// wantRequests compares the program's requests in the story of the current interaction.
func (l *lateBed) wantRequests(want ...string) {
	l.t.Helper()
	synctest.Wait()
	got := slices.DeleteFunc(l.nodes[0].stories.lines(discord.Snowflake(l.in.ID)), func(line string) bool {
		return !strings.Contains(line, " | ") || strings.Contains(line, "deferred | ")
	})
	if !slices.Equal(got, want) {
		l.t.Errorf("the story has\n%q, want\n%q", got, want)
	}
}

// credentials is a Discord that notes the Authorization of the last request.
type credentials struct {
	mu   sync.Mutex
	last string
}

func (c *credentials) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = r.Header.Get("Authorization")
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
}

func TestRequestsThatNeedNoBotToken(t *testing.T) {
	unknownKey, _ := NewKey(bedSelf)
	requests := []struct {
		method, route, authorization string
		needsKey                     bool
	}{
		{method: "POST", route: "/webhooks/5/token"},
		{method: "PATCH", route: "/webhooks/5/token/messages/6"},
		{method: "GET", route: "/sticker-packs"},
		{method: "GET", route: "/voice/regions"},
		{method: "GET", route: "/invites/abc"},
		{method: "GET", route: "/guilds/5/widget.json"},
		{method: "POST", route: "/oauth2/token"},
		{method: "POST", route: "/oauth2/token", authorization: "Basic YTpi"},
		{method: "GET", route: "/users/@me", authorization: "Bearer of a user"},
		{method: "GET", route: "/users/@me", needsKey: true},
		{method: "DELETE", route: "/invites/abc", needsKey: true},
		{method: "GET", route: "/users/@me", authorization: "Bot of another bot", needsKey: true},
		{method: "GET", route: "/users/@me", authorization: "Bearer " + unknownKey, needsKey: true},
	}
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		n, api := b.nodes[0], &credentials{}
		trip, err := rest.New(rest.Options{
			BaseURL: "http://discord.example/api/v10", Transport: api, Token: func() string { return "token" },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer trip.Close()
		n.trip = trip
		check := func(who string, isTrusted bool) {
			t.Helper()
			for _, r := range requests {
				time.Sleep(3 * time.Second) // on the virtual clock, so that wrong keys stay within their limit
				got := n.sendWithoutKey(r.method, "/api/v10"+r.route, "Authorization", r.authorization)
				if isTrusted && !r.needsKey {
					if got != "200" || api.last != r.authorization {
						t.Errorf("%s: %+v gets %s, and Discord gets the Authorization %q", who, r, got, api.last)
					}
				} else if got != unauthorized {
					t.Errorf("%s: %+v gets %s", who, r, got)
				}
			}
		}
		s := n.supervise(bedSecret, link.Settings{})
		c := s.launchPlain()
		check("a worker without an add-on", true)
		fromPage := n.sendWithoutKey("POST", "/api/webhooks/5/token", "Origin", "https://example.org")
		if fromAfar := n.sendAsStranger("POST", "/api/webhooks/5/token", ""); fromAfar != unauthorized ||
			fromPage != unauthorized {
			t.Errorf("a stranger gets %s, and a web page %s", fromAfar, fromPage)
		}
		c.endPlain()
		s.launch().gets("active")
		check("a worker with an add-on", false)
		_, revoke := n.server.NewExecKey(t.Context(), bedBot)
		check("an exec", true)
		revoke()
		check("an exec that has ended", false)
	})
}

func TestWorkerOfAnotherHostAnswersWithoutAKey(t *testing.T) {
	o := lateOptions{isPlain: true, supervisorRights: protocol.SupervisorRights}
	onLateBed(t, "botnode run", o, func(l *lateBed) {
		l.arrive("command")
		l.program.gets(" INTERACTION_CREATE")
		synctest.Wait()
		l.answer("reply:a")
		l.wantRequests("0 late | POST /interactions/{id}/{token}/callback 200 0")
	})
}

// expiredUsers is a Discord that refuses every request with an Authorization, except those of one user.
type expiredUsers struct{}

func (expiredUsers) RoundTrip(r *http.Request) (*http.Response, error) {
	status := http.StatusUnauthorized
	if shown := r.Header.Get("Authorization"); shown == "" || shown == "Bearer valid" {
		status = http.StatusOK
	}
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: http.NoBody}, nil
}

func TestExpiredTokensOfUsersStopNoOtherRequests(t *testing.T) {
	onPlainWorker(t, "a dashboard", func(l *lateBed) {
		trip, err := rest.New(rest.Options{
			BaseURL: "http://discord.example/api/v10", Transport: expiredUsers{}, Token: l.discord.Token,
		})
		if err != nil {
			l.t.Fatal(err)
		}
		defer trip.Close()
		l.node.trip = trip
		asUser := func(token string) string {
			return l.node.sendWithoutKey("GET", "/api/v10/users/@me", "Authorization", "Bearer "+token)
		}
		refused := 0
		for ; refused < 2000 && asUser(fmt.Sprint("expired", refused)) == "401"; refused++ {
			if refused == 500 {
				l.want("a valid user", asUser("valid"), "200")
			}
		}
		if refused < 1000 || refused == 2000 {
			l.t.Errorf("Discord has refused %d requests", refused)
		}
		l.want("one more user", asUser("expired"), "429 refused_tokens")
		l.want("a webhook", l.node.sendWithoutKey("POST", "/api/v10/webhooks/5/token"), "200")
		l.want("a login", l.node.sendWithoutKey("POST", "/api/v10/oauth2/token"), "200")
	})
}

// A program without an add-on may send such requests before it logs in, and until then looks like one with an add-on.
func TestStartingCopyNeedsNoKeyUntilItsAddonLinks(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		start := n.supervise(bedSecret, link.Settings{}).expect(link.OpStart)
		before := n.sendWithoutKey("GET", "/api/v10/sticker-packs")
		n.greet(link.PathAddon, start.Key, link.Message{Library: "none"})
		after := n.sendWithoutKey("GET", "/api/v10/sticker-packs")
		if before == unauthorized || after != unauthorized {
			t.Errorf("it gets %s before the link, and %s after it", before, after)
		}
	})
}
