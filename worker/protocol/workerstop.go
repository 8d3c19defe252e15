package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/worker/link"
)

// This file takes a worker's copy, which is one run of its program, through the phases of its shutdown. In order:
//
// closingLinks reads the last reports of a crashed program. remembering stores Discord's answers to its requests, so
// that the next run doesn't repeat them. acking commits which events are finished. stopping tells the cluster, which
// passes the unfinished events to the next copy. exiting ends the processes, and removing takes the copy out of the
// replicated state.
//
// nextPhase begins a phase, usually with an action, s.call. staysInPhase then waits for that action's end.

const (
	// healthyAfter is how long a copy must have served until a crash no longer counts as a failed start.
	healthyAfter = 5 * time.Second
	// linksWait is how long the links of a crashed copy are still read. They may have reports of finished events left.
	linksWait = 20 * time.Millisecond
	// ownExitWait is how long a program that is ending by itself may take before it gets botnode's SIGTERM. The signal
	// would hide the exit status of `npm start`, or interrupt the handler of a SIGTERM that came from elsewhere.
	ownExitWait = 2 * time.Second
)

// verdict is what the cluster is told about the end of a worker's copy.
type verdict struct {
	// failedStart means that the program has failed before it had served for healthyAfter. The supervisor's offer is
	// then taken away for a while, so that another supervisor is tried.
	failedStart bool
	// suspects are the positions of the events that the crash counts against.
	suspects []uint64
	// lastRuns are the positions of the unfinished events that don't run again.
	lastRuns []uint64
	// interrupted are those of lastRuns that the bot's owner is told of, and the events that a logout has cut short.
	interrupted []uint64
}

// staysInPhase reports whether a copy that stops has to wait in its current phase.
func (c *WorkerCopy) staysInPhase(state *fsm.State) bool {
	s := &c.shutdown
	switch s.phase {
	case closingLinks: // the wait is bounded, since other processes of the copy may live on and keep their links
		if c.anyChild(func(child *WorkerCopy) bool { return child.shutdown.phase < exiting }) {
			return true // the children have to report their last progress first
		}
		return s.isUnplanned() && len(c.addons.links) > 0 && !c.host.due(s.since+linksWait)
	case remembering:
		return s.call.pending()
	case acking:
		return c.awaitsLastAck(state)
	case stopping:
		return !c.host.committed(s.call) || c.staysForOtherParts(state)
	case removing:
		return !c.host.committed(s.call)
	case exiting:
		c.endProcesses()
		return !c.processes.haveEnded()
	}
	return s.phase == over
}

// nextPhase begins the next phase of a copy that stops.
func (c *WorkerCopy) nextPhase(state *fsm.State) {
	h := c.host
	s := &c.shutdown
	switch s.phase {
	case halted:
		s.enter(closingLinks, c.now())
		c.closeAllowance()
		if s.cause == causeRemoved && !c.isChild() { // another copy may be running already
			c.supervisor.send(link.Message{Op: link.OpStop, Copy: c.ID, Kill: true, Why: s.why})
		}
	case closingLinks:
		s.enter(remembering, c.now())
		c.judgeEnd()
		c.countDoubtfulAsBegun()
		s.call = &Call{}
		h.emit(Remember{s.call, c.ID})
	case remembering:
		s.enter(acking, c.now())
		c.verdict.suspects = c.suspects()
		c.verdict.lastRuns = c.rerunPolicy().lastRuns(&c.events)
		c.verdict.interrupted = c.interruptedEvents()
		c.updateAwaited()
		c.dropAwaitedOfNextCopy()
		if state.Rules >= fsm.RulesInterruptions {
			c.awaited.noteInterrupted(c.verdict.interrupted)
		}
		if c.status.hasServed && !c.family.isManager {
			s.call = h.propose(c.ack())
		}
	case acking:
		s.enter(stopping, c.now())
		s.call = h.propose(&fsm.UpdateCopy{
			ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyStopping,
			Why: s.why, Failed: c.verdict.failedStart, Suspects: c.verdict.suspects, Ending: c.ending(state),
		})
	case stopping:
		s.enter(exiting, c.now())
		c.releaseSIGTERMs()
		if c.isChild() {
			h.stepAgain() // the parent may have waited for this
		}
	case exiting:
		s.enter(removing, c.now())
		c.releaseVoice(state)
		s.call = c.reportExit()
	default:
		s.enter(over, c.now())
		h.emit(Gone{Copy: c.ID, Why: c.explainEnd()})
		h.Forget(c.ID)
		c.supervisor.copies = slices.DeleteFunc(c.supervisor.copies, func(other *WorkerCopy) bool { return other == c })
		if c.isChild() {
			c.leaveFamily()
		}
		h.stepAgain() // the supervisor may have waited for this copy's end
		c.disconnect()
	}
}

// judgeEnd decides whether the copy's end counts as a failed start.
func (c *WorkerCopy) judgeEnd() {
	if c.exitedOnPurpose() {
		c.shutdown.markPlanned()
	}
	endedEarly := !c.status.hasServedFor(healthyAfter, c.now())
	// The crash of a lingering copy must not take the supervisor's offer away: that would send a deploy to another
	// node.
	c.verdict.failedStart = c.shutdown.blamesProgram() && endedEarly && !c.lingering.hasBegun()
	if o := c.supervisor.offererOf(c.Ref); o != nil && c.status.hasServed && !c.verdict.failedStart {
		o.backoff.noteHealthyCopy()
	}
}

