package controller

import (
	"crypto/subtle"
	"net/http"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
)

// helloTimeout is the time allowed for a link's first message.
const helloTimeout = 10 * time.Second

// supervisorRights are what a client key needs to run a worker.
const supervisorRights = fsm.RightEvents | fsm.RightREST | fsm.RightCatchUp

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
	conn, hello, ok := acceptLink(w, r)
	if !ok {
		return
	}
	defer func() { _ = conn.Close() }()
	if hello.Settings == nil {
		return
	}
	s := newSupervisorConn(h, conn, client, *hello.Settings)
	if h.enter(func() { h.supervisors[s] = struct{}{} }) {
		defer h.wg.Done()
		s.run()
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.supervisors, s)
	}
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
		return known && c.Rights&supervisorRights == supervisorRights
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

// acceptLink upgrades a request, and reads the hello.
func acceptLink(w http.ResponseWriter, r *http.Request) (conn *link.Conn, hello link.Message, ok bool) {
	conn, err := link.Accept(w, r)
	if err != nil {
		return nil, hello, false
	}
	if hello, err = conn.Receive(helloTimeout); err != nil || hello.Op != link.OpHello {
		_ = conn.Close()
		return nil, hello, false
	}
	return conn, hello, true
}

// ServeAddon serves the link of one process of a copy until it ends.
func (h *Host) ServeAddon(w http.ResponseWriter, r *http.Request) {
	client, _ := h.o.Keys.Lookup(r.Header.Get("Authorization"))
	c := h.Copy(client)
	if c == nil {
		http.Error(w, "the key doesn't belong to a worker running on this node", http.StatusUnauthorized)
		return
	}
	conn, hello, ok := acceptLink(w, r)
	if !ok {
		return
	}
	defer func() { _ = conn.Close() }()
	if !h.enter(func() {}) {
		return
	}
	defer h.wg.Done()
	if !c.addLink(conn, hello) {
		return
	}
	defer c.dropLink(conn)
	err := conn.Send(link.Message{Op: link.OpWelcome, Standby: c.isStandby(), TimeoutMS: c.settings.EventTimeoutMS})
	for err == nil {
		var m link.Message
		if m, err = conn.Receive(0); err == nil {
			c.handleAddon(conn, m)
		}
	}
}

// addLink reports false if the copy is over.
func (c *Copy) addLink(conn *link.Conn, hello link.Message) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end != nil {
		return false
	}
	c.links[conn] = false
	c.contacted = true
	c.hooked = hello.Lacks == ""
	return true
}

func (c *Copy) dropLink(conn *link.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.links, conn)
	if c.following {
		c.halt(end{why: "one of the worker's processes exited", vague: true})
	}
}

// handleAddon takes a message of an add-on.
func (c *Copy) handleAddon(conn *link.Conn, m link.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch m.Op {
	case link.OpReady:
		for _, shard := range m.Shards {
			if s := c.streams[shard]; s != nil {
				s.ready, s.busy = true, m.Busy
			}
		}
	case link.OpDone:
		c.counters.Thrown += m.Failed
		c.counters.Late += m.Late
		c.counters.TimedOut += m.TimedOut
		var timeout time.Duration
		if m.TimedOut > 0 {
			timeout = time.Duration(c.settings.EventTimeoutMS) * time.Millisecond
		}
		for _, pos := range m.Events {
			c.done(pos, timeout)
		}
		c.dirty.raise()
	case link.OpError:
		c.runs.fail(m.Event, m.Why)
	case link.OpLeave:
		c.links[conn], c.signaled = true, true
		if c.released {
			c.answerLeaves()
		}
	}
	c.wake.raise()
}

// answerLeaves lets the processes that have had a SIGTERM act on it. The lock is held.
func (c *Copy) answerLeaves() {
	for conn, waits := range c.links {
		if waits {
			c.links[conn] = false
			_ = conn.Send(link.Message{Op: link.OpLeft}) // if it fails, the process has ended
		}
	}
}
