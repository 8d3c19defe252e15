package model

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// This file checks the invariants W20 to W23 of docs/design/model.md. All but W22 hold only with Knobs.Absences.

const (
	// longPause is the length from which a pause is an absence. A supervisor's beats show it to within beatError.
	longPause = 5 * time.Second
	beatError = 500 * time.Millisecond
	// lastSecond is the time before its take-over of which a copy that has waited beside another runs the events.
	lastSecond = time.Second
)

// absenceNotes are the judge's notes about the times at which a program was away.
type absenceNotes struct {
	loginAt  Time
	loginPos uint64 // the journal's last position at the login
	activeAt Time   // when the cluster made its copy active
	toldAt   Time   // when it was told so
}

// pauseNotes are the judge's notes about the pauses of a supervisor's programs.
type pauseNotes struct {
	freshAt Time // of the last beat that let them run
	// The last pause that may have been a long one.
	pausedFrom, pausedTo Time
}

func (n *pauseNotes) noteFreshBeat(now Time) {
	if n.freshAt != 0 && now-n.freshAt > longPause-beatError {
		n.pausedFrom = n.freshAt
		n.pausedTo = now
	}
	n.freshAt = now
}

// sentAt returns when Discord sent a message or an interaction, and when the cluster read any other event.
func sentAt(e *fsm.Entry) Time {
	epoch := discord.Snowflake(0).Time()
	if id := origin.FirstID(e.Raw); id != 0 {
		return id.Time().Sub(epoch)
	}
	return time.UnixMilli(e.At).Sub(epoch)
}

// noteActiveCopy is called after each command.
func (w *workerJudge) noteActiveCopy() {
	active, _ := w.consumer.Active()
	if p := w.byID[active.ID]; p != nil && p.activeAt == 0 {
		p.activeAt = w.s.now
	}
}

// judgeLateRun checks that a message of an absence doesn't run (W20). With reruns it may, if an earlier copy may have
// begun it.
func (w *workerJudge) judgeLateRun(p *program, e *fsm.Entry) {
	if !w.s.knobs.Absences || !w.s.knobs.RunsOnce || !isMessage(e) || w.fenced(p) {
		return
	}
	l := p.supervisor
	sent := sentAt(e)
	isBeforeLogin := e.Pos <= p.loginPos || sent < p.loginAt-2*lastSecond
	isBeforeTakeover := p.copy.Standby && sent < p.activeAt-2*lastSecond
	wasSurelyLong := l.pausedTo-l.pausedFrom > longPause+2*beatError
	isOfLongPause := wasSurelyLong && sent > l.pausedFrom+lastSecond && sent < l.pausedTo-2*lastSecond
	if isBeforeLogin || isBeforeTakeover || isOfLongPause {
		w.s.fail("W20", "copy %d runs event %d of %v, which came during an absence: %+v, %+v",
			p.copy.ID, e.Pos, sent, p.absenceNotes, l.pauseNotes)
	}
}

// judgeMissed checks that only an event of an absence is muted, and never a command that shows "thinking" (W21).
func (w *workerJudge) judgeMissed(p *program, e *fsm.Entry) {
	if w.fenced(p) { // the state refuses its reports, so the event stays for another copy
		return
	}
	l := p.supervisor
	sent := sentAt(e)
	isBeforeLogin := e.Pos <= p.loginPos || sent <= p.loginAt
	// The node tells a program of its take-over in the step in which it mutes what is older.
	isBeforeTakeover := p.replaces != 0 || p.copy.Standby
	if p.toldAt != 0 {
		isBeforeTakeover = isBeforeTakeover && sent < p.toldAt-lastSecond+beatError
	}
	isOfLongPause := sent <= l.pausedTo || w.s.now-l.freshAt > longPause-beatError
	x := w.users.of(e)
	isCommand := x != nil && x.asks != askClick
	// An event without an id is taken to be as old as the message before it.
	mayLookOlder := e.Type == discord.EventVoiceStateUpdate && !w.s.knobs.Calm
	isOfAbsence := isBeforeLogin || isBeforeTakeover || isOfLongPause || mayLookOlder
	if !w.s.knobs.Absences || isCommand || !isOfAbsence {
		w.s.fail("W21", "copy %d mutes event %d of %v: %+v, %+v", p.copy.ID, e.Pos, sent, p.absenceNotes, l.pauseNotes)
	}
	w.s.stats.Muted++
	w.handled[eventKey{p.generation, e.Pos}] = true
	w.givenUp[e.Pos] = true
}

// judgeFailedRun checks that no interaction begins whose user has seen it fail (W22). Only a calm history has no node
// that freezes between its decision and the event's beginning.
func (w *workerJudge) judgeFailedRun(p *program, e *fsm.Entry) {
	x := w.users.of(e)
	if x != nil && w.s.knobs.Calm && !w.fenced(p) && x.original == showsNothing && w.s.now-x.at > answerWindow {
		w.s.fail("W22", "copy %d runs event %d, which has failed: %+v", p.copy.ID, e.Pos, *x)
	}
}

// judgeDeferredClick is called for a deferral that Discord has accepted. It checks that a click has got one only if a
// copy has been given it to run, or for a notice (W23).
func (w *workerJudge) judgeDeferredClick(x *interaction, r deferral.Record) {
	isForNotice := r.Notice != deferral.NoNotice || r.IsRefusal()
	if w.s.knobs.Absences && x.asks == askClick && !x.hasBegun && !isForNotice {
		w.s.fail("W23", "event %d is a click, and is deferred though no copy runs it", x.pos)
	}
}

// waitsForLoading reports whether an event may begin only in a program that has loaded (W15).
func (w *workerJudge) waitsForLoading(e *fsm.Entry) bool {
	x := w.users.of(e)
	return !w.s.knobs.Absences || (x != nil && x.original == showsThinking)
}
