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
	// settledAfter is how long a copy must have served until its node counts as one on which the program works. It
	// spans the usual timeouts of a connection to a database.
	settledAfter = time.Minute
	// linksWait is how long the links of a crashed copy are still read. They may have reports of finished events left.
	linksWait = 20 * time.Millisecond
	// ownExitWait is how long a program that is ending by itself may take before it gets botnode's SIGTERM. The signal
	// would hide the exit status of `npm start`, or interrupt the handler of a SIGTERM that came from elsewhere.
	ownExitWait = 2 * time.Second
)

// verdict is what the cluster is told about the end of a worker's copy.
type verdict struct {
	// failedStart means that the program has failed before it had served for healthyAfter. The supervisor's offer is
	// then paused or taken away for a while.
	failedStart bool
	// suspects are the positions of the events that the crash counts against.
	suspects []uint64
	// lastRuns are the positions of the unfinished events that don't run again.
	lastRuns []uint64
	// interrupted are those of lastRuns that the bot's owner is told of, and the events that a logout has cut short.
	interrupted []uint64
}

// staysInPhase reports whether a copy that stops has to wait in its current phase.
func (l *lifecycle) staysInPhase(state *fsm.State) bool {
	s := &l.shutdown
	switch s.phase {
	case closingLinks: // the wait is bounded, since other processes of the copy may live on and keep their links
		if l.copy.family.anyChild(func(child *WorkerCopy) bool { return child.shutdown.phase < exiting }) {
			return true // the children have to report their last progress first
		}
		return s.isUnplanned() && len(l.addons.links) > 0 && !l.host.due(s.since+linksWait)
	case remembering:
		return s.call.pending() && !l.awaitsDiscordInVain(state)
	case acking:
		return l.awaitsLastAck(state)
	case stopping:
		return !l.host.committed(s.call) || l.staysForOtherParts(state)
	case removing:
		return !l.host.committed(s.call)
	case exiting:
		l.endProcesses()
		return !l.processes.haveEnded()
	}
	return s.phase == over
}

// nextPhase begins the next phase of a copy that stops.
func (l *lifecycle) nextPhase(state *fsm.State) {
	h := l.host
	s := &l.shutdown
	switch s.phase {
	case halted:
		s.enter(closingLinks, l.now())
		l.copy.delivery.closeAllowance()
		if s.cause == causeRemoved && !l.copy.isChild() { // another copy may be running already
			l.supervisor.send(link.Message{Op: link.OpStop, Copy: l.ID, Kill: true, Why: s.why})
		}
	case closingLinks:
		s.enter(remembering, l.now())
		l.judgeEnd()
		l.copy.delivery.countDoubtfulAsBegun()
		s.call = &Call{}
		h.emit(Remember{s.call, l.ID})
	case remembering:
		s.enter(acking, l.now())
		l.verdict.suspects = l.suspects()
		l.verdict.lastRuns = l.copy.delivery.rerunPolicy().lastRuns(&l.events)
		l.verdict.interrupted = l.interruptedEvents()
		l.copy.interactions.updateAwaited()
		l.copy.interactions.dropAwaitedOfNextCopy()
		l.copy.interactions.awaited.noteInterrupted(l.verdict.interrupted)
		if l.status.hasServed && !l.copy.family.isManager {
			s.call = h.propose(l.copy.ack())
		}
	case acking:
		s.enter(stopping, l.now())
		s.call = h.propose(&fsm.UpdateCopy{
			ConsumerRef: l.Ref, ID: l.ID, State: fsm.CopyStopping,
			Why: s.why, Failed: l.verdict.failedStart, Suspects: l.verdict.suspects, Ending: l.ending(),
		})
	case stopping:
		s.enter(exiting, l.now())
		l.releaseSIGTERMs()
		if l.copy.isChild() {
			h.stepAgain() // the parent may have waited for this
		}
	case exiting:
		s.enter(removing, l.now())
		l.copy.voice.release(state)
		s.call = l.reportExit()
	default:
		s.enter(over, l.now())
		h.emit(Gone{Copy: l.ID, Why: l.explainEnd()})
		h.Forget(l.ID)
		isThisCopy := func(other *WorkerCopy) bool { return other == l.copy }
		l.supervisor.copies = slices.DeleteFunc(l.supervisor.copies, isThisCopy)
		if l.copy.isChild() {
			l.copy.family.leave()
		}
		h.stepAgain() // the supervisor may have waited for this copy's end
		l.disconnect()
	}
}

