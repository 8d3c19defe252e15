package proxy

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/network/connlimit"
	"github.com/botnode/botnode/proxy/api"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// Options configure a Server.
type Options struct {
	// Listener accepts the clients; the server closes it. For TLS the caller passes a TLS listener.
	Listener net.Listener
	// Local accepts the worker that this node runs itself, on loopback and without TLS. Either Listener or Local may be
	// nil.
	Local net.Listener
	// LocalSecret is the key of the supervisor that runs that worker.
	LocalSecret string
	// LeadsAlone, IsLinked, MajorityStops, CommitFiles, NoteWritten and CallNode are passed on in controller.Options.
	LeadsAlone    func() bool
	IsLinked      func(fsm.NodeRef) bool
	MajorityStops func(*fsm.State) bool
	CommitFiles   func(context.Context) error
	NoteWritten   func(path string)
	CallNode      func(ctx context.Context, node string, request []byte) error
	Backend       Backend
	// PublicURL is the address advertised to clients in resume_gateway_url and by Get Gateway, such as
	// wss://bots.example.org. It is the same for all nodes. If empty, each client is told the address at
	// which it reached this node.
	PublicURL string
	// TLS says that Listener is TLS. It sets the advertised scheme if PublicURL is empty.
	TLS bool
	// Metrics may be nil.
	Metrics api.Metrics
	// Stories records what workers do with their events. May be nil.
	Stories story.Recorder
	// Errors takes the errors of workers that belong in no story. May be nil.
	Errors story.Recorder
	// Hide removes secrets from the errors of workers. May be nil.
	Hide func(string) string
	// Output takes what the workers print, and botnode's own lines about them. May be nil.
	Output func(bot string, lines ...botlog.Line)
	// Logger may be nil.
	Logger *zap.Logger

	times times // the zero value stands for usualTimes
}

// ErrInsecureBind refuses a proxy that other hosts can reach without TLS, which would expose the client keys in
// transit.
var ErrInsecureBind = errors.New("refusing to serve the proxy on a non-loopback address without TLS")

// Limits for unauthenticated peers.
const (
	headerTimeout  = 10 * time.Second
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
	maxPeers       = 12_000          // connections in all
	unreadTimeout  = 2 * time.Second // for discarding the unread rest of a body
	maxSilent      = 512             // connections that have not sent a whole request yet
	// maxLocalSilent is maxSilent for the listener of the node's own worker. discord.js opens a connection for each
	// request of a burst, and sends on them only when its event loop is free again.
	maxLocalSilent = 8192
	// breakTimeout is the time allowed at Close for failing the requests that still wait.
	breakTimeout = time.Second
)

// Server is the proxy of one node. It serves REST requests below /api, the links of workers at their two paths, and
// gateway connections at any other path.
type Server struct {
	o      Options
	log    *zap.Logger
	http   []*http.Server     // one for each listener
	peers  *connlimit.Limiter // of Options.Listener
	local  *connlimit.Limiter // of Options.Local
	api    *api.Handler
	keys   *clients.Keys
	host   *controller.Host
	ctx    context.Context // ends with the server
	cancel context.CancelFunc
	wg     sync.WaitGroup // the accept loop and the goroutines that all connections share

	admission admission
	attempts  attempts
	touches   toucher
	zstd      *zstdStreams

	serving sync.WaitGroup // gateway connections

	mu      sync.Mutex // guards what follows
	closing bool
	conns   map[*conn]struct{}
	feeds   map[string]*feed // by bot, while it has clients
}

