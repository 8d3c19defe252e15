package protocol

import (
	"time"

	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
)

// This file decides which of the events that a copy (one run of a worker's program) leaves unfinished run again in the
// next copy. By default those are only the events that haven't begun. With link.RerunsCrash, events that have begun run
// again too, except those for which a second run would do harm: a command that waits for its user's reply, for example,
// would ask its question again.
//
// The node has two ways to know whether an event has begun. It can ask the add-on, botnode's code inside the program,
// to confirm the beginning. Or it goes by WebSocket pings. Pings are numbered, and travel in order with the events. So
// when the program answers a ping, it has read all events that were sent before.

// runStage is what the add-on has reported about a running event. It only rises.
type runStage uint8

const (
	// runUnreported means that the add-on has said nothing. The event may have begun, or may wait in the program.
	runUnreported runStage = iota
	// runBegun means that the event's listeners have been called, or that the event counts as if they had.
	runBegun
	// runFinal means that a second run would do harm or fail again: a listener has asked a user, has thrown, or ends
	// the process. The event is reported as finished when its copy stops.
	runFinal
	// runFinalAndReported is like runFinal, but the event is reported as finished at once, without waiting for its copy
	// to stop. Such an event may wait for its user for minutes. If the node died meanwhile, nobody could report it any
	// more.
	runFinalAndReported
)

// rerun is what decides whether an unfinished event runs again in the next copy.
type rerun struct {
	stage runStage
	// askedToConfirm means that the add-on was asked to report when the event begins, at once or in its notes.
	askedToConfirm bool
	confirmsAtOnce bool
	// waitsForUser means that the add-on has last said that a listener awaits a user.
	waitsForUser bool
}

func (r *rerun) raise(stage runStage) { r.stage = max(r.stage, stage) }

// mayHaveBegun is false only if the add-on was asked to report the event's beginning, and hasn't.
func (r *rerun) mayHaveBegun() bool { return r.stage >= runBegun || !r.askedToConfirm }

func (e *Event) isFinal() bool { return e.rerun.stage >= runFinal }

// hasBegun reports whether the event is known to have begun. If no confirmation was asked for, it is enough that the
// program has read the event.
func (e *Event) hasBegun() bool {
	if e.rerun.stage >= runBegun {
		return true
	}
	// nextPing is the first ping that was sent after the event, and lastPong the last one that the program has
	// answered.
	wasRead := e.nextPing <= e.stream.lastPong
	return e.isRunning() && wasRead && !e.rerun.askedToConfirm
}

// WantsNotes reports whether the copy's add-ons should get link.OpNote, and whether that has to name a file. Under a
// remote supervisor it needn't, since all events that were sent count as begun after a crash: see countDoubtfulAsBegun.
func (c *WorkerCopy) WantsNotes() (wantsNotes, needsFile bool) {
	return c.runsEventsOnce(), !c.supervisor.isRemote()
}

// askToConfirm has the add-on tell when an event begins, if after a crash the node would have to know whether the event
// had run or was still waiting in the program. deaths counts the crashes in which the event was running.
func (d *delivery) askToConfirm(e *Event, deaths uint32) {
	needsConfirmation := deaths > 0 || d.copy.runsEventsOnce()
	e.rerun.askedToConfirm = needsConfirmation && d.addons.knowBeginsAndLogouts
	if !e.rerun.askedToConfirm {
		return
	}
	// The next events of a backlog wait for this beginning. Without an allowance, a report to the cluster does.
	isAwaited := e.Again || deaths > 0 || d.pace.isCatchingUp() || !d.rerunPolicy().hasAllowance
	isNoted := e.stream.link != nil && e.stream.link.notesBegins
	in := d.interaction(e.Entry)
	isForm := in != nil && in.Kind == origin.Modal // its deferral waits for the beginning
	e.rerun.confirmsAtOnce = isAwaited || !isNoted || isForm
	if e.rerun.confirmsAtOnce {
		e.stream.order(orders{Confirm: []uint64{e.Pos}})
	}
}

// NoteBegun takes the positions that an add-on has noted. Their events may be finished by now.
func (c *WorkerCopy) NoteBegun(positions []uint64) {
	for _, pos := range positions {
		if e := c.events.runningAt(pos); e != nil && !e.refused && e.rerun.stage == runUnreported {
			c.delivery.noteBegun(e)
		}
	}
}

func (d *delivery) noteBegun(e *Event) {
	e.rerun.raise(runBegun)
	if d.rerunPolicy().isLastRun(e) {
		d.reports.progressIsAwaited = true
		d.host.emit(StepSoon{})
	} else if e.Pos == d.allowance.awaitedBeginning || d.pace.isOverloaded() {
		d.host.emit(StepSoon{})
	}
}

// handleRunReport takes a link.OpBegan, link.OpFinal or link.OpError.
func (d *delivery) handleRunReport(m link.Message) {
	e := d.events.runningAt(m.Event)
	// A refused event is one whose request the node has turned down because the copy stops. The error that follows is
	// caused by botnode, not by the event, so the event has to run again.
	if e == nil || e.refused {
		return
	}
	if m.Op == link.OpBegan {
		d.noteBegun(e)
		return
	}
	d.reports.progressChanged = true
	e.rerun.raise(runFinal)
	e.rerun.waitsForUser = m.Op == link.OpFinal && !m.Exits && !m.Works
	if e.interaction != nil && e.interaction.run.stage == listenersRun && e.rerun.waitsForUser {
		e.interaction.run.stage = waitsForUser
	}
	// With reruns, an event that crashes a newly deployed release is to run again: see isLastRun.
	crashesOnTrial := m.Exits && d.copy.trial.rerunsCause && !d.copy.runsEventsOnce()
	reportsAtOnce := m.Op == link.OpFinal && !d.settings.KeepFinal && !crashesOnTrial
	if reportsAtOnce && e.rerun.stage != runFinalAndReported {
		e.rerun.raise(runFinalAndReported)
		d.reports.progressIsAwaited = true
	}
}

