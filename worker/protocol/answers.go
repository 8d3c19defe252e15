package protocol

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// This file follows a program's work on an interaction: the run of its listeners, and its first answer. Discord takes
// one first answer for each interaction. From what is recorded here, deferrals.go decides whether the node has to defer
// the interaction, that is, tell Discord that the answer will come later.

// interactionRuns follows the interactions that a copy runs: which are too old, which users wait for an answer, and
// which menus the copy has written.
type interactionRuns struct {
	component
	awaited awaitedAnswers
	menus   menus
}

// begin records that the copy runs an event, if that event is an interaction.
func (r *interactionRuns) begin(v *view, e *Event) {
	in := r.interaction(e.Entry)
	if in == nil {
		return
	}
	e.interaction = in
	in.run = interactionRun{stage: listenersRun, copy: r.copy, beganAt: r.now(), again: e.Again}
	in.run.isLateCommand = in.Kind == origin.Command && r.copy.delivery.isLate(in)
	if e.answered {
		in.answer.raise(answerSent)
	}
	if in.Kind != origin.Autocomplete {
		r.awaited.add(in)
		r.watchForDeadMenu(v, in)
	}
	if isClickOrForm := in.Source != 0 || in.Kind == origin.Modal; isClickOrForm {
		r.copy.NoteMenuUse()
	}
	if r.menus.lastWrite(in) > 0 {
		r.menus.noteUse(r.now())
	}
}

// end records that the listeners of an interaction have ended, and decides whether an answer may still come.
// If an answer may come, the node defers the interaction shortly before Discord's deadline. Otherwise the node doesn't
// defer it, so that the user sees the interaction fail.
func (r *interactionRuns) end(e *Event) {
	in := e.interaction
	if in == nil || in.run.copy != r.copy {
		return
	}
	in.run.endedAt = r.now()
	// A command's listener may have left the work to a promise that it doesn't await. A click or a form is answered
	// later only by another listener that waits for it, and a listener waits only for the menus of its own copy.
	// Without an add-on, an event ends when it is read, which is before its listeners run.
	mayBeAnsweredLater := in.Kind == origin.Command || r.hasListenerWaitingFor(in) || !r.addons.reportEvents()
	// Two things make an event final, which means that it must not run again: its listener has thrown, or it waits for
	// a user. A wait for a user usually has the next stage, runFinalAndReported, so this stage is taken for a throw.
	hasThrown := e.rerun.stage == runFinal
	switch {
	case hasThrown:
		in.run.stage = endedWithError
	case mayBeAnsweredLater:
		in.run.stage = endedAndMayAnswer
	default:
		in.run.stage = endedForGood
	}
	if hasThrown && !in.deferred { // Discord tells the user of the failure
		in.run.mayBeDeadMenu = false
	}
}

// hasListenerWaitingFor reports whether the copy wrote the menu of a click or a form, and runs an event that may be
// waiting for a user.
func (r *interactionRuns) hasListenerWaitingFor(in *Interaction) bool {
	// lastWrite is 0 if the copy hasn't written the menu. An event that waits for a user is marked as final.
	return r.menus.lastWrite(in) > 0 && r.events.anyRunning((*Event).isFinal)
}

// isEarlyClick reports whether an event is a click that has to wait, because its collector (the program's listener for
// clicks on that message) may not exist yet. When the node has deferred an interaction, users see the program's answer
// a moment before the program gets Discord's response and starts the collector. Later events wait behind such a click.
func (r *interactionRuns) isEarlyClick(e *Event) bool {
	click := r.interaction(e.Entry)
	if click == nil || !r.addons.reportEvents() {
		return false
	}
	return r.events.anyRunning(func(running *Event) bool {
		// A final event already waits for a user, or has failed, so no collector is still to come from it.
		return !running.isFinal() && running.interaction != nil && r.host.clickWaitsFor(running.interaction, click)
	})
}

