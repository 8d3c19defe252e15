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
}

// AddLink takes an add-on's link after its hello. It reports false if the copy or the host is ending.
func (c *Copy) AddLink(conn Conn, hello link.Message) bool {
	if c.phase != serving || c.host.closed {
		return false
	}
	c.links = append(c.links, &addonLink{conn: conn})
	c.contacted, c.hooked = true, hello.Lacks == ""
	c.host.emit(Send{conn, link.Message{
		Op: link.OpWelcome, Standby: c.Standby && !c.served, TimeoutMS: c.settings.EventTimeoutMS,
	}})
	return true
}

// DropLink records that an add-on's link has ended.
func (c *Copy) DropLink(conn Conn) {
	c.links = slices.DeleteFunc(c.links, func(l *addonLink) bool { return l.conn == conn })
	if c.following {
		c.halt(end{why: "one of the worker's processes exited", vague: true})
	}
}

// Handle takes a message of an add-on.
func (c *Copy) Handle(conn Conn, m link.Message) {
	switch m.Op {
	case link.OpReady:
		for _, shard := range m.Shards {
			if s := c.stream(shard); s != nil {
				s.ready, s.busy = true, m.Busy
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
	case link.OpLeave:
		c.signaled = true
		for _, l := range c.links {
			l.waits = l.waits || l.conn == conn
		}
		if c.phase >= exiting {
			c.answerLeaves()
		}
	}
}

// answerLeaves lets the processes that have had a SIGTERM act on it.
func (c *Copy) answerLeaves() {
	for _, l := range c.links {
		if l.waits {
			l.waits = false
			c.host.emit(Send{l.conn, link.Message{Op: link.OpLeft}})
		}
	}
}
