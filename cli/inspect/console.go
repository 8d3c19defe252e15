package inspect

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/system/browser"
)

// consoleCommand returns `botnode console`.
func consoleCommand(a *remote.Caller) *cobra.Command {
	c := &cobra.Command{
		Use: "console", Short: "Open the web console in your browser", Args: terminal.Exactly(),
		Long: "Open the cluster's web console in your browser. If the cluster is reached through ssh, " +
			"this command passes the console on to a port of this computer until it is interrupted, " +
			"and its link logs you in, once.",
	}
	noBrowser := c.Flags().Bool("no-browser", false, "only print the link")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		once, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		defer cancel()
		if _, err := client.Ready(once); err != nil {
			return err
		}
		show := func(link string) {
			a.Printf("%s\n", link)
			if !*noBrowser && browser.Open(link) != nil {
				a.Warnf("no browser could be started: open the link yourself\n")
			}
		}
		if len(a.Target.Hosts) > 0 {
			return relayConsole(ctx, a, show)
		}
		link := client.BaseURL
		if !strings.Contains(link, "://") {
			link = "http://" + link
		}
		show(link)
		return nil
	})
}

// relayConsole serves the console of the target's hosts on loopback until ctx ends. It passes the link to show.
func relayConsole(ctx context.Context, a *remote.Caller, show func(link string)) error {
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	nodes := tunnel.New(a.Target.Hosts...) // the transport of the command's client would add the deploy token
	defer nodes.Close()
	relay := newConsoleRelay(nodes, a.Target)
	server := &http.Server{Handler: relay, ReadHeaderTimeout: remote.ReadTimeout}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	show(fmt.Sprintf("http://%s%s%s", ln.Addr(), consoleLoginPath, relay.code))
	a.Warnf("the link logs in once; the console works until you press Ctrl-C\n")
	if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

const (
	// consoleLoginPath is followed by the code of a consoleRelay.
	consoleLoginPath = "/login/"
	// mayRollBackHeader, in the answer about its session, tells the page to offer rollbacks.
	mayRollBackHeader = "Botnode-May-Roll-Back"
)

// consoleRelay passes a browser's requests on to the nodes. It adds no token to them, because other users of this
// computer can reach its port too. Instead, the first browser that shows the code gets the nodes' own login cookie.
// The code works only once, because it is visible in the browser's argument list.
//
// The one exception is a rollback by that browser, which gets the deploy token.
type consoleRelay struct {
	nodes  *httputil.ReverseProxy
	to     remote.Target
	code   string
	used   atomic.Bool
	cookie atomic.Pointer[http.Cookie] // the login that was given for the code; nil before
}

func newConsoleRelay(nodes http.RoundTripper, to remote.Target) *consoleRelay {
	return &consoleRelay{to: to, code: rand.Text(), nodes: &httputil.ReverseProxy{
		// The Host header stays the browser's, since a node compares it with the origin of a request.
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL = &url.URL{
				Scheme: "http", Host: tunnel.Address,
				Path: r.In.URL.Path, RawPath: r.In.URL.RawPath, RawQuery: r.In.URL.RawQuery,
			}
		},
		Transport: nodes,
		ErrorLog:  log.New(io.Discard, "", 0), // the page shows that it has lost its node
	}}
}

// ServeHTTP implements http.Handler.
func (c *consoleRelay) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	code, isLogin := strings.CutPrefix(r.URL.Path, consoleLoginPath)
	if !isLogin {
		c.passOn(w, r)
		return
	}
	isRight := subtle.ConstantTimeCompare([]byte(code), []byte(c.code)) == 1
	if !isRight || c.used.Swap(true) {
		http.Error(w, "This link has been used. Run `botnode console` again for a new one.", http.StatusForbidden)
		return
	}
	if err := c.logIn(w, r); err != nil {
		c.used.Store(false)
		http.Error(w, "The login has failed: "+err.Error(), http.StatusBadGateway)
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// passOn sends a request to a node.
func (c *consoleRelay) passOn(w http.ResponseWriter, r *http.Request) {
	if c.to.DeployToken != "" && c.isFromOwner(r) {
		switch r.Method + " " + r.URL.EscapedPath() {
		case "GET /v1/session":
			w.Header().Set(mayRollBackHeader, "true")
		case "DELETE /v1/session":
			c.cookie.Store(nil) // or a copy of the cookie could still roll back
		case "POST /v1/releases/rollback":
			r = r.Clone(r.Context())
			r.Header.Set("Authorization", "Bearer "+c.to.DeployToken)
		}
	}
	c.nodes.ServeHTTP(w, r)
}

// isFromOwner reports whether a request comes from the console's page in the browser that has shown the code. That
// browser also sends the cookie for a page at another port, which may be another user's.
func (c *consoleRelay) isFromOwner(r *http.Request) bool {
	given := c.cookie.Load()
	if given == nil || http.NewCrossOriginProtection().Check(r) != nil {
		return false
	}
	shown, err := r.Cookie(given.Name)
	return err == nil && subtle.ConstantTimeCompare([]byte(shown.Value), []byte(given.Value)) == 1
}

// logIn shows the token to a node in the browser's name, and gives the node's cookie to the browser.
func (c *consoleRelay) logIn(w http.ResponseWriter, r *http.Request) error {
	if c.to.Token == "" {
		return nil
	}
	body, err := json.Marshal(map[string]string{"token": c.to.Token})
	if err != nil {
		return err
	}
	const session = tunnel.URL + "/v1/session"
	req, err := http.NewRequestWithContext(r.Context(), http.MethodPost, session, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Host = r.Host // the cookie's name has the port
	res, err := c.nodes.Transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("the node responded with %s; `botnode status` says more", res.Status)
	}
	for _, cookie := range res.Cookies() {
		cookie.MaxAge = 0 // the next run has another port, so the browser needn't store the cookie
		http.SetCookie(w, cookie)
		c.cookie.Store(cookie)
	}
	return nil
}
