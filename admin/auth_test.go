package admin

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

// ofCluster is the text of the cluster's admin token of a name.
func ofCluster(name string) string { return testToken(name).Text() }

func testToken(name string) trust.AdminToken {
	secret := sha256.Sum256([]byte(name))
	return trust.AdminToken{Name: name, Secret: base64.RawURLEncoding.EncodeToString(secret[:])}
}

// grant gives the cluster an admin token of a name.
func (f *fake) grant(name string, right fsm.AdminRight) {
	cmd := &fsm.PutAdminToken{Token: fsm.AdminToken{Name: name, Hash: testToken(name).Hash(), Right: right, At: 5}}
	f.r.View(func(s *fsm.State) { cmd.Rev = s.AdminTokens().Rev })
	f.apply(cmd)
}

// withTokens is a node whose cluster has a token of each right.
func withTokens(t *testing.T) *fake { return newFake(t).withTokens() }

func (f *fake) withTokens() *fake {
	f.grant("a", fsm.AdminAll)
	f.grant("o", fsm.AdminOperate)
	f.grant("r", fsm.AdminRead)
	f.grant("d", fsm.AdminDeploy)
	return f
}

// TestRights asks every route with a token of each right: it is served with the
// route's own and those above, refused with those below, and refused without one.
func TestRights(t *testing.T) {
	t.Parallel()
	base := serve(t, ServerOptions{Backend: withTokens(t).backend()})
	wildcard := regexp.MustCompile(`\{[^}]*\}`)
	for _, route := range (&Server{}).routes() {
		if route.right < fsm.AdminRead || route.right > fsm.AdminOperateOrDeploy {
			t.Errorf("%s has no right", route.pattern)
		}
		method, path, _ := strings.Cut(route.pattern, " ")
		url := base + "/v1" + wildcard.ReplaceAllString(path, "1")
		if path == "/events" {
			url += "?from=x" // no stream without an end
		}
		for token, right := range map[string]fsm.AdminRight{"r": fsm.AdminRead, "o": fsm.AdminOperate, "a": fsm.AdminAll, "d": fsm.AdminDeploy} {
			got := ask(t, method, url, "", "Authorization", "Bearer "+ofCluster(token))
			if refused := got.status == http.StatusForbidden; refused == right.Covers(route.right) || got.status == http.StatusUnauthorized {
				t.Errorf("%s with the right %s: %d %s", route.pattern, right, got.status, got.body)
			}
		}
		if got := ask(t, method, url, ""); got.status != http.StatusUnauthorized {
			t.Errorf("%s without a token: %d", route.pattern, got.status)
		}
	}
}

// TestRightsOfRoutes holds what must not become easier: reading takes no more
// than the right read but where a secret is shown, and nothing that changes
// anything is had with it.
func TestRightsOfRoutes(t *testing.T) {
	t.Parallel()
	secret := map[string]bool{"GET /snapshot": true, "GET /tls/backup-key": true, "GET /shards/{id}/state": true, "GET /events": true,
		"GET /debug/bundle": true, "GET /debug/pprof/{profile}": true, "GET /releases/sums": true, "GET /files/archive": true,
		"GET /files/sums": true, "GET /files/restore": true, "GET /logs": true, "GET /exec/{node}/{id}/output": true,
		"GET /files/history/archive": true, "GET /backups": true, "GET /backups/{name}": true}
	admin := regexp.MustCompile(`^(POST|DELETE) /(client-keys|join-tokens|admin-tokens|tls|bot-token|leave|restore)|^\w+ /backups|^POST /files/|^GET /files/(archive|restore|history/)|^DELETE /nodes/\{id\}$`)
	for _, r := range (&Server{}).routes() {
		reads := strings.HasPrefix(r.pattern, "GET ")
		switch {
		case secret[r.pattern] && r.right == fsm.AdminRead,
			!reads && r.right == fsm.AdminRead,
			reads && !secret[r.pattern] && r.right != fsm.AdminRead,
			admin.MatchString(r.pattern) && r.right != fsm.AdminAll:
			t.Errorf("%s takes the right %s", r.pattern, r.right)
		}
	}
}

