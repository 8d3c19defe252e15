package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Server is one simulated Discord. New makes it, Start serves it, Close ends it.
// All methods may be called from any goroutine.
type Server struct {
	opts    Options
	world   *world
	hub     *hub
	faults  *faults
	ledger  *Ledger
	rest    *rest
	latency *latency
	apps    *apps
	changes changes
	acts    *interactions
	tmpl    templates
	nonces  nonces
	loads   runningLoads

	disallowed atomic.Int64 // intents

	listener net.Listener
	relay    *relay // nil without Options.RoundTrip
	http     *http.Server
	closing  context.Context // ends when Close begins
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// New makes a Server. It starts nothing.
func New(o Options) *Server {
	s := &Server{opts: o.withDefaults(), faults: &faults{}}
	s.closing, s.cancel = context.WithCancel(context.Background())
	s.disallowed.Store(s.opts.DisallowedIntents)
	s.world = newWorld(&s.opts)
	s.hub = newHub(&s.opts)
	s.ledger = newLedger(s.opts.KeepSent)
	s.rest = newREST(s)
	s.latency = newLatency(&s.opts)
	s.apps = newApps(s.opts.EntryPoint)
	s.changes = changes{&s.opts, s.world, s.hub, s.apps}
	s.acts = newInteractions()
	s.tmpl.rows = map[ID]*template{}
	s.nonces = nonces{opts: &s.opts, rows: map[string]nonceRow{}}
	return s
}

// Start listens and serves until Close.
func (s *Server) Start() error {
	l := s.opts.Listener
	if l == nil {
		var err error
		if l, err = net.Listen("tcp", s.opts.Addr); err != nil {
			return fmt.Errorf("sim: %w", err)
		}
	}
	s.listener = l
	if s.opts.RoundTrip > 0 {
		near := l
		var err error
		if l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return errors.Join(fmt.Errorf("sim: %w", err), near.Close())
		}
		s.relay = newRelay(near, l.Addr().String(), s.opts.RoundTrip)
	}
	s.http = &http.Server{Handler: s, ReadHeaderTimeout: 30 * time.Second}
	serve := s.http.Serve
	if s.opts.TLS != nil {
		s.http.TLSConfig = s.opts.TLS.Clone()
		// The certificate is in the configuration.
		serve = func(l net.Listener) error { return s.http.ServeTLS(l, "", "") }
	}
	s.wg.Go(func() { _ = serve(corkListener{l}) })
	return nil
}

// Close ends all connections and waits for every goroutine. It may be called
// more than once.
func (s *Server) Close() {
	s.cancel()
	if s.http == nil {
		return
	}
	s.hub.close()
	// Give requests in flight a moment to finish; those that sleep are awake by now.
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		_ = s.http.Close()
	}
	if s.relay != nil {
		_ = s.listener.Close()
		s.relay.close()
	}
	s.wg.Wait()
}

// sleep waits, but not beyond Close.
func (s *Server) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-s.closing.Done():
	}
}

// Addr is the address that the server listens on.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// URL is the root of the server, which also has the control API under /_sim/.
func (s *Server) URL() string { return s.scheme("http") + s.Addr() }

// scheme returns a URL's prefix, such as "ws://" or, with TLS, "wss://".
func (s *Server) scheme(name string) string {
	if s.opts.TLS != nil {
		name += "s"
	}
	return name + "://"
}

// APIURL is the base of the REST API.
func (s *Server) APIURL() string { return s.URL() + "/api/v10" }

// GatewayURL is what GET /gateway answers.
func (s *Server) GatewayURL() string { return s.scheme("ws") + s.Addr() }

// gatewayFor is GatewayURL for a request with this Host. A server that listens on all addresses has
// no single address to report, so it reuses the one by which the client reached it.
func (s *Server) gatewayFor(host string) string {
	if a, ok := s.listener.Addr().(*net.TCPAddr); ok && a.IP.IsUnspecified() && host != "" {
		return s.scheme("ws") + host
	}
	return s.GatewayURL()
}

// resumeFor differs from gatewayFor, so that the ledger can tell who used it.
func (s *Server) resumeFor(host string) string { return s.gatewayFor(host) + "/resume" }

func isResumePath(p string) bool { return strings.HasPrefix(p, "/resume") }

// Token returns a token, without "Bot ", that the server accepted at its start: the required token,
// if there is one.
func (s *Server) Token() string { return cmp.Or(s.opts.Token, defaultToken()) }

// ReplaceToken replaces the bot's token; the old one is rejected from now on. All connections are
// closed with 4004, and their sessions can be resumed with the new token.
func (s *Server) ReplaceToken(token string) {
	for _, c := range s.hub.replaceToken(token) {
		c.stop(4004)
	}
}

// Ledger is the record of everything that crossed the server.
func (s *Server) Ledger() *Ledger { return s.ledger }

// SetClockLead changes Options.ClockLead. To a bot it looks as if its own clock had been set.
func (s *Server) SetClockLead(lead time.Duration) { s.world.ids.lead.Store(int64(lead)) }

// ServeHTTP serves the gateway, the REST API and the control API.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if lead := time.Duration(s.world.ids.lead.Load()); lead != 0 {
		w.Header().Set("Date", time.Now().Add(lead).UTC().Format(http.TimeFormat))
	}
	if s.refuseBlocked(w, r) {
		return
	}
	switch {
	case strings.EqualFold(r.Header.Get("Upgrade"), "websocket"):
		s.wg.Add(1)
		defer s.wg.Done()
		s.serveGateway(w, r)
	case strings.HasPrefix(r.URL.Path, "/_sim/"):
		s.serveControl(w, r)
	case strings.HasPrefix(r.URL.Path, "/api/"):
		s.rest.ServeHTTP(w, r)
	default:
		http.NotFound(w, r)
	}
}

// guildsOf is the number of guilds of a shard.
func (s *Server) guildsOf(id, n int64) int {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return s.guildsLocked(id, n)
}

func (s *Server) guildsLocked(id, n int64) int {
	count := 0
	for g := range s.world.byID {
		if int64(g>>22)%n == id {
			count++
		}
	}
	return count
}

// selfUser is the bot's user as it sees itself.
func (s *Server) selfUser() raw {
	return with(botUser, obj{
		"verified": true, "mfa_enabled": true, "email": nil, "bio": "", "locale": "en-US", "premium_type": 0,
	})
}
