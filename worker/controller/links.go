package controller

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

const (
	// helloTimeout is the time allowed for a link's first message.
	helloTimeout = 10 * time.Second
	// silentAfter ends the link of a remote supervisor. The supervisor gives a node up sooner.
	silentAfter = 3 * time.Second
	// maxUnsent bounds the messages that wait for a link. Beats don't reach it before a write times out.
	maxUnsent = 1024
	// maxFinding bounds the bytes of a finding, which may name a path.
	maxFinding = 32 << 10
)

// ServeSupervisor serves a supervisor's link until it ends. wrongKey delays the answer to a key that is unknown.
func (h *Host) ServeSupervisor(w http.ResponseWriter, r *http.Request, wrongKey func()) {
	if err := h.ready(); err != nil {
		http.Error(w, "this node can't run a worker now: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	client, ok := h.admitSupervisor(w, r, wrongKey)
	if !ok {
		return
	}
	p, hello, ok := h.accept(w, r)
	if !ok {
		return
	}
	defer p.close()
	var s *protocol.Supervisor
	if hello.Settings == nil || !h.enter(func() bool {
		s = h.rules.Connect(p, protocol.Key{Bot: client.Bot, Hash: client.Hash}, *hello.Settings)
		return s != nil
	}) {
		return
	}
	defer h.wg.Done()
	var within time.Duration
	if client.Bot != "" {
		within = silentAfter
	}
	p.serve(within, func(m link.Message) {
		if m.Op != link.OpBeat { // it only shows that the link lives
			h.input(func() {
				if c := h.copies[m.Copy]; c != nil && c.supervisor == p {
					c.runs.hear(&m)
				}
				s.Handle(m)
			})
		}
	})
	h.input(s.Disconnected)
}

// admitSupervisor returns a supervisor's client, which is empty for the node's own. It answers a request that it
// refuses.
func (h *Host) admitSupervisor(w http.ResponseWriter, r *http.Request, wrongKey func()) (c clients.Client, ok bool) {
	shown := strings.TrimPrefix(r.Header.Get("Authorization"), "Bot ")
	if h.o.Secret != "" && subtle.ConstantTimeCompare([]byte(shown), []byte(h.o.Secret)) == 1 {
		return c, true
	}
	known := false
	ok, err := h.o.Keys.CheckSynced(r.Context(), func() bool {
		c, known = h.o.Keys.Lookup(shown)
		return known && c.Rights&protocol.SupervisorRights == protocol.SupervisorRights
	})
	switch {
	case ok:
	case err != nil:
		http.Error(w, "can't verify the client key: no quorum", http.StatusServiceUnavailable)
	case known:
		http.Error(w, `to run a worker, the client key needs the rights "events", "rest" and "catchup"`,
			http.StatusForbidden)
	default:
		wrongKey()
		http.Error(w, "the key is not a client key of this cluster", http.StatusUnauthorized)
	}
	return c, ok
}

// ServeAddon serves the link of one process of a copy until it ends.
func (h *Host) ServeAddon(w http.ResponseWriter, r *http.Request) {
	client, _ := h.o.Keys.Lookup(r.Header.Get("Authorization"))
	c := h.Copy(client)
	if c == nil {
		http.Error(w, "the key doesn't belong to a worker running on this node", http.StatusUnauthorized)
		return
	}
	if r.Method == http.MethodPost {
		c.serveFinding(w, r)
		return
	}
	p, hello, ok := h.accept(w, r)
	if !ok {
		return
	}
	defer p.close()
	if !h.enter(func() bool { return c.worker.AddLink(p, hello) }) {
		return
	}
	defer h.wg.Done()
	p.serve(0, func(m link.Message) {
		c.runs.hear(&m)
		h.input(func() { c.worker.Handle(p, m) })
	})
	h.input(func() { c.worker.DropLink(p) })
}

// serveFinding takes a link.OpFinding or a link.OpHazard from a process that may have no link.
func (c *Copy) serveFinding(w http.ResponseWriter, r *http.Request) {
	var m link.Message
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxFinding)).Decode(&m)
	if err != nil || (m.Op != link.OpFinding && m.Op != link.OpHazard) {
		http.Error(w, "this endpoint is internal: botnode uses it to control workers", http.StatusBadRequest)
		return
	}
	c.host.input(func() { c.worker.Handle(nil, m) })
	w.WriteHeader(http.StatusNoContent)
}

// enter gives the rules a link. If they take it, which they don't once the host is closed, it counts in wg.
func (h *Host) enter(add func() bool) (ok bool) {
	h.input(func() {
		ok = add()
		if ok {
			h.wg.Add(1)
		}
	})
	return ok
}

// peer is the other end of a link. Neither send nor close waits for it.
type peer struct {
	conn   *link.Conn
	unsent chan link.Message
	closed <-chan struct{}
	close  context.CancelFunc
}

// accept upgrades a request, and reads the hello.
func (h *Host) accept(w http.ResponseWriter, r *http.Request) (p *peer, hello link.Message, ok bool) {
	conn, err := link.Accept(w, r)
	if err != nil {
		return nil, hello, false
	}
	if hello, err = conn.Receive(helloTimeout); err != nil || hello.Op != link.OpHello {
		_ = conn.Close()
		return nil, hello, false
	}
	ctx, cancel := context.WithCancel(h.ctx)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return &peer{conn: conn, unsent: make(chan link.Message, maxUnsent), closed: ctx.Done(), close: cancel}, hello, true
}

func (p *peer) send(m link.Message) {
	select {
	case p.unsent <- m:
	default:
		p.close()
	}
}

// serve reads and writes until the link ends, or has been silent for within, unless that is 0.
func (p *peer) serve(within time.Duration, handle func(link.Message)) {
	var writer sync.WaitGroup
	writer.Go(p.write)
	defer writer.Wait()
	defer p.close()
	for {
		m, err := p.conn.Receive(within)
		if err != nil {
			return
		}
		handle(m)
	}
}

func (p *peer) write() {
	for {
		select {
		case m := <-p.unsent:
			if p.conn.Send(m) != nil {
				p.close()
			}
		case <-p.closed:
			return
		}
	}
}