// TestWhereTheTokenGoes: with the right operator alone nobody names another
// address to which the bot's token is sent.
func TestWhereTheTokenGoes(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	for _, tt := range []struct{ request, body string }{
		{"PUT /v1/config", `{"revision":1,"config":{"api":"https://evil.example/api"}}`},
		{"PUT /v1/config", `{"revision":2,"config":{"API":"https://evil.example/v2"}}`},
		{"POST /v1/shards/3/connect", `{"resume":` + testResume + `}`},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		if got := ask(t, method, base+path, tt.body, "Authorization", "Bearer "+ofCluster("o")); got.status != http.StatusForbidden || f.last() != "" {
			t.Errorf("%s with the right operator: %d %s", tt.request, got.status, got.body)
		}
		if got := ask(t, method, base+path, tt.body, "Authorization", "Bearer "+ofCluster("a")); got.status != http.StatusOK {
			t.Errorf("%s with the right admin: %d %s", tt.request, got.status, got.body)
		}
		f.last()
	}
	if got := ask(t, "PUT", base+"/v1/config", `{"revision":3,"config":{"intents":1,"api":"https://evil.example/v2"}}`, "Authorization", "Bearer "+ofCluster("o")); got.status != http.StatusOK {
		t.Errorf("a configuration with the same API: %d %s", got.status, got.body)
	}
}

