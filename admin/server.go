package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/network/connlimit"
	"github.com/botnode/botnode/internal/network/freebind"
	"github.com/botnode/botnode/internal/network/sockowner"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

// Limits of the server.
const (
	maxHeader     = 32 << 10
	maxBody       = 1 << 20
	headerTimeout = 5 * time.Second
	bodyTimeout   = 20 * time.Second
	writeTimeout  = 60 * time.Second // for a response; streams set their own, piece by piece
	streamTimeout = 15 * time.Second // for one piece of a stream
	idleTimeout   = 2 * time.Minute
	maxConns      = 1024 // connections in all, each with one request at a time
	maxSilent     = 64   // connections that haven't sent a complete request yet
)

// ServerOptions configure a Server.
type ServerOptions struct {
	// Addr is the host:port to listen on; an empty host is loopback.
	Addr string
	// Listener is used instead of Addr if set. The server closes it. The server adds no TLS; the caller does that.
	Listener net.Listener
	Backend  Backend
	// Token, if set, gives the right admin on this node. Requests must carry it, or one of the cluster's
	// admin tokens, as "Authorization: Bearer". /livez and /readyz never need one.
	Token string
	// Insecure allows serving beyond loopback without a token.
	Insecure bool
	// Metrics answers /metrics; nil for 404.
	Metrics http.Handler
	// MetricsOnly serves /metrics, /livez and /readyz alone, which need no
	// token then: they show numbers and change nothing.
	MetricsOnly bool
	// Debugger makes bundles; nil for none.
	Debugger Debugger
	// Root serves the paths outside the API, that is, the console; nil for 404.
	Root http.Handler
	// Overview makes what the console shows; nil for the status alone.
	Overview func(context.Context) (api.Overview, error)
	// Sealer encrypts logins with a key that all nodes share. If it is nil or has no key, a login
	// is valid only at this node, and only until its process ends.
	Sealer Sealer
	// WorkerCommand returns the command with which the node was started for a bot, or nil unless the node accepts
	// deploys for that bot. Only a token with the deploy right gets to see it. May be nil.
	WorkerCommand func(bot string) []string
	Logger        *zap.Logger
}

// Server is a node's HTTP API.
type Server struct {
	o        ServerOptions
	log      *zap.Logger
	ln       net.Listener
	http     *http.Server
	peers    *connlimit.Limiter
	pageSize int // cachePage, or a test's

	auth      authenticator
	logins    *logins
	overviews *overviews

	streams    context.Context // done when streams are to end
	endStreams context.CancelFunc
	done       chan struct{} // closed when the serving goroutine has ended
	stop       sync.Once
	started    bool
}

// flag names the flag that sets the address, for errors.
func (o *ServerOptions) flag() string {
	if o.MetricsOnly {
		return "--metrics-addr"
	}
	return "--http-addr"
}

// NewServer binds the address. Nothing is served before Start.
func NewServer(o ServerOptions) (*Server, error) {
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	ln := o.Listener
	if ln == nil {
		var err error
		if ln, err = Listen(o.flag(), o.Addr, o.Token != "" || o.Insecure || o.MetricsOnly); err != nil {
			return nil, err
		}
	}
	if !sockowner.IsAvailable() && o.Token == "" && !o.MetricsOnly {
		o.Logger.Info("this system doesn't tell whose a connection is, so every account of the machine can use " +
			"the admin API until an admin token exists")
	}
	tokens := &clusterTokens{state: o.Backend.Replica, log: o.Logger}
	s := &Server{
		o:         o,
		log:       o.Logger,
		ln:        ln,
		pageSize:  cachePage,
		peers:     connlimit.New(maxConns, maxSilent),
		done:      make(chan struct{}),
		auth:      authenticator{nodeToken: o.Token, insecure: o.Insecure, tokens: tokens},
		overviews: newOverviews(o.Overview, o.Backend.Reporter),
	}
	s.logins = &logins{auth: &s.auth, sealer: o.Sealer, secret: trust.NewSecret(0)}
	s.streams, s.endStreams = context.WithCancel(context.Background())
	s.http = &http.Server{
		Handler:           s.counted(anyKey(s.logins.byCookie(s.handler()))),
		ConnState:         s.peers.State,
		ConnContext:       connlimit.Conn,
		MaxHeaderBytes:    maxHeader,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       bodyTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          zap.NewStdLog(o.Logger.Named("http").WithOptions(zap.IncreaseLevel(zap.ErrorLevel))),
	}
	return s, nil
}

// counted marks connections that have sent a complete request. Unmarked connections are closed to
// make room for new ones.
func (s *Server) counted(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.peers.MarkActive(r.Context())
		next.ServeHTTP(w, r)
	})
}

// Listen binds the address that flag gave. It binds beyond loopback only if open is set, because
// any client that reaches an unprotected API controls the cluster. On Linux the machine needn't have the address.
func Listen(flag, addr string, open bool) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %s %q is not host:port", errs.ErrBadRequest, flag, addr)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	if !open && !Loopback(host) {
		return nil, errs.WithHint(fmt.Errorf("%w: %s %s", errs.ErrInsecureBind, flag, addr),
			"set BOTNODE_ADMIN_TOKEN, listen on 127.0.0.1, or accept the risk with --insecure")
	}
	config := net.ListenConfig{Control: freebind.Control}
	ln, err := config.Listen(context.Background(), "tcp", net.JoinHostPort(host, port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, errs.WithHint(fmt.Errorf("port %s is already in use: %w", port, err),
			"stop the process that uses the port, or choose another "+flag)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return ln, nil
}

// Loopback reports whether host is localhost or a loopback address.
func Loopback(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

// Addr returns the address that is listened on.
func (s *Server) Addr() string { return s.ln.Addr().String() }

// Start begins to serve.
func (s *Server) Start() {
	s.started = true
	go func() {
		defer close(s.done)
		if err := s.http.Serve(s.ln); err != nil && !errors.Is(err, http.ErrServerClosed) {
			s.log.Error("admin API server failed", zap.String("code", "admin_api"), zap.Error(err))
		}
	}()
}

// Stop ends streams, and lets other requests finish until ctx ends. It then cuts off the remaining requests, which
// doesn't count as an error. Stop is idempotent.
func (s *Server) Stop(ctx context.Context) error {
	var err error
	s.stop.Do(func() {
		s.endStreams()
		if !s.started {
			err = s.ln.Close()
			return
		}
		if err = s.http.Shutdown(ctx); err != nil && ctx.Err() != nil {
			err = s.http.Close()
		}
		<-s.done
	})
	return err
}