// runsEventsOnce reports whether no event that this copy has begun runs again.
func (c *WorkerCopy) runsEventsOnce() bool {
	if c.settings.Reruns == link.RerunsAuto {
		return !c.addons.programUsesKeys
	}
	return c.settings.Reruns == link.RerunsNever
}

// rerunsKeptFor is how long a running event keeps its claim to a rerun while later events wait for its place.
const rerunsKeptFor = 10 * time.Second

// unlistLongRuns makes room in a copy that has the most open events that it may report. Listeners that wait, for a user
// or in a sleep, would otherwise keep an idle program from getting events. Their events are reported as finished. So
// they don't run again after a crash, and aren't counted as interrupted if the node is lost.
func (d *delivery) unlistLongRuns() {
	if !d.events.isFull() {
		return
	}
	policy := d.rerunPolicy()
	for _, e := range d.events.all {
		keptFor := rerunsKeptFor
		if policy.runsEventsOnce || policy.isLastRun(e) {
			keptFor = youngFor
		}
		if e.isRunning() && e.hasBegun() && !e.isUnlisted && d.now()-e.begunAt >= keptFor {
			e.isUnlisted = true
			d.events.unlisted++
			d.reports.progressChanged = true
		}
	}
}

// RerunsBecauseOfKeys reports whether the program has turned reruns on, and not its owner.
func (c *WorkerCopy) RerunsBecauseOfKeys() bool {
	return c.settings.Reruns == link.RerunsAuto && c.addons.programUsesKeys
}

// countDoubtfulAsBegun is called when a copy that stops has had time for its last reports. If its events run only once,
// each event that it was sent counts as begun, unless it is certain that the add-on would have confirmed that.
func (d *delivery) countDoubtfulAsBegun() {
	if !d.copy.runsEventsOnce() {
		return
	}
	for _, e := range d.events.all {
		// A process that lives on may still begin the event. Between machines, a last message may have been lost.
		hasSaidAll := e.stream.link != nil && e.stream.link.wasReadToItsEnd && !d.supervisor.isRemote()
		hasNotBegun := e.rerun.askedToConfirm && hasSaidAll && !e.refused
		if e.isRunning() && !hasNotBegun {
			e.rerun.raise(runBegun)
		}
	}
}

// rerunPolicy has the facts about a copy that decide which of its unfinished events run again.
type rerunPolicy struct {
	// runsEventsOnce is as in WorkerCopy, and rerunsAlways stands for link.RerunsAlways.
	runsEventsOnce, rerunsAlways bool
	// hasAllowance means that the state knows which events may have begun, in case the node is lost.
	hasAllowance bool
	// addonReportsRuns means that the add-on can say how far an event has got.
	addonReportsRuns bool
	// rerunsCause is as in trial.
	rerunsCause bool
	shutdown    *shutdown
}

func (d *delivery) rerunPolicy() rerunPolicy {
	return rerunPolicy{
		runsEventsOnce: d.copy.runsEventsOnce(), rerunsAlways: d.settings.Reruns == link.RerunsAlways,
		hasAllowance: d.allowance.proposed.Seq > 0, addonReportsRuns: d.addons.reportBeginsAndLogouts(),
		rerunsCause: d.copy.trial.rerunsCause, shutdown: &d.shutdown,
	}
}

// isLastRun reports whether the cluster is told that an event is finished, although the event may still be running. No
// other copy runs the event then.
func (p rerunPolicy) isLastRun(e *Event) bool {
	if e.isUnlisted {
		return true
	}
	if p.rerunsAlways {
		return false
	}
	if e.rerun.stage == runFinalAndReported {
		return true
	}
	copyStops := p.shutdown.phase != serving
	if p.runsEventsOnce {
		// Without an allowance, only an early report can keep a lost node's events from running again.
		return e.rerun.stage >= runBegun && (copyStops || !p.hasAllowance)
	}
	if !p.addonReportsRuns {
		return false
	}
	// If a newly deployed release crashes while it is on trial, its events run again. If it keeps crashing, they run in
	// the previous release, to which the cluster goes back.
	crashedOnTrial := p.rerunsCause && p.shutdown.isUnplanned()
	if e.isFinal() && copyStops && !crashedOnTrial {
		return true
	}
	hasHadItsTime := !p.shutdown.lacksDiscord && !e.cameAnyway
	return p.shutdown.cause == causeGivenUp && e.hasBegun() && hasHadItsTime
}

// lastRuns returns the positions of the unfinished events that no other copy will run again.
func (p rerunPolicy) lastRuns(events *openEvents) (positions []uint64) {
	for _, e := range events.all {
		if p.isLastRun(e) {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}

// suspects returns the positions of the events that may have caused a crash, and are going to run again.
func (p rerunPolicy) suspects(events *openEvents, now Time) (positions []uint64) {
	candidates := events.all
	// An event that was running in several crashes runs alone for its first second, so that the next crash can be
	// traced to it. If such an event runs now, it is the first of events.young, and the only candidate.
	if events.suspectRunsAlone(now) {
		candidates = events.young[:1]
	}
	for _, e := range candidates {
		if e.isRunning() && e.rerun.mayHaveBegun() && !p.isLastRun(e) {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}
