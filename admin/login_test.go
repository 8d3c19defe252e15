package admin

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// common is a sealer that two nodes share: it turns the bytes around.
type common struct{}

func (common) Seal(place string, plain []byte) ([]byte, bool) {
	return append([]byte(place+"|"), flipped(plain)...), true
}

func (common) Unseal(place string, box []byte) ([]byte, bool) {
	rest, ok := bytes.CutPrefix(box, []byte(place+"|"))
	return flipped(rest), ok
}

func flipped(b []byte) []byte {
	out := make([]byte, len(b))
	for i := range b {
		out[i] = ^b[i]
	}
	return out
}

// logIn logs in and returns the cookie as a browser sends it.
func logIn(t *testing.T, base, body string) (cookie string, a answer) {
	t.Helper()
	a = ask(t, "POST", base+"/v1/session", body)
	set := a.header.Get("Set-Cookie")
	for _, want := range []string{"HttpOnly", "SameSite=Strict", "Path=/v1/"} {
		if a.status == http.StatusOK && !strings.Contains(set, want) {
			t.Errorf("the cookie is %q", set)
		}
	}
	cookie, _, _ = strings.Cut(set, ";")
	return cookie, a
}

// TestLogin: a page that has logged in may do what its token may, until that is revoked. Pages of
// others get nothing out of it, and the cookie isn't the token.
func TestLogin(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	token := ofCluster("r")
	base := serve(t, ServerOptions{Backend: f.backend()})
	if _, a := logIn(t, base, `{"token":"wrong"}`); a.status != http.StatusUnauthorized || a.header.Get("Set-Cookie") != "" {
		t.Errorf("a wrong token: %d %v", a.status, a.header)
	}
	cookie, a := logIn(t, base, `{"token":"`+token+`"}`)
	if a.status != http.StatusOK || !strings.Contains(a.body, `"right":"read"`) || strings.Contains(cookie, token) {
		t.Fatalf("%d %s, cookie %s", a.status, a.body, cookie)
	}
	for _, tt := range []struct {
		name, method, path string
		header             []string
		status             int
	}{
		{"the page", "GET", "/v1/status", []string{"Sec-Fetch-Site", "same-origin"}, 200},
		{"the page, beyond its right", "POST", "/v1/leader/transfer", []string{"Sec-Fetch-Site", "same-origin"}, 403},
		{"another site", "GET", "/v1/status", []string{"Sec-Fetch-Site", "cross-site"}, 401},
		{"another port", "GET", "/v1/status", []string{"Sec-Fetch-Site", "same-site"}, 401},
		{"another site, in an old browser", "POST", "/v1/leader/transfer", []string{"Origin", "http://evil.example"}, 401},
		{"a token of its own goes first", "GET", "/v1/status", []string{"Authorization", "Bearer wrong"}, 401},
	} {
		if a := ask(t, tt.method, base+tt.path, "", append(tt.header, "Cookie", cookie)...); a.status != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.name, a.status, a.body, tt.status)
		}
	}
	if a := ask(t, "POST", base+"/v1/session", `{"token":"`+token+`"}`, "Sec-Fetch-Site", "cross-site"); a.status != http.StatusUnauthorized {
		t.Errorf("another site logs the browser in: %d", a.status)
	}
	if a := ask(t, "GET", base+"/v1/session", "", "Cookie", cookie); strings.Contains(a.body, "pass") {
		t.Errorf("a pass that no other node can read: %s", a.body)
	}
	f.apply(&fsm.DropAdminToken{Name: "r", Hash: testToken("r").Hash()})
	if a := ask(t, "GET", base+"/v1/status", "", "Cookie", cookie); a.status != http.StatusUnauthorized {
		t.Errorf("its token is revoked, and it gets %d", a.status)
	}
}

// TestPass: a page takes its login along to another node, and nobody can use it as a cookie.
func TestPass(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	token := ofCluster("r")
	one, two := serve(t, ServerOptions{Backend: f.backend(), Sealer: common{}}), serve(t, ServerOptions{Backend: f.backend(), Sealer: common{}})
	cookie, _ := logIn(t, one, `{"token":"`+token+`"}`)
	a := ask(t, "GET", one+"/v1/session", "", "Cookie", cookie)
	_, pass, _ := strings.Cut(a.body, `"pass":"`)
	pass, _, _ = strings.Cut(pass, `"`)
	there, b := logIn(t, two, `{"pass":"`+pass+`"}`)
	if b.status != http.StatusOK || ask(t, "GET", two+"/v1/status", "", "Cookie", there).status != http.StatusOK {
		t.Errorf("%s at the other node: %d %s", a.body, b.status, b.body)
	}
	name, _, _ := strings.Cut(there, "=")
	if a := ask(t, "GET", two+"/v1/status", "", "Cookie", name+"="+pass); a.status != http.StatusUnauthorized {
		t.Errorf("the pass as a cookie: %d", a.status)
	}
	for _, bad := range []string{"", "x", pass + "x", "!"} {
		if _, a := logIn(t, two, `{"pass":"`+bad+`"}`); a.status != http.StatusUnauthorized {
			t.Errorf("pass %q: %d", bad, a.status)
		}
	}
}

func TestLogoutEndsEveryCopyOfALogin(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	byToken := `{"token":"` + ofCluster("r") + `"}`
	options := ServerOptions{Backend: f.backend(), Sealer: common{}}
	one := serve(t, options)
	two := serve(t, options)
	cookie, _ := logIn(t, one, byToken)
	ofAnotherBrowser, _ := logIn(t, one, byToken)
	_, pass, _ := strings.Cut(ask(t, "GET", one+"/v1/session", "", "Cookie", cookie).body, `"pass":"`)
	pass, _, _ = strings.Cut(pass, `"`)
	byPass := `{"pass":"` + pass + `"}`
	atOtherNode, _ := logIn(t, two, byPass)
	statusAt := func(base, cookie string) int { return ask(t, "GET", base+"/v1/status", "", "Cookie", cookie).status }
	if statusAt(one, cookie) != http.StatusOK || statusAt(two, atOtherNode) != http.StatusOK {
		t.Fatal("the logins don't work")
	}

	a := ask(t, "DELETE", one+"/v1/session", "", "Cookie", cookie)
	if a.status/100 != 2 || !strings.Contains(a.header.Get("Set-Cookie"), "Max-Age=0") {
		t.Errorf("logging out: %d %s %v", a.status, a.body, a.header)
	}
	_, again := logIn(t, two, byPass)
	for name, status := range map[string]int{
		"the cookie": statusAt(one, cookie), "the other node's": statusAt(two, atOtherNode), "the pass": again.status,
	} {
		if status != http.StatusUnauthorized {
			t.Errorf("%s gets %d", name, status)
		}
	}
	if status := statusAt(one, ofAnotherBrowser); status != http.StatusOK {
		t.Errorf("another login with the token gets %d", status)
	}
}
