package controller

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// A link is a connection with lines of JSON (see package link). This file serves the node's end of both kinds: the link
// to a supervisor, which starts and stops a worker's processes, and the link to the add-on, which is botnode's code
// inside each of those processes. It authenticates the other end, and passes its messages to the protocol.

const (
	// helloTimeout is the time allowed for a link's first message.
	helloTimeout = 10 * time.Second
	// supervisorTimeout is how long a supervisor in another process may be silent before the node closes its link. The
	// supervisor's own timeout for a silent node is shorter.
	supervisorTimeout = 3 * time.Second
	// maxUnsent bounds the messages that wait to be written to a link. If only the periodic beats pile up, the write
	// times out before this bound is reached.
	maxUnsent = 1024
	// maxFinding bounds the bytes of a message that is sent as a POST. Such a message may contain a file's path.
	maxFinding = 32 << 10
)

// ServeSupervisor serves a supervisor's link until it ends. It calls wrongKey before it refuses an unknown key, so that
// the caller can delay the refusal.
func (h *Host) ServeSupervisor(w http.ResponseWriter, r *http.Request, wrongKey func()) {
	if err := h.o.Contact(); err != nil {
		http.Error(w, "this node can't run a worker now: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	client, ok := h.authenticateSupervisor(w, r, wrongKey)
	if !ok {
		return
	}
	p, hello, ok := h.accept(w, r)
	if !ok {
		return
	}
	defer p.close()
	if hello.Settings == nil {
		return
	}
	var s *protocol.Supervisor
	registered := h.registerLink(func() bool {
		s = h.protocol.Connect(p, protocol.Key{Bot: client.Bot, Hash: client.Hash}, *hello.Settings)
		if client.Bot == "" {
			h.ownSource = p.source
		}
		return s != nil
	})
	if !registered {
		return
	}
	defer h.wg.Done()
	var silenceLimit time.Duration // none for the supervisor in the node's own process
	if client.Bot != "" {
		silenceLimit = supervisorTimeout
	}
	_ = p.serve(silenceLimit, func(m link.Message) {
		if m.Op == link.OpBeat { // a beat is no input of the protocol
			h.noteUsage(p, m.Usage)
			return
		}
		if m.Op == link.OpExplain {
			h.noteExplanation(p, m)
			return
		}
		h.input(func() {
			if c := h.copies[m.Copy]; c != nil && c.supervisor == p {
				if m.Op == link.OpEnded {
					c.runs.correctEnd(&m)
				}
				c.runs.noteMessage(&m)
			}
			s.Handle(m)
		})
	})
	h.input(s.Disconnected)
}

// authenticateSupervisor returns the client whose key a supervisor has sent. For the supervisor in the node's own
// process, which sends Options.Secret, the client is empty. If ok is false, the request has been answered with an
// error.
func (h *Host) authenticateSupervisor(
	w http.ResponseWriter, r *http.Request, wrongKey func(),
) (c clients.Client, ok bool) {
	key := strings.TrimPrefix(r.Header.Get("Authorization"), "Bot ")
	if h.o.Secret != "" && subtle.ConstantTimeCompare([]byte(key), []byte(h.o.Secret)) == 1 {
		return c, true
	}
	known := false
	ok, err := h.o.Keys.CheckSynced(r.Context(), func() bool {
		c, known = h.o.Keys.Lookup(key)
		return known && c.Rights&protocol.SupervisorRights == protocol.SupervisorRights
	})
	if ok {
		return c, true
	}
	switch {
	case err != nil:
		http.Error(w, "can't verify the client key: no quorum", http.StatusServiceUnavailable)
	case known:
		http.Error(w, `to run a worker, the client key needs the rights "events", "rest" and "catchup"`,
			http.StatusForbidden)
	default:
		wrongKey()
		http.Error(w, "the key is not a client key of this cluster", http.StatusUnauthorized)
	}
	return c, false
}

// ServeAddon serves the link to the add-on in one of a worker's processes, until the link ends. A POST opens no link,
// and carries a single message.
func (h *Host) ServeAddon(w http.ResponseWriter, r *http.Request) {
	c := h.authenticateCopy(w, r)
	if c == nil {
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
	if c = c.copyFor(hello, r.Header.Get("Authorization")); c == nil {
		return
	}
	if !h.registerLink(func() bool { return c.worker.AddLink(p, hello) }) {
		return
	}
	defer h.wg.Done()
	c.serveAddon(p, c.askForNotes(p, hello))
}

// serveAddon passes an add-on's messages to the protocol, and then the end of its link. begun may be nil.
func (c *Copy) serveAddon(p *peer, begun *link.BegunFile) {
	h := c.host
	hasLastWords := false
	err := p.serve(0, func(m link.Message) {
		if m.Op == link.OpNoting && begun != nil {
			begun.Unlink()
		}
		if m.Op == link.OpBegan { // there may be one for each event, so it causes a step only if the protocol asks
			h.locked(func() { c.worker.Handle(p, m) })
			return
		}
		if m.Op == link.OpPrinted { // the protocol has no use for it
			c.keepPrinted(&m)
			return
		}
		if m.Op == link.OpWrote {
			h.noteWritten(m.What)
			return
		}
		if m.Op == link.OpEnded {
			hasLastWords = true
			c.hideSecrets(&m)
			m.Why = errpattern.NameLackOfMemory(m.Why)
		}
		c.runs.noteMessage(&m)
		if m.Op == link.OpBackground || m.Op == link.OpCaught { // the protocol has no use for them
			return
		}
		h.input(func() {
			c.worker.Handle(p, m)
			if m.Op == link.OpKeyed && c.worker.RerunsBecauseOfKeys() {
				c.noteReruns()
			}
		})
	})
	// The kernel resets the connection of a process that ends with unread data, and delivers all before that.
	wasReadToItsEnd := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	hasAllNotes := c.takeLastNotes(begun)
	var why string
	if wasReadToItsEnd && !hasLastWords {
		why = c.askWhyChildEnded()
	}
	h.input(func() {
		if why != "" {
			c.worker.Handle(p, link.Message{Op: link.OpEnded, Why: why})
		}
		if wasReadToItsEnd && hasAllNotes {
			c.worker.NoteEndOfLink(p)
		}
		c.worker.DropLink(p)
	})
}

// authenticateCopy returns the copy whose key a request has. If it returns nil, the request has been answered with an
// error.
func (h *Host) authenticateCopy(w http.ResponseWriter, r *http.Request) *Copy {
	client, _ := h.o.Keys.Lookup(r.Header.Get("Authorization"))
	c := h.Copy(client)
	if c == nil {
		http.Error(w, "the key doesn't belong to a worker running on this node", http.StatusUnauthorized)
	}
	return c
}

// serveFinding takes one message that reports what the program does. It comes as a POST because the process may have no
// link.
func (c *Copy) serveFinding(w http.ResponseWriter, r *http.Request) {
	var m link.Message
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxFinding)).Decode(&m)
	switch {
	case err == nil && m.Op == link.OpWrote:
		c.host.noteWritten(m.What)
	case err == nil && (m.Op == link.OpFinding || m.Op == link.OpHazard):
		c.host.input(func() { c.worker.Handle(nil, m) })
	default:
		http.Error(w, "this endpoint is internal: botnode uses it to control workers", http.StatusBadRequest)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (h *Host) noteWritten(path string) {
	if h.o.NoteWritten != nil {
		h.o.NoteWritten(path)
	}
}

// registerLink calls add, which offers the protocol a new link and reports whether the protocol has taken it. A closed
// host takes none. If the link is taken, it is counted in h.wg, and the caller has to call h.wg.Done.
func (h *Host) registerLink(add func() bool) (ok bool) {
	h.input(func() {
		ok = add()
		if ok {
			h.wg.Add(1)
		}
	})
	return ok
}

// peer is the node's end of a link. Neither send nor close waits for the other end, so both may be called under
// Host.mu.
type peer struct {
	conn   *link.Conn
	source source
	unsent chan link.Message
	closed <-chan struct{}
	close  context.CancelFunc
}

// accept upgrades a request to a link, and reads its first message, which has to be a hello.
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
	p = &peer{
		conn: conn, source: sourceOf(r), unsent: make(chan link.Message, maxUnsent), closed: ctx.Done(), close: cancel,
	}
	return p, hello, true
}

// send queues a message. If the queue is full, it closes the link instead.
func (p *peer) send(m link.Message) {
	select {
	case p.unsent <- m:
	default:
		p.close()
	}
}

// serve passes the link's messages to handle, and writes the queued ones, until the link ends. It also ends the link
// when no message has come for silenceLimit, unless that is 0. It returns the error that has ended the reading.
func (p *peer) serve(silenceLimit time.Duration, handle func(link.Message)) error {
	var writer sync.WaitGroup
	writer.Go(p.write)
	defer writer.Wait()
	defer p.close()
	for {
		m, err := p.conn.Receive(silenceLimit)
		if err != nil {
			return err
		}
		handle(m)
	}
}

// write writes the queued messages until the link is closed.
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