// New starts a server.
func New(o Options) (*Server, error) {
	hasListener := o.Listener != nil || o.Local != nil
	if !hasListener || o.Backend == nil {
		return nil, errors.New("proxy: Options needs a Backend, and a Listener or Local")
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.times == (times{}) {
		o.times = usualTimes
	}
	s := &Server{
		o: o, log: o.Logger, peers: connlimit.New(maxPeers, maxSilent), local: connlimit.New(maxPeers, maxLocalSilent),
		conns: make(map[*conn]struct{}), feeds: make(map[string]*feed),
	}
	var err error
	if s.zstd, err = newZstdStreams(); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.keys = clients.New(s.ctx, o.Backend)
	s.host = controller.New(controller.Options{
		Backend: o.Backend, Keys: s.keys, Contact: s.contact, Secret: o.LocalSecret, Warmup: o.times.warmup,
		CommitFiles: o.CommitFiles, Stories: o.Stories, Errors: o.Errors, Hide: o.Hide, Output: o.Output, Logger: s.log,
		CallNode: o.CallNode, LeadsAlone: o.LeadsAlone, IsLinked: o.IsLinked, AwaitClient: s.awaitClient,
		MajorityStops: o.MajorityStops, NoteWritten: o.NoteWritten,
	})
	s.api = api.New(api.Options{
		Keys: s.keys, Backend: o.Backend, Workers: s.host, GatewayURL: s.gatewayURL, Metrics: o.Metrics, Logger: s.log,
	})
	s.startTouches()
	s.wg.Go(s.watch)
	s.wg.Go(s.keys.Run)
	for _, ln := range s.listeners() {
		s.serveOn(ln)
	}
	return s, nil
}

func (s *Server) serveOn(ln net.Listener) {
	server := &http.Server{
		Handler: s, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes, ConnContext: connlimit.Conn,
		ErrorLog: zap.NewStdLog(s.log.WithOptions(zap.IncreaseLevel(zap.ErrorLevel))),
	}
	// The local listener has no timeout for the header. A worker may be busy or paused between connecting and sending,
	// and discord.js throws an error if its socket is closed.
	if ln == s.o.Local {
		server.ConnState = s.local.State
	} else {
		server.ConnState = s.peers.State
		server.ReadHeaderTimeout = headerTimeout
	}
	s.http = append(s.http, server)
	s.wg.Go(func() { _ = server.Serve(ln) }) // ends with Close
}

func (s *Server) listeners() []net.Listener {
	return slices.DeleteFunc([]net.Listener{s.o.Listener, s.o.Local}, func(ln net.Listener) bool { return ln == nil })
}

func (s *Server) closeListeners() {
	for _, ln := range s.listeners() {
		_ = ln.Close()
	}
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.listeners()[0].Addr() }

// Clients returns how many clients have a gateway connection here.
func (s *Server) Clients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// WorkerUsage describes the copies of workers that this server serves, by id.
func (s *Server) WorkerUsage() map[uint64]controller.Usage { return s.host.Usage() }

// WorkerSettings describes the supervisors of workers that are connected to this server.
func (s *Server) WorkerSettings() []protocol.SupervisorSettings { return s.host.Settings() }

// Close tells the clients to reconnect elsewhere, gives requests a moment to finish, cancels the rest, and waits for
// them.
func (s *Server) Close() error {
	s.mu.Lock()
	s.closing = true
	s.mu.Unlock()
	s.closeListeners() // first, so that clients reconnect elsewhere
	s.endConns()
	s.host.Close()
	s.cancel()
	err := s.shutdown(s.o.times.finish)
	s.api.CancelWaiting()
	if err != nil { // some requests still wait for rate limits
		err = s.shutdown(breakTimeout)
	}
	if err != nil { // some clients don't read their answers
		err = s.closeHTTP()
	}
	s.wg.Wait()
	return err
}

// Abort simulates the death of the server's process: connections and requests break without notice, and
// the clients' sessions can be resumed. It exists to try out that case.
func (s *Server) Abort() {
	s.mu.Lock()
	s.closing = true
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	s.closeListeners()
	s.host.Abort()
	for _, c := range conns {
		_ = c.ws.NetConn().Close()
	}
	s.serving.Wait()
	s.cancel()
	s.api.CancelWaiting()
	_ = s.closeHTTP()
	s.wg.Wait()
}

// shutdown stops the HTTP servers, and gives the requests in progress the time d to finish.
func (s *Server) shutdown(d time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	for _, server := range s.http {
		err = errors.Join(err, server.Shutdown(ctx))
	}
	return err
}

func (s *Server) closeHTTP() (err error) {
	for _, server := range s.http {
		err = errors.Join(err, server.Close())
	}
	return err
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.peers.MarkActive(r.Context())
	s.local.MarkActive(r.Context())
	if r.ContentLength != 0 {
		// Without a deadline, net/http would read the rest of the body after the answer for an unbounded
		// time. If the deadline passes, the connection is closed.
		defer func() { _ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(unreadTimeout)) }()
	}
	switch {
	case r.URL.Path == "/api" || strings.HasPrefix(r.URL.Path, "/api/"):
		s.api.ServeHTTP(w, r)
	case r.URL.Path == link.PathSupervisor:
		s.host.ServeSupervisor(w, r, func() {
			_ = pause.For(r.Context(), s.attempts.wrong(limitAddress(r.RemoteAddr), time.Now()))
		})
	case r.URL.Path == link.PathAddon:
		s.host.ServeAddon(w, r)
	case r.URL.Path == link.PathOutput:
		s.host.ServeOutput(w, r)
	case r.URL.Path == link.PathChannel:
		s.host.ServeChannel(w, r)
	default:
		s.serveGateway(w, r)
	}
}
