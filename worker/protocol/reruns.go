package protocol

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/worker/link"
)

const (
	// blockedAfter is how long a program may leave a ping unanswered before the log says so.
	blockedAfter = 10 * time.Second
	// hungAfter is when it is restarted, unless an event may take longer.
	hungAfter = 5 * time.Minute
)

// rerun is what decides whether an unfinished event runs again in the next copy.
type rerun struct {
	// confirm means that the add-on tells when the event begins. That costs a message, so it is asked for only where
	// a crash must tell an event that ran from one that waited.
	confirm bool
	began   bool // its listeners are known to have been called
	final   bool // it has begun to wait for a user, has thrown, or ends the process
	early   bool // it may go on for long, so the cluster is told at once, in case the node dies
}

// noteRun takes an add-on's word about a running event.
func (c *Copy) noteRun(m link.Message) {
	i, ok := c.find(m.Event)
	if !ok || c.open[i].refused { // then its error is botnode's doing
		return
	}
	e := c.open[i]
	e.began = true
	e.final = e.final || m.Op != link.OpBegan
	c.dirty = true
	if m.Op == link.OpFinal && !e.early && !c.settings.KeepFinal && (!m.Exits || !c.onTrial) {
		e.early = true
		c.urgent = true
	}
}

// isLastRun reports whether the cluster is told that an event is finished, though it may still be running.
func (c *Copy) isLastRun(e *Event) bool {
	if c.settings.Reruns == link.RerunsAlways || c.plain || !c.confirms {
		return false
	}
	return e.early || e.final && c.phase != serving && (!c.onTrial || c.end.why == "") ||
		e.hasBegun() && (c.end.givesUp || c.settings.Reruns == link.RerunsNever)
}

func (e *Event) hasBegun() bool { return e.began || e.running && e.ping <= e.stream.pong && !e.confirm }

// giveUp stops the copy, and ends the events that have begun. Any of those before a blocked program's unanswered ping
// may be the one that blocks, so they all count as begun.
func (c *Copy) giveUp(why string) {
	blocked := c.host.at.Now-c.probedAt >= youngFor
	for _, e := range c.open {
		e.began = e.began || blocked && e.running && !e.confirm && e.ping <= c.probe
	}
	c.halt(end{why: why, givesUp: true})
}

// anyRunning reports whether a running event matches.
func (c *Copy) anyRunning(match func(*Event) bool) bool {
	return slices.ContainsFunc(c.open, func(e *Event) bool { return e.running && match(e) })
}

func (c *Copy) isSlow(e *Event) bool { return c.host.at.Now-e.begun >= youngFor }

func (c *Copy) owesPong() bool {
	return slices.ContainsFunc(c.streams, func(s *Stream) bool { return s.pong < c.probe })
}

func (c *Copy) isBlocked() bool { return c.blocked && c.owesPong() }

// checkBlocked pings a program that lingers or has a slow event, and notices when its event loop doesn't answer.
func (c *Copy) checkBlocked() {
	now := c.host.at.Now
	limit := millis(c.settings.EventTimeoutMS)
	if c.supervisor == nil || !c.following {
		return
	}
	unanswered := c.owesPong()
	switch silent := now - c.probedAt; {
	case !c.supervisor.fresh(c.host.at): // the program is paused
		c.probedAt = now
	case !unanswered && silent >= beatEvery && (c.lingers || c.anyRunning(c.isSlow)):
		c.probe = c.sendPing()
		c.probedAt = now
		c.blocked = false
	case !unanswered, silent < blockedAfter:
	case !c.blocked:
		c.blocked = true
		c.host.emit(Blocked{Copy: c.ID, For: silent})
	case silent >= max(limit, hungAfter):
		c.giveUp(fmt.Sprintf("the program was blocked for %v, and read no event; "+
			"if it needs that long, raise --worker-event-timeout", silent.Round(time.Second)))
	}
}