// judgeEnd decides whether the copy's end counts as a failed start.
func (l *lifecycle) judgeEnd() {
	if l.exitedOnPurpose() {
		l.shutdown.markPlanned()
	}
	endedEarly := !l.status.hasServedFor(healthyAfter, l.now())
	// The crash of a lingering copy must not take the supervisor's offer away: that would send a deploy to another
	// node.
	l.verdict.failedStart = l.shutdown.blamesProgram() && endedEarly && !l.copy.lingering.hasBegun()
	if o := l.supervisor.offererOf(l.Ref); o != nil && l.status.hasServed && !l.verdict.failedStart {
		o.backoff.noteHealthyCopy()
	}
}

// suspects returns the positions of the events that a crash counts against.
func (l *lifecycle) suspects() []uint64 {
	if !l.shutdown.blamesProgram() || !l.addons.reportEvents() {
		return nil
	}
	return l.copy.delivery.rerunPolicy().suspects(&l.events, l.now())
}

// interruptedEvents returns the positions of the events whose listeners the copy's end cuts short for good. A planned
// end doesn't count for a listener that waits for a user: each restart ends some menus that nobody uses.
func (l *lifecycle) interruptedEvents() []uint64 {
	positions := slices.DeleteFunc(slices.Clone(l.verdict.lastRuns), func(pos uint64) bool {
		return l.events.at(pos).rerun.waitsForUser && !l.shutdown.isUnplanned()
	})
	for _, e := range l.login.unfinished {
		positions = append(positions, e.Pos)
	}
	return positions
}

// ending returns what the cluster is told with fsm.CopyStopping.
func (l *lifecycle) ending() fsm.Ending {
	// A supervisor that loses its link kills its copies, and the node may notice that first.
	hasLostSupervisor := l.supervisor.linkState != linkOpen
	hasOutsideCause := l.shutdown.cause == causeOutside || hasLostSupervisor
	crashedSoon := l.shutdown.blamesProgram() && !l.status.hasServedFor(settledAfter, l.now())
	return fsm.Ending{
		Interrupted:  uint64(len(l.verdict.interrupted)),
		Blameless:    l.shutdown.isUnplanned() && (hasOutsideCause || l.copy.hasCrashedOverDiscord()),
		IsShortLived: crashedSoon && !l.copy.lingering.hasBegun(),
		IsLost:       l.shutdown.isUnplanned() && hasLostSupervisor,
	}
}

// releaseSIGTERMs lets the programs have the SIGTERMs that their add-ons have kept from them during the drain. It
// doesn't if the copy has to be killed instead, so that its program can't save outdated data (mustNotSave).
func (l *lifecycle) releaseSIGTERMs() {
	if !l.mustNotSave() {
		l.addons.releaseSIGTERMs(l.host)
	}
}

// staysForOtherParts reports whether the process of a spread manager or of a part, which has finished its own events,
// stays because another part's last events may call it.
func (l *lifecycle) staysForOtherParts(state *fsm.State) bool {
	_, isListed := consumerOf(state, l.Ref).Copy(l.ID)
	if !isListed || !l.status.hasServed || l.copy.isChild() || l.shutdown.isUnplanned() || l.processes.haveEnded() {
		return false
	}
	b := state.Bot(l.Ref.Bot)
	return b.AnyPartDrains() && state.AllPartsEnd(b)
}

// endProcesses tells the supervisor, once, to end the copy's processes.
func (l *lifecycle) endProcesses() {
	if l.copy.isChild() && !l.processes.haveEnded() {
		l.copy.family.endChild()
		return
	}
	if l.processes.haveEnded() {
		return
	}
	// mustNotSave means that the program has only outdated data, and is killed so that it can't save that data.
	actsOnSIGTERM := l.processes.gotSIGTERM && !l.mustNotSave()
	isEndingByItself := actsOnSIGTERM || l.shutdown.cause == causeDisconnected || l.login.isLoggedOut()
	if isEndingByItself && !l.host.due(l.shutdown.since+ownExitWait) {
		return
	}
	l.tellToStop()
}