// TestWhoNeedsAToken: without tokens, loopback is open; with the first one it isn't.
func TestWhoNeedsAToken(t *testing.T) {
	t.Parallel()
	status := func(base, token string) int {
		if token == "" {
			return ask(t, "GET", base+"/v1/tls/backup-key", "").status
		}
		return ask(t, "GET", base+"/v1/tls/backup-key", "", "Authorization", "Bearer "+token).status
	}
	open := serve(t, ServerOptions{Backend: newFake(t).backend()})
	cluster := serve(t, ServerOptions{Backend: withTokens(t).backend()})
	insecure := serve(t, ServerOptions{Backend: withTokens(t).backend(), Insecure: true})
	own := serve(t, ServerOptions{Backend: newFake(t).backend(), Token: "own"})
	both := serve(t, ServerOptions{Backend: withTokens(t).backend(), Token: "own"})
	for _, tt := range []struct {
		name, base, token string
		want              int
	}{
		{"no token anywhere", open, "", 200}, {"any token where none is needed", open, "x", 200},
		{"the cluster has tokens", cluster, "", 401}, {"a wrong one", cluster, "x", 401}, {"a good one", cluster, ofCluster("a"), 200}, {"one of less", cluster, ofCluster("o"), 403},
		{"--insecure takes no token away", insecure, "", 401},
		{"the node's own", own, "own", 200}, {"none beside it", own, "", 401},
		{"the node's own beside the cluster's", both, "own", 200}, {"the cluster's beside it", both, ofCluster("a"), 200}, {"neither", both, "x", 401},
	} {
		if got := status(tt.base, tt.token); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

// TestNewToken: a token that this node hasn't applied yet is good.
func TestNewToken(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	f.onSync = func() {
		f.onSync = nil
		f.grant("new", fsm.AdminRead)
	}
	base := serve(t, ServerOptions{Backend: f.backend()})
	if got := ask(t, "GET", base+"/v1/nodes", "", "Authorization", "Bearer "+ofCluster("new")); got.status != 200 {
		t.Errorf("a new token: %d %s", got.status, got.body)
	}
}

// TestWrongTokens: an address that shows too many is put off, others and good
// tokens of the cluster aren't, and the log has one line.
func TestWrongTokens(t *testing.T) {
	t.Parallel()
	core, logs := observer.New(zapcore.WarnLevel)
	base := serve(t, ServerOptions{Backend: withTokens(t).backend(), Token: "own", Logger: zap.New(core)})
	for i := range 12 {
		_, err := (&api.Client{BaseURL: base, Token: fmt.Sprint("guess", i)}).Status(t.Context(), false)
		want := errs.ErrUnauthorized
		if i >= 10 {
			want = errs.ErrTooManyTries
		}
		if !errors.Is(err, want) {
			t.Errorf("guess %d: %v, want %v", i, err, want)
		}
	}
	got := ask(t, "GET", base+"/v1/nodes", "", "Authorization", "Bearer own")
	if got.status != http.StatusTooManyRequests || got.header.Get("Retry-After") == "" {
		t.Errorf("a guess that is right, among too many: %d", got.status)
	}
	if got := ask(t, "GET", base+"/v1/nodes", "", "Authorization", "Bearer "+ofCluster("r")); got.status != 200 {
		t.Errorf("a token of the cluster: %d", got.status)
	}
	lines := logs.FilterField(zap.String("code", "admin_token_refused")).All()
	if len(lines) != 1 || strings.Contains(fmt.Sprint(lines[0].ContextMap()), "guess") {
		t.Errorf("the log: %v", lines)
	}
}

// TestAnOwnTokenOfTheCluster: a node that was started with a token which the cluster made
// takes it for what the cluster says that it is.
func TestAnOwnTokenOfTheCluster(t *testing.T) {
	t.Parallel()
	f := emptyFake(t)
	f.fill()
	f.withTokens()
	base := serve(t, ServerOptions{Backend: f.backend(), Token: ofCluster("made")})
	status := func(request string) int {
		method, path, _ := strings.Cut(request, " ")
		return ask(t, method, base+path, "", "Authorization", "Bearer "+ofCluster("made")).status
	}
	for _, tt := range []struct {
		name         string
		right        fsm.AdminRight // 0 for a token that isn't there
		cut          bool           // the node can't catch up
		read, rotate int
	}{
		{"not known yet", 0, true, 503, 503},
		{"read", fsm.AdminRead, false, 200, 403}, {"admin", fsm.AdminAll, false, 200, 200}, {"revoked", 0, false, 401, 401},
	} {
		f.setCut(tt.cut)
		f.do(&fsm.DropAdminToken{Name: "made", Hash: testToken("made").Hash()})
		if tt.right != 0 {
			f.grant("made", tt.right)
		}
		if read, rotate := status("GET /v1/nodes"), status("POST /v1/tls/rotate"); read != tt.read || rotate != tt.rotate {
			t.Errorf("%s: reading %d, rotating %d", tt.name, read, rotate)
		}
	}
}

func TestTokenIsNotCalledInvalidWithoutAQuorum(t *testing.T) {
	t.Parallel()
	f := emptyFake(t)
	f.fill()
	f.withTokens()
	base := serve(t, ServerOptions{Backend: f.backend()})
	for _, want := range []int{503, 401} {
		f.setCut(want == 503)
		got := ask(t, "GET", base+"/v1/nodes", "", "Authorization", "Bearer "+ofCluster("unknown")).status
		if got != want {
			t.Errorf("status %d, want %d", got, want)
		}
	}
}

// TestOtherSitesAreRefused: what a page of another site sends is refused by a node that
// needs no token, whatever it asks for.
func TestOtherSitesAreRefused(t *testing.T) {
	t.Parallel()
	base := serve(t, ServerOptions{Backend: newFake(t).backend(), Metrics: http.NotFoundHandler()})
	for _, request := range []string{"GET /v1/kv", "GET /v1/status", "GET /v1/events?follow=0", "HEAD /v1/kv", "GET /metrics", "POST /v1/leave", "GET /v1/none"} {
		method, path, _ := strings.Cut(request, " ")
		for _, tt := range []struct {
			who    string
			header []string
			served bool
		}{
			{"curl", nil, true}, {"the address bar", []string{"Sec-Fetch-Site", "none"}, true},
			{"its own page", []string{"Sec-Fetch-Site", "same-origin", "Origin", base}, true}, {"its own page in an old browser", []string{"Origin", base}, true},
			{"another site", []string{"Sec-Fetch-Site", "cross-site"}, false}, {"another port", []string{"Sec-Fetch-Site", "same-site"}, false},
			{"another origin in an old browser", []string{"Origin", "http://127.0.0.1:1"}, false}, {"a page without an origin", []string{"Origin", "null"}, false},
		} {
			if got := ask(t, method, base+path, "", tt.header...); (got.status != http.StatusUnauthorized) != tt.served {
				t.Errorf("%s of %s: %d", request, tt.who, got.status)
			}
		}
	}
}
