package proxy

import (
	"context"
	"net/http"
	"strconv"
	"sync"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
)

// upgrader accepts any origin: clients authenticate with a key, not a cookie.
var upgrader = websocket.Upgrader{
	ReadBufferSize: 1024, WriteBufferPool: new(sync.Pool),
	CheckOrigin: func(*http.Request) bool { return true },
}

// serveGateway upgrades a connection to the gateway's protocol
// (events/gateway.mdx, "Connecting") and serves it until it ends.
func (s *Server) serveGateway(w http.ResponseWriter, r *http.Request) {
	if !websocket.IsWebSocketUpgrade(r) {
		w.Header().Set("Upgrade", "websocket")
		http.Error(w, "this is the gateway endpoint: connect with a WebSocket; the REST API is under /api/v10/",
			http.StatusUpgradeRequired)
		return
	}
	slot := s.admission.enter(limitAddress(r.RemoteAddr))
	if slot == nil {
		w.Header().Set("Retry-After", "5")
		http.Error(w, "too many connections that have not identified; try again later", http.StatusServiceUnavailable)
		return
	}
	if err := s.admits(r.Context()); err != nil {
		s.admission.leave(slot)
		w.Header().Set("Retry-After", "1")
		http.Error(w, "this node is unavailable: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	version, packer, refusal := s.parseQuery(r)
	cork := &corkWriter{ResponseWriter: w}
	ws, err := upgrader.Upgrade(cork, r, nil)
	if err != nil {
		s.admission.leave(slot)
		return
	}
	c := &conn{
		s: s, ws: ws, cork: cork.conn, pack: packer, version: version, addr: slot.addr, slot: slot, log: s.log,
		resumeURL: s.gatewayURL(r), workerResumeURL: s.workerURL(r),
		wantsHelloAtOnce: r.URL.Query().Get("hello") == "now",
		inbox:            make(chan input, 8), results: make(chan func()), ends: make(chan *ending, 4),
		loopDone: make(chan struct{}), readerDone: make(chan struct{}), ending: refusal,
	}
	ws.SetPongHandler(c.pong)
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	if !s.track(c) {
		_ = ws.Close()
		c.cancel()
		s.admission.leave(slot)
		return
	}
	defer s.untrack(c)
	s.admission.onEvict(slot, func() { c.stop(&ending{clientGone: true}) })
	c.run()
}

// track registers a connection for Close to wait for. It returns false once the server is closing.
func (s *Server) track(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return false
	}
	s.conns[c] = struct{}{}
	s.serving.Add(1)
	return true
}

func (s *Server) untrack(c *conn) {
	s.admission.leave(c.slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	s.serving.Done()
}

// parseQuery parses the connection's query parameters. An unsupported value is refused with a close frame, and not with
// an HTTP error, because libraries display a close frame's reason.
func (s *Server) parseQuery(r *http.Request) (version int, p packer, refusal *ending) {
	q := r.URL.Query()
	version = 10
	if v := q.Get("v"); v != "" {
		version, _ = strconv.Atoi(v)
	}
	p, err := s.newPacker(q.Get("compress"))
	switch {
	case err != nil:
		return version, &plainPacker{}, closing(discord.CloseDecodeError, err.Error())
	case version != 9 && version != 10:
		return version, &plainPacker{}, closing(discord.CloseInvalidAPIVersion,
			"unsupported gateway version: use v=10 or v=9")
	case q.Get("encoding") != "" && q.Get("encoding") != "json":
		return version, &plainPacker{}, closing(discord.CloseDecodeError, "unsupported encoding: use encoding=json")
	}
	return version, p, nil
}
