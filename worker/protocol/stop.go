package protocol

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errpattern"
	"github.com/botnode/botnode/worker/link"
)

// phase is how far a copy is with its end. It only rises, and each is named for what the copy waits for.
type phase uint8

const (
	serving      phase = iota // for a reason to stop
	halted                    // for the next step
	closingLinks              // for what a crashed copy's links still tell
	remembering               // for the answers to its requests
	acking                    // for its last progress to commit
	stopping                  // for CopyStopping to commit, which passes its events on
	exiting                   // for its processes to end
	removing                  // for CopyGone to commit
	idling                    // a replaced client, for the end of its successor
	over
)

// end is why a copy stops.
type end struct {
	why      string // empty if it was planned
	vague    bool   // the supervisor will know a better reason
	removed  bool   // the state has dropped the copy
	timedOut bool   // it hasn't got ready, and only its output can tell why
	// blameless means that neither the program nor an event is the cause.
	blameless bool
	givesUp   bool     // the events that have begun don't run again
	suspects  []uint64 // the events that a crash counts against
	last      []uint64 // the unfinished events that don't run again
	failed    bool     // it had not run for long
	ordered   bool     // the supervisor has been told to stop it
}

const whyRemoved = "the cluster no longer lists this worker process, usually because its node stopped responding"

const whyDisconnected = "the worker's gateway connection closed"

const (
	// healthyAfter is how long a copy must have served for its crash not to count against its supervisor.
	healthyAfter = 5 * time.Second
	// linksWait is how long the links of a crashed copy are read on: they may still tell of finished events.
	linksWait = 20 * time.Millisecond
	// ownExitWait is how long a program that is ending by itself may do so before it gets botnode's SIGTERM. That
	// would hide the exit status of `npm start`, or interrupt the handler of a SIGTERM from elsewhere.
	ownExitWait = 2 * time.Second
)

// halt begins to stop the copy. The first reason counts.
func (c *Copy) halt(e end) {
	if c.phase != serving {
		return
	}
	if c.supervisor == nil { // a client may come and go as it likes
		e.why = ""
	}
	c.end = e
	c.phase = halted
	c.host.cancel(c.lazyAck, c.urgentAck, c.update)
	c.host.emit(Halted{c.ID})
}

// Fail stops the copy for a reason that its operator has to know.
func (c *Copy) Fail(why string) { c.halt(end{why: why}) }

// ended records that no process of the copy is left. own means that the program itself may be the cause.
func (c *Copy) ended(how string, own bool) {
	if c.exit != "" {
		return
	}
	if !c.contacted && own {
		how += explainNoContact(how)
	}
	c.halt(end{why: how, blameless: !own})
	c.exit = how
}

// failedLogin matches the last words of a program that has taken its key to Discord itself.
var failedLogin = regexp.MustCompile(`(?i)(invalid|improper) token|TokenInvalid|\b401\b|discord\.com`)

// explainNoContact returns what to add to the end of a program that never came to the node.
func explainNoContact(how string) string {
	if failedLogin.MatchString(how) {
		return " (botnode's add-on didn't load: keep NODE_OPTIONS and PYTHONPATH, and don't bundle discord.js)"
	}
	return " (before the program connected to the node)"
}

// waits reports whether a copy that stops has to stay in its phase.
func (c *Copy) waits(state *fsm.State) bool {
	switch c.phase {
	case closingLinks: // other processes of the copy may live on
		return c.end.why != "" && len(c.links) > 0 && !c.host.due(c.since+linksWait)
	case remembering:
		return c.call.pending()
	case acking: // the report of a removed copy has no effect, and would wait for files that are no longer its own
		_, there := consumerOf(state, c.Ref).Copy(c.ID)
		return there && !c.host.committed(c.call)
	case stopping, removing:
		return !c.host.committed(c.call)
	case exiting:
		return c.endProcesses()
	case idling:
		// A replaced client stays connected, without events, while another one is active. If it were disconnected, it
		// would identify again and replace the other.
		_, other := consumerOf(state, c.Ref).Active()
		return c.supervisor == nil && !c.end.removed && other && len(c.streams) > 0
	}
	return c.phase == over
}

