package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// A copy tells the cluster, with the reports of its progress, which users still wait for its answers. When the copy
// ends, the state makes a notice due for each of them (notices.go). The list goes by interactions and not by events,
// because an event may be finished long before the work that answers it.

// unansweredFor is how long after the end of its event an interaction without a first answer may still get one. By
// then it has expired, or a node has withdrawn its deferral.
const unansweredFor = answerWindow + withdrawAfter

// awaitedAnswers are the interactions that a copy has begun, and whose users wait for an answer.
type awaitedAnswers struct {
	all []awaitedAnswer // in the order of their beginnings
	// seq counts the changes of the list, and committedSeq is the seq of the list that the state has.
	seq, committedSeq uint64
	// interrupted is fsm.AwaitedAnswers.Interrupted.
	interrupted []uint64
}

type awaitedAnswer struct {
	*Interaction
	reported fsm.AwaitedAnswer
	// isJudged means that judgeAnswer has decided whether the interaction has got an answer.
	isJudged bool
}

func (a *awaitedAnswers) add(in *Interaction) {
	if len(a.all) == fsm.MaxAwaited {
		a.all = slices.Delete(a.all, 0, 1)
	}
	a.all = append(a.all, awaitedAnswer{Interaction: in, reported: fsm.NewAwaitedAnswer(in.Pos, in.readAt, in.Token)})
	a.seq++
}

// drop takes the interactions that match off the list.
func (a *awaitedAnswers) drop(match func(awaitedAnswer) bool) {
	before := len(a.all)
	a.all = slices.DeleteFunc(a.all, match)
	if len(a.all) < before {
		a.seq++
	}
}

// noteInterrupted adds the positions of the interrupted events to the copy's last report.
func (a *awaitedAnswers) noteInterrupted(positions []uint64) {
	if len(positions) > 0 {
		a.interrupted = positions[:min(len(positions), fsm.MaxAwaited)]
		a.seq++
	}
}

// report returns the list for a report of the copy's progress, unless the state has it.
func (a *awaitedAnswers) report() (list fsm.AwaitedAnswers) {
	if a.seq == a.committedSeq {
		return list
	}
	list.Seq = a.seq
	list.Interrupted = a.interrupted
	for _, awaited := range a.all {
		list.Interactions = append(list.Interactions, awaited.reported)
	}
	return list
}

// anyIsAboutToBeAnswered reports whether the program is probably still working on a recent interaction.
func (a *awaitedAnswers) anyIsAboutToBeAnswered(now Time) bool {
	return slices.ContainsFunc(a.all, func(in awaitedAnswer) bool {
		mayGetAnswer := in.run.expectsAnswer() || in.Answered()
		return mayGetAnswer && now-in.run.beganAt < longestPause
	})
}

// updateAwaited brings the list up to date with the program's answers.
func (r *interactionRuns) updateAwaited() {
	a := &r.awaited
	before := a.seq
	for i := range a.all {
		r.judgeAnswer(&a.all[i])
	}
	a.drop(func(in awaitedAnswer) bool { return in.run.copy != r.copy || !in.userWaits(r.host.at) })
	for i := range a.all {
		in := &a.all[i]
		if mayNeedDeferral := in.run.expectsAnswer() && !in.Answered(); mayNeedDeferral != in.reported.MayNeedDeferral {
			in.reported.MayNeedDeferral = mayNeedDeferral
			a.seq++
		}
	}
	if a.seq != before {
		r.reports.progressChanged = true
	}
}

// judgeAnswer reports an interaction whose time for an answer is up, unless it has one, its listener has thrown, or the
// node has refused its answer.
func (r *interactionRuns) judgeAnswer(in *awaitedAnswer) {
	at := r.host.at
	mayStillBeAnswered := in.userWaits(at) && millis(at.Wall-in.readAt) < deferredLife
	if in.isJudged || in.run.copy != r.copy || mayStillBeAnswered {
		return
	}
	in.isJudged = true
	isAnswerOnItsWay := in.run.answers > 0 && !in.Answered()
	hasOtherError := in.run.stage == endedWithError || in.hasRefusedAnswer
	if !in.hasAnswer() && !isAnswerOnItsWay && !hasOtherError {
		r.host.emit(NeverAnswered{Copy: r.ID, Interaction: in.Interaction})
	}
}

// dropAwaitedOfNextCopy is called when the copy stops. The interactions that the next copy runs get no notice.
func (r *interactionRuns) dropAwaitedOfNextCopy() {
	r.awaited.drop(func(in awaitedAnswer) bool {
		return r.events.at(in.Pos) != nil && !slices.Contains(r.copy.life.verdict.lastRuns, in.Pos)
	})
}

// UnansweredDeferral is an interaction that the program or a node has deferred, and whose user waits for the answer.
type UnansweredDeferral struct {
	Bot  string
	Kind origin.Kind
	Name string
	Age  time.Duration
}

// UnansweredDeferrals lists those that the copy has begun, with their ages at a time of the node's clock.
func (c *WorkerCopy) UnansweredDeferrals(wall time.Time) (all []UnansweredDeferral) {
	at := Moment{Now: c.now(), Wall: wall.UnixMilli()}
	for _, in := range c.interactions.awaited.all {
		isDeferred := in.Answered() || in.deferred
		if isDeferred && in.userWaits(at) {
			all = append(all, UnansweredDeferral{in.Bot, in.Kind, in.Name, millis(at.Wall - in.readAt)})
		}
	}
	return all
}

// hasAnswer reports whether the program has given more than a deferral, even if Discord has refused that.
func (in *Interaction) hasAnswer() bool {
	isMoreThanDeferred := in.Answered() && in.answer.acceptedType != deferral.Deferred
	discordHasRefused := in.answer.mayHaveReachedDiscord() && in.run.answers == 0
	return isMoreThanDeferred || in.hasWebhookWrite || discordHasRefused
}

// userWaits reports whether the user of an interaction that has begun has yet to see what has become of it.
func (in *Interaction) userWaits(at Moment) bool {
	hasExpired := millis(at.Wall-in.readAt) >= fsm.InteractionLife*time.Millisecond
	hasJustEnded := at.Now-in.run.endedAt < unansweredFor
	switch {
	case hasExpired || in.hasWebhookWrite:
		return false
	case !in.Answered():
		return !in.run.hasEnded() || hasJustEnded
	case in.answer.acceptedType == deferral.DeferredUpdate: // it may be the whole answer, since it shows no "thinking"
		return in.run.stage == listenersRun
	case in.answer.acceptedType == deferral.Deferred:
		// After an error, only an end of the process that follows is to blame.
		return in.run.stage != endedWithError || hasJustEnded
	}
	return false
}
