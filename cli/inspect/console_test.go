package inspect

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/botnode/botnode/cli/remote"
)

// tokenEcho is a node that logs everybody in, and answers with the token that it has got.
type tokenEcho struct{}

func (tokenEcho) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	http.SetCookie(w, &http.Cookie{Name: "login", Value: "owner"})
	_, _ = w.WriteString(r.Header.Get("Authorization"))
	return w.Result(), nil
}

func TestTheConsoleGetsTheDeployTokenOnlyForItsOwnersRollback(t *testing.T) {
	const rollback = "/v1/releases/rollback"
	relay := newConsoleRelay(tokenEcho{}, remote.Target{Token: "admin", DeployToken: "deploy"})
	send := func(method, path, cookie, site string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, path, nil)
		r.Header.Set("Cookie", cookie)
		r.Header.Set("Sec-Fetch-Site", site)
		w := httptest.NewRecorder()
		relay.ServeHTTP(w, r)
		return w
	}
	if got := send("POST", rollback, "login=owner", "same-origin").Body.String(); got != "" {
		t.Errorf("before the login: %q", got)
	}
	send("GET", consoleLoginPath+relay.code, "", "none")
	for _, c := range []struct{ path, cookie, site, want string }{
		{rollback, "login=owner", "same-origin", "Bearer deploy"},
		{rollback, "", "same-origin", ""},
		{rollback, "login=other", "same-origin", ""},
		{rollback, "login=owner", "same-site", ""}, // a page at another port
		{"/v1/exec", "login=owner", "same-origin", ""},
		{"/v1/releases", "login=owner", "same-origin", ""},
	} {
		if got := send("POST", c.path, c.cookie, c.site).Body.String(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	for cookie, want := range map[string]string{"login=owner": "true", "login=other": ""} {
		if got := send("GET", "/v1/session", cookie, "same-origin").Header().Get(mayRollBackHeader); got != want {
			t.Errorf("%s: the page is told %q", cookie, got)
		}
	}
}
