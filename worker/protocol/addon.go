package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/worker/link"
)

// addonLink is the link of one process of a copy.
type addonLink struct {
	conn  Conn
	waits bool // for the answer to its leave
	quit  bool // its program has logged out

	process     string       // "" if the add-on can't pause or linger
	paused      bool         // as it was last told
	unconfirmed int          // pauses without an answer
	open        link.Message // its last link.OpOpen
}

// AddLink takes an add-on's link after its hello. It reports false if the copy or the host is ending.
func (c *Copy) AddLink(conn Conn, hello link.Message) bool {
	if c.phase != serving || c.host.closed {
		return false
	}
	c.links = append(c.links, &addonLink{conn: conn, process: hello.Process})
	c.contacted = true
	c.hooked = hello.Lacks == ""
	c.confirms = hello.Confirms
	c.host.emit(Send{conn, link.Message{
		Op: link.OpWelcome, Standby: c.Standby && !c.served, TimeoutMS: c.settings.EventTimeoutMS,
		LoadTimeoutMS: c.settings.LoadTimeoutMS, Process: hello.Process,
	}})
	return true
}

// DropLink records that an add-on's link has ended.
func (c *Copy) DropLink(conn Conn) {
	quit := c.link(conn).quit
	c.links = slices.DeleteFunc(c.links, func(l *addonLink) bool { return l.conn == conn })
	if c.following && !quit && !c.loggedOut {
		c.halt(end{why: "one of the worker's processes exited", vague: true})
	}
}

// link returns the link of a connection, or one that belongs to no copy.
func (c *Copy) link(conn Conn) *addonLink {
	if i := slices.IndexFunc(c.links, func(l *addonLink) bool { return l.conn == conn }); i >= 0 {
		return c.links[i]
	}
	return &addonLink{}
}

// Handle takes a message of an add-on.
func (c *Copy) Handle(conn Conn, m link.Message) {
	switch m.Op {
	case link.OpReady:
		for _, shard := range m.Shards {
			if s := c.stream(shard); s != nil && !s.over {
				s.ready = true
				s.link = c.link(conn)
				s.link.quit = false
				s.loadsAtTakeover = m.Standby
				s.setLoading(m.Busy)
			}
		}
	case link.OpDone:
		c.counters.Thrown += m.Failed
		c.counters.Late += m.Late
		c.counters.TimedOut += m.TimedOut
		var timeout time.Duration
		if m.TimedOut > 0 {
			timeout = millis(c.settings.EventTimeoutMS)
		}
		for _, pos := range m.Events {
			c.done(pos, timeout)
		}
		c.dirty = true
	case link.OpBegan, link.OpFinal, link.OpError:
		c.noteRun(m)
	case link.OpQuit:
		c.quit(c.link(conn), m)
	case link.OpIdle:
		c.pace.remove(m.Events)
	case link.OpUsed:
		c.NoteUse()
	case link.OpFinding, link.OpHazard:
		c.addFinding(m)
	case link.OpPaused:
		c.link(conn).unconfirmed--
	case link.OpOpen:
		c.link(conn).open = m
	case link.OpLeave:
		c.signaled = true
		c.link(conn).waits = true
		if c.phase >= exiting {
			c.answerLeaves()
		}
	}
}

// answerLeaves lets the processes that have had a SIGTERM act on it.
func (c *Copy) answerLeaves() {
	for _, l := range c.links {
		if l.waits && !c.mustNotSave() {
			l.waits = false
			c.host.emit(Send{l.conn, link.Message{Op: link.OpLeft}})
		}
	}
}