// tellToStop has the supervisor signal the copy's processes, unless it was told so already.
func (l *lifecycle) tellToStop() {
	if l.processes.toldToStop {
		return
	}
	l.processes.toldToStop = true
	l.supervisor.send(link.Message{Op: link.OpStop, Copy: l.ID, Why: l.shutdown.why, Kill: l.mustNotSave()})
}

// reportExit tells the caller and the cluster that the copy's processes have ended, and returns the proposal.
func (l *lifecycle) reportExit() *Call {
	cause := l.shutdown.cause
	l.host.emit(Exited{
		Copy: l.ID, Why: l.explainEnd(), Suspects: l.verdict.suspects, Last: l.verdict.lastRuns,
		Interrupted: l.verdict.interrupted, Blameless: cause == causeOutside, WasRemoved: cause == causeRemoved,
	})
	gone := &fsm.UpdateCopy{ConsumerRef: l.Ref, ID: l.ID, State: fsm.CopyGone}
	// For these two causes, the processes' exit status or last output explains the end better than the reason that was
	// sent with fsm.CopyStopping.
	if cause == causeDisconnected || cause == causeStartTimeout {
		gone.Why = l.explainEnd()
	}
	return l.host.propose(gone)
}

// explainEnd returns the best known reason for the copy's end; "" if the end was planned.
func (l *lifecycle) explainEnd() string {
	s := &l.shutdown
	exit := &l.processes.exit
	if s.why == whyDisconnected && l.processes.toldToStop && exit.description != "" {
		// The cause comes first, since the program's last lines end the description, and are cut off for some readers.
		return s.why + ", so botnode told it to stop: " + exit.description
	}
	if s.cause == causeDisconnected {
		return cmp.Or(exit.description, s.why)
	}
	if s.cause == causeStartTimeout && exit.lastLines != "" {
		return s.why + errpattern.LastLines + exit.lastLines
	}
	return s.why
}

// abort ends the copy at once, and leaves out the phases that need the cluster or the supervisor.
func (l *lifecycle) abort() {
	l.halt(causeOutside, "")
	if l.shutdown.phase < removing {
		l.host.emit(Exited{
			Copy: l.ID, Why: l.explainEnd(), Suspects: l.suspects(), Blameless: l.shutdown.cause == causeOutside,
		})
	}
	l.host.emit(Gone{Copy: l.ID, Why: l.explainEnd()})
	l.shutdown.phase = over
	l.disconnect()
}

// disconnect closes the links and gateway connections that the copy still has.
func (l *lifecycle) disconnect() {
	l.addons.closeAll(l.host)
	l.connections.endAll()
}

// giveUp stops the copy without waiting for its running events. Those that have begun don't run again.
func (l *lifecycle) giveUp(why string) {
	// The node pings a program that has a slow event, and l.probe has the last such ping. A program whose event loop is
	// blocked doesn't answer, so the node can't tell which events it has read. Any event that was sent before the ping
	// may be the one that blocks it, so those events count as begun.
	//
	// A ping that is less than a second old (youngFor) is no sign of a block yet. Whether an older ping has its answer
	// needn't be checked: if it has, the same events count as begun anyway (hasBegun).
	if mayBeBlocked := l.now()-l.probe.sentAt >= youngFor; mayBeBlocked {
		for _, e := range l.events.all {
			sentBeforePing := e.nextPing <= l.probe.ping
			// If the add-on was asked to confirm the event's beginning at once, only its confirmation counts.
			if e.isRunning() && !e.rerun.confirmsAtOnce && sentBeforePing {
				e.rerun.raise(runBegun)
			}
		}
	}
	l.halt(causeGivenUp, why)
	l.shutdown.lacksDiscord = cmp.Or(l.copy.family.parent, l.copy).life.lacksDiscord
}