// clickWaitsFor reports whether a click has to wait for the listener of parent, the interaction that may have written
// the clicked message. The wait ends youngFor after the first click that has waited for this listener, however many
// clicks follow.
func (h *Host) clickWaitsFor(parent, click *Interaction) bool {
	madeTheMessage := click.Parent == parent.ID
	// A message that was updated still names the interaction that made it, not the one that updated it.
	updatedTheMessage := click.Source != 0 && click.Source == parent.Source && parent.answer.sentType == deferral.Update
	wroteTheMessage := madeTheMessage || updatedTheMessage
	if !parent.deferred || !wroteTheMessage {
		return false
	}
	at := h.at
	if parent.firstEarlyClickAt == 0 {
		parent.firstEarlyClickAt = min(click.readAt, at.Wall) // the clock of the node that read it may be ahead
	}
	waited := millis(at.Wall - parent.firstEarlyClickAt)
	return waited >= 0 && !h.due(at.Now+youngFor-waited) // true until youngFor, a second, has passed
}

// Answer is what is known of a program's first answer to an interaction before that answer is sent.
type Answer struct {
	// Only means that this run of the interaction has given no other first answer.
	Only bool
	// Repeated means that an earlier run may have answered the interaction.
	Repeated bool
	// Reached means that a first answer is known to have been sent before, by this run or an earlier one.
	Reached bool

	runner *WorkerCopy
	kind   int
}

// BeginAnswer records that a first answer is on its way. kind is the answer's type, and wall the time in Unix
// milliseconds. The caller calls EndAnswer when it knows the outcome.
func (h *Host) BeginAnswer(state *fsm.State, in *Interaction, kind int, wall int64) Answer {
	reached := in.answer.mayHaveReachedDiscord()
	a := Answer{
		Only: in.run.answers == 0, Repeated: in.run.again || reached, Reached: reached, runner: in.run.copy, kind: kind,
	}
	in.run.answers++
	in.answer.raise(answerSent)
	in.answer.sentType = kind
	// An answer that Discord is going to refuse as too late must not let the next copy run the interaction again.
	if millis(wall-in.readAt) < answerWindow || mayBeDeferred(state, in) {
		h.markAnswered(in)
	}
	h.recordHistory(state, in, kind)
	return a
}

func mayBeDeferred(state *fsm.State, in *Interaction) bool {
	b := state.Bot(in.Bot)
	if b == nil {
		return false
	}
	record := b.Deferral(in.recordName)
	return record.MayBeDeferred()
}

// markAnswered has the copies report that an interaction may have had its first answer.
func (h *Host) markAnswered(in *Interaction) {
	for _, c := range h.workers {
		if e := c.events.at(in.Pos); e != nil && c.Ref.Bot == in.Bot && !e.answered {
			e.answered = true
			c.reports.progressChanged = true
		}
	}
}

// recordHistory has the state remember how a command answers. No node defers one that has opened a form, and a slash
// command may wait for the loading once it has sent a message. If the proposal fails, the next use repeats it.
func (h *Host) recordHistory(state *fsm.State, in *Interaction, kind int) {
	var shown deferral.History
	switch {
	case kind >= deferral.Modal:
		shown = deferral.OpenedModal
	case in.Kind == origin.Command:
		shown = deferral.SentMessage
	default:
		return
	}
	if b := state.Bot(in.Bot); b != nil && b.History(in.Command)&shown == 0 {
		h.propose(&fsm.AddHistory{Bot: in.Bot, Command: in.Command, History: shown})
	}
}

// EndAnswer records the outcome of a first answer. taken means that the program is told that Discord has accepted it.
func (h *Host) EndAnswer(in *Interaction, a Answer, taken bool) {
	if taken {
		in.answer.raise(answerAccepted)
		in.answer.acceptedType = a.kind
		h.markAnswered(in)
	}
	if !taken && in.run.copy == a.runner {
		in.run.answers--
	}
	if list := h.interactionsOf(in.Bot); list != nil {
		list.startWatching(in) // if the answer became a follow-up, the deferral's message has to be deleted
	}
}

// NoteWebhookWrite records that Discord has accepted an edit, a follow-up or a deletion for an interaction. That ends
// the program's deferral, if there was one.
func (in *Interaction) NoteWebhookWrite() { in.hasWebhookWrite = true }

// NoteRefusedAnswer records that the node itself has refused an answer. The program isn't blamed for that.
func (in *Interaction) NoteRefusedAnswer() { in.hasRefusedAnswer = true }
