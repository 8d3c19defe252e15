package protocol

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A program may log out on purpose: a command restarts it, or it is a script that runs before the bot. Its copy then
// goes on without a connection, until the program logs in again or its processes have ended.

// quitWait is how long an add-on has to tell that its gateway connection was closed on purpose.
const quitWait = 250 * time.Millisecond

// logout is a program's last logout, until it has logged in again.
type logout struct {
	loggedOut bool
	byEvent   bool // an event has asked for it
	brokenAt  Time // when a connection has closed without one; 0 if none has
}

// quit takes an add-on's link.OpQuit.
func (c *Copy) quit(l *addonLink, m link.Message) {
	for _, pos := range m.Events {
		c.done(pos, 0)
	}
	if l.quit {
		return
	}
	l.quit = true
	c.urgent = true
	before := c.logout
	c.logout = logout{loggedOut: true, byEvent: m.Event != 0}
	switch others := slices.ContainsFunc(c.links, func(o *addonLink) bool { return !o.quit }); {
	case c.phase != serving:
	case !others:
		c.release(c.streams)
		c.streams = nil
		c.keyPrefix = ""
		c.following = false
		c.caughtUp = false
		c.started = c.host.at.Now
	case c.following && c.mayQuit(): // its shards have one cursor, so the other processes drain and end too
		c.release(slices.DeleteFunc(slices.Clone(c.streams), func(s *Stream) bool { return s.link != l }))
		c.draining = true
		c.last = true
	default:
		l.quit = false
		c.logout = before
	}
}

// release ends connections, and leaves their events to the next client. None of them has begun.
func (c *Copy) release(streams []*Stream) {
	for _, s := range streams {
		s.end()
	}
	for _, e := range c.open {
		if e.running && e.stream.over {
			e.running = false
			c.running--
		}
	}
}

// mayQuit is false for a program that quits right after its start. It would be restarted without a pause.
func (c *Copy) mayQuit() bool {
	return c.loggedOut && (c.byEvent || c.served && c.host.at.Now-c.activeAt >= healthyAfter)
}

// exitedOnPurpose reports whether the end of the copy's processes is no crash.
func (c *Copy) exitedOnPurpose() bool {
	return c.exit != "" && c.mayQuit() && (c.byEvent || strings.HasPrefix(c.exit, "exit status 0"))
}

// checkBroken stops a copy whose gateway connection has closed, unless that may still turn out to be a logout.
func (c *Copy) checkBroken() {
	if c.brokenAt != 0 && c.host.due(c.brokenAt+quitWait) {
		c.halt(end{why: whyDisconnected, vague: true})
	}
}

// isAcknowledged reports whether the state has all that the copy has finished, so that its cursor may be replaced.
func (c *Copy) isAcknowledged(consumer *fsm.Consumer) bool {
	own := c.ack().Progress
	return !c.served || consumer.Read >= own.Read &&
		!slices.ContainsFunc(consumer.Open, func(e fsm.OpenEvent) bool { return own.Finished(e.Pos) })
}