// nextPhase begins the next phase of a copy that stops.
func (c *Copy) nextPhase(state *fsm.State) {
	h, e := c.host, &c.end
	c.phase++
	c.since = h.at.Now
	c.call = nil
	switch c.phase {
	case closingLinks:
		if e.removed && c.supervisor != nil {
			c.supervisor.send(link.Message{Op: link.OpStop, Copy: c.ID, Kill: true, Why: e.why})
		}
	case remembering:
		c.judgeEnd()
		c.call = &Call{}
		h.emit(Remember{c.call, c.ID})
	case acking:
		e.suspects, e.last = c.suspects(), c.lastRuns()
		if c.served {
			c.call = h.propose(c.ack())
		}
	case stopping:
		c.call = h.propose(&fsm.UpdateCopy{
			ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyStopping, Why: e.why, Failed: e.failed, Suspects: e.suspects,
		})
	case exiting:
		c.answerLeaves()
	case removing:
		c.releaseVoice(state)
		h.emit(Exited{Copy: c.ID, Why: c.why(), Suspects: e.suspects, Last: e.last, Blameless: e.blameless})
		gone := &fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyGone}
		if e.vague || e.timedOut {
			gone.Why = c.why()
		}
		c.call = h.propose(gone)
	case idling:
		h.emit(Gone{Copy: c.ID, Why: c.why()})
		h.Forget(c.ID)
		if s := c.supervisor; s != nil {
			s.copies = slices.DeleteFunc(s.copies, func(other *Copy) bool { return other == c })
			h.again()
		}
	case over:
		c.disconnect()
	}
}

// judgeEnd decides whether the copy has failed.
func (c *Copy) judgeEnd() {
	e, s := &c.end, c.supervisor
	if s == nil {
		return
	}
	if c.exitedOnPurpose() {
		e.why = ""
		e.vague = false
	}
	// The crash of a lingering copy must not take the offer away, which would send a deploy to another node.
	e.failed = e.why != "" && !e.blameless && !c.lingered && (!c.served || c.host.at.Now-c.activeAt < healthyAfter)
	s.recovered = s.recovered || c.served && !e.failed
}

// why returns the best reason for the copy's end; "" if it was planned.
func (c *Copy) why() string {
	if c.end.vague {
		return cmp.Or(c.exit, c.end.why)
	}
	if c.end.timedOut && c.lastLines != "" {
		return c.end.why + errpattern.LastLines + c.lastLines
	}
	return c.end.why
}

// suspects returns the events that a crash counts against.
func (c *Copy) suspects() (positions []uint64) {
	if c.end.why == "" || c.end.blameless || c.plain {
		return nil
	}
	alone := c.runsAlone()
	for _, e := range c.open {
		if e.running && (e.began || !e.confirm) && !c.isLastRun(e) && (!alone || e == c.young[0]) {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}

func (c *Copy) lastRuns() (positions []uint64) {
	for _, e := range c.open {
		if e.running && c.isLastRun(e) {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}

// endProcesses has the supervisor end the copy. It reports whether a process is left.
func (c *Copy) endProcesses() (left bool) {
	if c.supervisor == nil || c.exit != "" {
		return false
	}
	ending := c.signaled && !c.mustNotSave() || c.end.vague || c.loggedOut
	if !c.end.ordered && (!ending || c.host.due(c.since+ownExitWait)) {
		c.end.ordered = true
		c.supervisor.send(link.Message{Op: link.OpStop, Copy: c.ID, Why: c.end.why, Kill: c.mustNotSave()})
	}
	return true
}

// abort leaves out what needs the cluster or the supervisor.
func (c *Copy) abort() {
	c.halt(end{blameless: true})
	if c.phase < removing {
		c.host.emit(Exited{Copy: c.ID, Why: c.why(), Suspects: c.suspects(), Blameless: c.end.blameless})
	}
	if c.phase < idling {
		c.host.emit(Gone{Copy: c.ID, Why: c.why()})
	}
	c.phase = over
	c.disconnect()
}

// disconnect closes what is left of the copy's connections.
func (c *Copy) disconnect() {
	for _, l := range c.links {
		c.host.emit(Close{l.conn})
	}
	for _, s := range c.streams {
		s.end()
	}
}