// suspects returns the positions of the events that a crash counts against.
func (c *WorkerCopy) suspects() []uint64 {
	if !c.shutdown.blamesProgram() || !c.addons.reportEvents() {
		return nil
	}
	return c.rerunPolicy().suspects(&c.events, c.now())
}

// interruptedEvents returns the positions of the events whose listeners the copy's end cuts short for good. A planned
// end doesn't count for a listener that waits for a user: each restart ends some menus that nobody uses.
func (c *WorkerCopy) interruptedEvents() []uint64 {
	positions := slices.DeleteFunc(slices.Clone(c.verdict.lastRuns), func(pos uint64) bool {
		return c.events.at(pos).rerun.waitsForUser && !c.shutdown.isUnplanned()
	})
	for _, e := range c.login.unfinished {
		positions = append(positions, e.Pos)
	}
	return positions
}

// ending returns what the cluster is told with fsm.CopyStopping, if its rules have that.
func (c *WorkerCopy) ending(state *fsm.State) fsm.Ending {
	if state.Rules < fsm.RulesInterruptions {
		return fsm.Ending{}
	}
	// A supervisor that loses its link kills its copies, and the node may notice that first.
	hasOutsideCause := c.shutdown.cause == causeOutside || c.supervisor.linkState != linkOpen
	return fsm.Ending{
		Interrupted: uint64(len(c.verdict.interrupted)),
		Blameless:   c.shutdown.isUnplanned() && (hasOutsideCause || c.hasCrashedOverDiscord()),
	}
}

// releaseSIGTERMs lets the programs have the SIGTERMs that their add-ons have kept from them during the drain. It
// doesn't if the copy has to be killed instead, so that its program can't save outdated data (mustNotSave).
func (c *WorkerCopy) releaseSIGTERMs() {
	if !c.mustNotSave() {
		c.addons.releaseSIGTERMs(c.host)
	}
}

// staysForOtherParts reports whether the process of a spread manager or of a part, which has finished its own events,
// stays because another part's last events may call it.
func (c *WorkerCopy) staysForOtherParts(state *fsm.State) bool {
	_, isListed := consumerOf(state, c.Ref).Copy(c.ID)
	if !isListed || !c.status.hasServed || c.isChild() || c.shutdown.isUnplanned() || c.processes.haveEnded() {
		return false
	}
	b := state.Bot(c.Ref.Bot)
	return b.AnyPartDrains() && b.WholeWorkerEnds()
}

// endProcesses tells the supervisor, once, to end the copy's processes.
func (c *WorkerCopy) endProcesses() {
	if c.isChild() && !c.processes.haveEnded() {
		c.endChild()
		return
	}
	if c.processes.haveEnded() || c.processes.toldToStop {
		return
	}
	// mustNotSave means that the program has only outdated data, and is killed so that it can't save that data.
	actsOnSIGTERM := c.processes.gotSIGTERM && !c.mustNotSave()
	isEndingByItself := actsOnSIGTERM || c.shutdown.cause == causeDisconnected || c.login.isLoggedOut()
	if isEndingByItself && !c.host.due(c.shutdown.since+ownExitWait) {
		return
	}
	c.processes.toldToStop = true
	c.supervisor.send(link.Message{Op: link.OpStop, Copy: c.ID, Why: c.shutdown.why, Kill: c.mustNotSave()})
}

// reportExit tells the caller and the cluster that the copy's processes have ended, and returns the proposal.
func (c *WorkerCopy) reportExit() *Call {
	cause := c.shutdown.cause
	c.host.emit(Exited{
		Copy: c.ID, Why: c.explainEnd(), Suspects: c.verdict.suspects, Last: c.verdict.lastRuns,
		Interrupted: c.verdict.interrupted, Blameless: cause == causeOutside, WasRemoved: cause == causeRemoved,
	})
	gone := &fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyGone}
	// For these two causes, the processes' exit status or last output explains the end better than the reason that was
	// sent with fsm.CopyStopping.
	if cause == causeDisconnected || cause == causeStartTimeout {
		gone.Why = c.explainEnd()
	}
	return c.host.propose(gone)
}

// explainEnd returns the best known reason for the copy's end; "" if the end was planned.
func (c *WorkerCopy) explainEnd() string {
	s := &c.shutdown
	exit := &c.processes.exit
	if s.cause == causeDisconnected {
		return cmp.Or(exit.description, s.why)
	}
	if s.cause == causeStartTimeout && exit.lastLines != "" {
		return s.why + errpattern.LastLines + exit.lastLines
	}
	return s.why
}

// abort ends the copy at once, and leaves out the phases that need the cluster or the supervisor.
func (c *WorkerCopy) abort() {
	c.halt(causeOutside, "")
	if c.shutdown.phase < removing {
		c.host.emit(Exited{
			Copy: c.ID, Why: c.explainEnd(), Suspects: c.suspects(), Blameless: c.shutdown.cause == causeOutside,
		})
	}
	c.host.emit(Gone{Copy: c.ID, Why: c.explainEnd()})
	c.shutdown.phase = over
	c.disconnect()
}

// disconnect closes the links and gateway connections that the copy still has.
func (c *WorkerCopy) disconnect() {
	c.addons.closeAll(c.host)
	c.connections.endAll()
}
