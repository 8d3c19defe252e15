package protocol

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/worker/link"
)

// tracking is how the node learns that a worker has finished an event.
type tracking uint8

const (
	// trackedByAddon means that the add-on sends link.OpDone when an event's listeners have ended.
	trackedByAddon tracking = iota
	// trackedByPing is for a worker whose add-on did not load, or does not support its library. An event counts as
	// finished when the library has answered a later WebSocket ping. Such a worker can't hold or mute events.
	trackedByPing
)

// addons are the add-ons of a worker's copy. Each process that uses a Discord library has one, with its own link.
type addons struct {
	links    []*addonLink
	tracking tracking
	// haveAllHooks means that the add-on which connected last found all that it needs in the library.
	haveAllHooks bool
	// misfit is the result of WorkerCopy.AddonMisfit.
	misfit string
	// knowBeginsAndLogouts means that the add-on which connected last is new enough to report when an event's listeners
	// begin (link.OpBegan), and when the program logs out (link.OpQuit).
	knowBeginsAndLogouts bool
	// programUsesKeys means that a listener has asked for its event's key, and so was written to run again.
	programUsesKeys bool
	// maxMessages is how many messages the copy's library caches, or 0 if that is unknown.
	maxMessages int
}

// addonLink is the link to the add-on of one process.
type addonLink struct {
	conn Conn
	// process identifies the process. It is "" if the add-on can't pause or linger there.
	process string
	// awaitsLeft means that the process has had a SIGTERM, and waits for link.OpLeft before it acts on it.
	awaitsLeft bool
	// loggedOut means that the process has closed its Discord client on purpose.
	loggedOut bool
	// notesBegins means that the add-on tells of each event that begins, unasked but not at once: see link.OpNote.
	notesBegins bool
	// wasReadToItsEnd means that the process has closed the link, and that all its messages have been handled.
	wasReadToItsEnd bool
	// paused means that the last order to the process was link.OpPause. unansweredPauses counts the orders to pause
	// that the process has not confirmed yet.
	paused           bool
	unansweredPauses int
	// conversations is what the process has last reported as open while it lingers; nil before its first report.
	conversations *openConversations
	// tellsTimers means that the add-on answers link.OpDrain. timersDueAt is when the last of its timers is or was due.
	tellsTimers bool
	timersDueAt Time
}

// openConversations counts what a process's listeners have begun and not ended: waits for a user's answer, and timers.
type openConversations struct {
	waitsForUsers, timers int
}

func (a *addons) add(conn Conn, hello link.Message) {
	a.links = append(a.links, &addonLink{conn: conn, process: hello.Process, tellsTimers: hello.TellsTimers})
	a.haveAllHooks = hello.Lacks == ""
	a.knowBeginsAndLogouts = hello.Confirms
	a.misfit = describeMisfit(hello)
}

// AddonMisfit says what the copy loses because its library lacks something that the add-on relies on, or returns "".
func (c *WorkerCopy) AddonMisfit() string { return c.addons.misfit }

func describeMisfit(hello link.Message) string {
	switch {
	case hello.Lacks != "":
		return hello.Library + " lacks " + hello.Lacks + ", so a crash or a restart loses the events in progress, " +
			"caught errors aren't listed, and there is no standby"
	case len(hello.Limits) > 0:
		return hello.Library + " lacks " + strings.Join(hello.Limits, "; and ")
	}
	return ""
}

func (a *addons) remove(conn Conn) {
	a.links = slices.DeleteFunc(a.links, func(l *addonLink) bool { return l.conn == conn })
}

// link returns the link of a connection. For an unknown connection it returns a new link that is in no list, so that
// callers need no check.
func (a *addons) link(conn Conn) *addonLink {
	if i := slices.IndexFunc(a.links, func(l *addonLink) bool { return l.conn == conn }); i >= 0 {
		return a.links[i]
	}
	return &addonLink{}
}

// anyLink reports whether match is true for a link.
func (a *addons) anyLink(match func(*addonLink) bool) bool {
	return slices.ContainsFunc(a.links, match)
}

// chooseTracking is called at the program's first IDENTIFY. An add-on that has loaded has connected by then.
func (a *addons) chooseTracking() {
	a.tracking = trackedByPing
	if a.haveAllHooks {
		a.tracking = trackedByAddon
	}
}

// reportEvents reports whether the add-ons say when an event is finished.
func (a *addons) reportEvents() bool { return a.tracking == trackedByAddon }

// reportBeginsAndLogouts reports whether the add-ons say, besides when an event is finished, when the program logs out,
// and when an event begins. They report an event's beginning only if the node asks for that.
func (a *addons) reportBeginsAndLogouts() bool { return a.reportEvents() && a.knowBeginsAndLogouts }

// setPaused tells each process to pause, or to resume, its periodic jobs and ports, unless it was told so already.
func (a *addons) setPaused(h *Host, paused bool) {
	for _, l := range a.links {
		if l.process != "" && l.paused != paused {
			op := link.OpResume
			if paused {
				op = link.OpPause
				l.unansweredPauses++
			}
			h.emit(Send{l.conn, link.Message{Op: op}})
		}
		l.paused = paused
	}
}

// allHavePaused reports whether each process was told to pause, and has confirmed that.
func (a *addons) allHavePaused() bool {
	return !a.anyLink(func(l *addonLink) bool { return !l.paused || l.unansweredPauses > 0 })
}

// allCanLinger reports whether each add-on can linger.
func (a *addons) allCanLinger() bool {
	return !a.anyLink(func(l *addonLink) bool { return l.process == "" })
}

// conversations adds up what the processes have reported as open. complete means that each of them has reported.
func (a *addons) conversations() (sum openConversations, complete bool) {
	complete = true
	for _, l := range a.links {
		if l.conversations == nil {
			complete = false
			continue
		}
		sum.waitsForUsers += l.conversations.waitsForUsers
		sum.timers += l.conversations.timers
	}
	return sum, complete
}

// askForTimers has the add-ons report their timers from now on. Their first reports are awaited for a second at most.
func (a *addons) askForTimers(h *Host) {
	for _, l := range a.links {
		if l.tellsTimers {
			l.timersDueAt = h.at.Now + youngFor
			h.emit(Send{l.conn, link.Message{Op: link.OpDrain}})
		}
	}
}

// noteTimers takes a link.OpTimers.
func (l *addonLink) noteTimers(dueIn time.Duration, now Time) {
	if dueIn > 0 || l.timersDueAt > now {
		l.timersDueAt = now + dueIn
	}
}

func (a *addons) timersDueAt() (last Time) {
	for _, l := range a.links {
		last = max(last, l.timersDueAt)
	}
	return last
}

// sendAll sends a message without fields to each process.
func (a *addons) sendAll(h *Host, op string) {
	for _, l := range a.links {
		h.emit(Send{l.conn, link.Message{Op: op}})
	}
}

// releaseSIGTERMs tells each add-on that has caught a SIGTERM, and has kept it from its program so far, to let the
// program have the signal now.
func (a *addons) releaseSIGTERMs(h *Host) {
	for _, l := range a.links {
		if l.awaitsLeft {
			l.awaitsLeft = false
			h.emit(Send{l.conn, link.Message{Op: link.OpLeft}})
		}
	}
}

func (a *addons) closeAll(h *Host) {
	for _, l := range a.links {
		h.emit(Close{l.conn})
	}
}
