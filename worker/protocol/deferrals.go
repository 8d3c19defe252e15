package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/origin"
)

// Any host may defer an interaction, or withdraw the deferral. The one whose change of the record commits does the
// work. The others repeat it if the record stays as it is, which does no harm.

const (
	answerWindow = deferral.AnswerWindow
	// measureEvery is how often a host asks for the distance to Discord, while it may have to defer.
	measureEvery = time.Second
	// resendAfter and withdrawAgainAfter are how long a host leaves the work to another one.
	resendAfter        = 250 * time.Millisecond
	withdrawAgainAfter = 5 * time.Second
	// withdrawAfter is how long a deferral outlasts its event. Nothing tells when a client is done, so it gets longer.
	withdrawAfter       = 5 * time.Second
	withdrawClientAfter = time.Minute
	// deferredLife leaves time for the withdrawal, before the token expires.
	deferredLife = fsm.InteractionLife*time.Millisecond - 2*time.Minute
)

// watch is a host's work on an interaction's record.
type watch struct {
	watched   bool
	call      *Call
	nextAt    Time   // nothing is to be done before
	rev       uint64 // of the record
	changedAt Time   // when that was seen, or the host has last worked on it
	openAt    Time   // when its event was last seen unfinished
}

func (x *interactions) startWatching(in *Interaction) {
	in.nextAt = 0
	if !in.watched {
		in.watched, x.watched = true, append(x.watched, in)
	}
}

// deferrer decides about one bot's interactions in one step.
type deferrer struct {
	*Host
	*interactions
	bot    *fsm.Bot
	worker *fsm.Consumer
}

// SetDistance takes the result of a Measure.
func (h *Host) SetDistance(bot string, distance deferral.Distance) {
	if x := h.interactionsOf(bot); x != nil {
		x.distance = distance
	}
}

func (h *Host) watchInteractions(state *fsm.State) {
	for _, x := range h.bots {
		if len(x.watched) == 0 {
			continue
		}
		worker := consumerOf(state, fsm.ConsumerRef{Bot: x.bot, Consumer: fsm.WorkerConsumer})
		d := deferrer{h, x, state.Bot(x.bot), worker}
		x.watched = slices.DeleteFunc(x.watched, func(in *Interaction) bool {
			in.watched = !h.closed && (in.call.pending() || h.at.Now < in.nextAt || d.step(in))
			return !in.watched
		})
	}
}

// step reports whether the interaction has to be watched further.
func (d deferrer) step(in *Interaction) bool {
	r := d.bot.Deferral(in.name)
	age := millis(d.at.Wall - in.at)
	last := in.call
	in.call = nil
	if r.Rev != in.rev {
		in.rev = r.Rev
		in.changedAt = d.at.Now
	}
	in.deferred = in.deferred || r.Type != 0
	won := last.succeeded() && last.cmd != nil
	switch {
	case age > millis(fsm.InteractionLife), r.Deleted:
		return false
	case last.failed(), !d.at.Contact && !won:
		in.nextAt = d.at.Now + RetryAfter
		d.due(in.nextAt)
	case r.Withdrawn:
		if won || d.due(in.changedAt+withdrawAgainAfter) {
			d.emit(Withdraw{d.work(in), in})
		}
	case r.Stub != 0:
		r.Withdrawn = true
		d.put(in, r)
	case in.answered && !r.Answered && (r.Type != 0 || d.forKeys):
		r.Answered = true
		d.put(in, r)
	case r.Answered, r.Type != 0 && !r.MayBeDeferred():
		return false
	case r.Type == 0:
		d.consider(in, r, age)
		return age < 2*answerWindow // another host's record may come late
	case r.Outcome == deferral.Unsent:
		if won || d.due(in.changedAt+resendWait(age)) {
			d.emit(Defer{Call: d.work(in), Interaction: in, First: won})
		}
	case r.Type == deferral.DeferredUpdate && in.Kind != origin.Modal: // users see nothing of it
		return false
	case d.isAbandoned(in, &r, age):
		r.Withdrawn = true
		d.put(in, r)
	default:
		in.nextAt = nextPeriod(d.at.Now, sweepEvery)
	}
	return true
}

// resendWait grows once a repeat can only tell the outcome. Discord may be down for long, or the sender overloaded.
func resendWait(age time.Duration) time.Duration {
	if age < answerWindow {
		return resendAfter
	}
	return age / 2
}

func (d deferrer) put(in *Interaction, r deferral.Record) {
	in.call = d.propose(&fsm.PutDeferral{Bot: in.Bot, Name: in.name, Now: d.at.Wall, Record: r})
}

func (d deferrer) work(in *Interaction) *Call {
	in.call = &Call{}
	in.changedAt = d.at.Now
	return in.call
}

// consider proposes a deferral when it is due.
func (d deferrer) consider(in *Interaction, r deferral.Record, age time.Duration) {
	if in.answered || age >= answerWindow {
		in.nextAt = d.at.Now + max(deferral.After-age, resendAfter)
		return
	}
	limit, least, needed := d.deferAfter(in)
	if !needed || in.answers > 0 {
		return
	}
	if d.at.Now >= d.measureAt {
		d.measureAt = d.at.Now + measureEvery
		d.emit(Measure{in.Bot})
	}
	after := max(d.distance.Wait(limit, in.ID, time.UnixMilli(in.at)), least)
	if !d.due(d.at.Now + after - age) {
		return
	}
	if _, handled := d.bot.Entry(in.shard, in.Pos); handled { // handlers in Go defer by themselves
		return
	}
	if r.Type, r.Private = in.Guess(d.bot.History(in.Command)); r.Type != 0 {
		d.put(in, r)
	}
}

// deferAfter returns the age at which an interaction is deferred if Discord is near, and the least time from its
// reading. That lets a program answer an interaction that was read late, as after a take-over of its shard.
func (d deferrer) deferAfter(in *Interaction) (limit, least time.Duration, needed bool) {
	w := d.worker
	if !w.Defers {
		return deferral.Latest, beatEvery, d.forKeys
	}
	owner, owned := w.Copy(w.Owner(in.Pos))
	was, _ := w.Opened(in.Pos)
	runs := in.runner != nil && in.runner.phase == serving && (in.running || in.mayLag)
	switch {
	case runs && in.runner.anyRunning((*Event).isBacklog): // a backlog slows the node too
		return deferral.After, beatEvery, true
	case runs:
		return deferral.Latest, beatEvery, true
	case w.Finished(in.Pos):
		return deferral.Latest, beatEvery, d.forKeys
	case owned && owner.Node != d.Self && in.Pos <= w.Read: // in case that node is cut off
		return deferral.Latest, beatEvery, !was.Answered
	case owned: // it is about to begin, unless that takes too long
		return deferral.After, beatEvery, true
	}
	return deferral.After, 0, true
}

// isBacklog is false for an event that waits for a user: it may run for minutes, and is no work meanwhile.
func (e *Event) isBacklog() bool { return e.Again && !e.final }

// isAbandoned reports whether no answer is to be expected for a deferral.
func (d deferrer) isAbandoned(in *Interaction, r *deferral.Record, age time.Duration) bool {
	if d.bot.Awaited(in.Pos) && (d.forKeys || !d.worker.Finished(in.Pos)) && age < deferredLife {
		in.openAt = d.at.Now
	}
	wait := withdrawAfter
	if d.forKeys {
		wait = withdrawClientAfter
	}
	return d.at.Now-max(in.openAt, in.changedAt) >= wait && millis(d.at.Wall-r.ClaimedAt) > deferral.DeliverWithin
}
