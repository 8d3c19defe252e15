package admin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

// The console logs in with an admin token. The browser keeps the token in an encrypted cookie, so
// neither the page nor a reader of the browser's files learns it. Each request is checked against
// the token itself, so revoking the token takes effect at once. A login keeps its id from cookie to pass to cookie, so
// that a logout ends them all.

// loginTTL is how long a login lasts. passTTL is how long a pass is valid: the ticket with which the console logs in at
// another node when its own node has died.
const (
	loginTTL = 7 * 24 * time.Hour
	passTTL  = 2 * time.Minute
)

// clockSlack is how much longer than a login its end is remembered, since the nodes' clocks may differ.
const clockSlack = 24 * time.Hour

// The purposes that a token is sealed for: a pass can't be used as a cookie.
const (
	inCookie = "cookie"
	inPass   = "pass"
)

// Sealer encrypts with a key that all nodes share. ok is false while there is no key, or if the box
// wasn't sealed for the given purpose.
type Sealer interface {
	Seal(purpose string, plain []byte) (box []byte, ok bool)
	Unseal(purpose string, box []byte) (plain []byte, ok bool)
}

// login is the content of a sealed cookie or pass.
type login struct {
	ID    uint64 `json:"id"`
	Token string `json:"token"`
	Until int64  `json:"until"` // Unix seconds
}

func newLogin(token string) login { return login{ID: rand.Uint64() | 1, Token: token} }

// loginKey is the key of a request's login in its context.
type loginKey struct{}

// logins manages the console's logins.
type logins struct {
	auth   *authenticator
	sealer Sealer       // may be nil
	secret trust.Secret // encrypts where there is no sealer
}

// seal encrypts a login with the key that all nodes share. If there is no such key, seal uses this node's private key
// when own is set, and returns "" otherwise.
func (l *logins) seal(purpose string, in login, life time.Duration, own bool) string {
	in.Until = time.Now().Add(life).Unix()
	plain, _ := json.Marshal(in) // plain fields
	if l.sealer != nil {
		if box, ok := l.sealer.Seal(purpose, plain); ok {
			return base64.RawURLEncoding.EncodeToString(box)
		}
	}
	if !own {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(l.secret.Seal("login", purpose, plain))
}

// unseal returns the login that seal encrypted. Its token is "" if text is invalid, or the login is over.
func (l *logins) unseal(purpose, text string) login {
	box, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return login{}
	}
	plain := []byte(nil)
	ok := false
	if l.sealer != nil {
		plain, ok = l.sealer.Unseal(purpose, box)
	}
	if !ok {
		if plain, err = l.secret.Unseal("login", purpose, box); err != nil {
			return login{}
		}
	}
	var in login
	if json.Unmarshal(plain, &in) != nil || in.ID == 0 || time.Now().Unix() >= in.Until {
		return login{}
	}
	hasEnded := false
	l.auth.tokens.state.View(func(st *fsm.State) { hasEnded = st.AdminTokens().HasEnded(in.ID) })
	if hasEnded {
		return login{}
	}
	return in
}

// cookieName returns the name of the login cookie. The name includes the port, because a browser shares cookies between
// the ports of a machine, and a machine may run several nodes.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "botnode_" + port
}

// byCookie turns the console's login cookie into an Authorization header.
func (l *logins) byCookie(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := r.Cookie(cookieName(r))
		if err != nil || r.Header.Get("Authorization") != "" || !strings.HasPrefix(r.URL.Path, "/v1/") ||
			crossOrigin(r) {
			next.ServeHTTP(w, r)
			return
		}
		if in := l.unseal(inCookie, c.Value); in.Token != "" {
			r = r.Clone(context.WithValue(r.Context(), loginKey{}, in))
			r.Header.Set("Authorization", "Bearer "+in.Token)
		}
		next.ServeHTTP(w, r)
	})
}

// tokenOf returns the token that a request carries.
func tokenOf(r *http.Request) string {
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token)
}

func (l *logins) get(q *request) error {
	right, _ := q.Context().Value(rightKey{}).(fsm.AdminRight)
	out := api.Session{Right: right.String()}
	if token := tokenOf(q.Request); token != "" {
		out.Token = true
		in, byCookie := q.Context().Value(loginKey{}).(login)
		if !byCookie {
			in = newLogin(token)
		}
		out.Pass = l.seal(inPass, in, passTTL, false)
	}
	return q.json(out)
}

// login takes a token, or the pass of another node, and sets the cookie.
func (l *logins) login(q *request) error {
	var b struct {
		Token string `json:"token"`
		Pass  string `json:"pass"`
	}
	if err := q.body(&b); err != nil {
		return err
	}
	in := newLogin(b.Token)
	if b.Pass != "" {
		in = l.unseal(inPass, b.Pass)
	}
	if in.Token == "" {
		return errs.WithHint(errs.ErrUnauthorized, "log in with an admin token")
	}
	r := q.Clone(q.Context())
	r.Header.Set("Authorization", "Bearer "+in.Token)
	right, byToken, err := l.auth.rightOf(r)
	if err != nil {
		return err
	}
	if byToken {
		setCookie(q, l.seal(inCookie, in, loginTTL, true), int(loginTTL.Seconds()))
	}
	return q.json(api.Session{Right: right.String(), Token: byToken})
}

func (l *logins) logout(q *request) error {
	setCookie(q, "", -1)
	in, isLoggedIn := q.Context().Value(loginKey{}).(login)
	if !isLoggedIn {
		return q.done(nil)
	}
	now := time.Now()
	end := &fsm.EndLogin{ID: in.ID, At: now.Unix(), Until: now.Add(loginTTL + clockSlack).Unix()}
	if _, err := q.change(func(*fsm.State) (fsm.Command, error) { return end, nil }); err != nil {
		return q.done(errs.WithHint(fmt.Errorf("only this browser is logged out: %w", err),
			"a copy of its cookie stays valid until you revoke the admin token"))
	}
	return q.done(nil)
}

func setCookie(q *request, value string, age int) {
	http.SetCookie(q.w, &http.Cookie{
		Name: cookieName(q.Request), Value: value, Path: "/v1/", MaxAge: age,
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: q.TLS != nil,
	})
}
