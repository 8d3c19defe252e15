package protocol

import (
	"time"

	"github.com/botnode/botnode/worker/link"
)

// This file has the inputs that come from the add-ons of a worker's copy.

// AddLink takes an add-on's link after its hello. It reports false if the copy is stopping, or the host is closed.
func (c *WorkerCopy) AddLink(conn Conn, hello link.Message) bool {
	if !c.isServing() || c.host.closed {
		return false
	}
	c.addons.add(conn, hello)
	// If the copy's shards are spread over several clients, each of those has a cache of its own.
	if hasAllShards := len(hello.Shards) == len(c.Shards.IDs); hasAllShards {
		c.addons.maxMessages = hello.MaxMessages
	}
	c.life.processes.noteContact()
	welcome := link.Message{
		Op: link.OpWelcome, Standby: c.isWaitingStandby(), TimeoutMS: c.settings.EventTimeoutMS,
		LoadTimeoutMS: c.settings.LoadTimeoutMS, Process: hello.Process, KeepsOutput: c.host.KeepsOutput,
	}
	if c.isChild() {
		welcome.Copy = c.ID
	}
	c.host.emit(Send{conn, welcome})
	return true
}

// NoteEndOfLink records that the process has closed its link, and that no message of it is lost. DropLink follows.
func (c *WorkerCopy) NoteEndOfLink(conn Conn) { c.addons.link(conn).wasReadToItsEnd = true }

// DropLink records that an add-on's link has ended, which means that its process has. If the copy has begun to get
// events, and the program has not logged out, that stops the whole copy.
func (c *WorkerCopy) DropLink(conn Conn) {
	dropped := c.addons.link(conn)
	c.addons.remove(conn)
	if c.isChild() {
		c.family.childLinkEnded()
		return
	}
	if !c.cursor.isFollowing() || dropped.loggedOut {
		return
	}
	if c.life.login.isLoggedOut() {
		// Another process has logged out, so the copy is ending anyway. The process of this link finishes no more
		// events.
		c.life.endConnectionsOf(dropped)
		return
	}
	c.halt(causeDisconnected, "one of the worker's processes exited")
}

// Handle takes a message from an add-on. worker/link says what each message means.
func (c *WorkerCopy) Handle(conn Conn, m link.Message) {
	switch m.Op {
	case link.OpReady:
		c.handleReady(c.addons.link(conn), m)
	case link.OpDone:
		c.handleDone(m)
	case link.OpBegan, link.OpFinal, link.OpError:
		c.delivery.handleRunReport(m)
	case link.OpNoting:
		c.addons.link(conn).notesBegins = true
	case link.OpKeyed:
		c.addons.programUsesKeys = true
	case link.OpEnded:
		c.family.lastWords = exitOf(&m)
	case link.OpQuit:
		c.life.handleLogout(c.addons.link(conn), m)
	case link.OpIdle:
		c.delivery.pace.noteIdle(m.Events)
	case link.OpUsed:
		c.noteUse()
	case link.OpFinding, link.OpHazard:
		c.findings.add(m, c.warnsOfDatabase())
	case link.OpPaused:
		c.addons.link(conn).unansweredPauses--
	case link.OpOpen:
		c.addons.link(conn).conversations = &openConversations{waitsForUsers: m.Waits, timers: m.Timers}
	case link.OpTimers:
		c.addons.link(conn).noteTimers(millis(m.DueInMS), c.now())
	case link.OpLeave:
		c.handleSIGTERM(c.addons.link(conn))
	}
}

// handleReady records that the library has all guilds of some shards, and whether the program is still loading.
func (c *WorkerCopy) handleReady(from *addonLink, m link.Message) {
	for _, shard := range m.Shards {
		s := c.connections.ofShard(shard)
		if s == nil || s.over {
			continue
		}
		from.loggedOut = false
		s.link = from
		// A standby's add-on puts the program's loading off until the copy takes over.
		s.loading.beginsAtTakeover = m.Standby
		s.loading.set(m.Busy, c.now())
	}
}

func (c *WorkerCopy) handleDone(m link.Message) {
	c.NoteBegun(m.Began)
	c.reports.counters.Thrown += m.Failed
	c.reports.counters.Late += m.Late
	c.reports.counters.TimedOut += m.TimedOut
	var timeout time.Duration
	if m.TimedOut > 0 {
		timeout = millis(c.settings.EventTimeoutMS)
	}
	for _, pos := range m.Events {
		c.delivery.finish(pos, timeout)
	}
	c.reports.progressChanged = true
}

// handleSIGTERM has the copy drain. The process gets its signal when the copy's events have passed to the next copy.
func (c *WorkerCopy) handleSIGTERM(from *addonLink) {
	c.life.processes.gotSIGTERM = true
	from.awaitsLeft = true // the add-on keeps the signal from its program until it gets link.OpLeft
	if c.shutdown.phase >= exiting {
		c.life.releaseSIGTERMs()
	}
}
