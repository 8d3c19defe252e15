package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
)

// A copy tells the cluster, with each report of its progress, which users still wait for its answers. When the copy
// ends, the state makes a notice due for each of them (notices.go). The list goes by interactions and not by events,
// because an event may be finished long before the work that answers it.

// unansweredFor is how long after the end of its event an interaction without a first answer may still get one. By
// then it has expired, or a node has withdrawn its deferral.
const unansweredFor = answerWindow + withdrawAfter

// awaitedAnswers are the interactions that a copy has begun, and whose users wait for an answer.
type awaitedAnswers struct {
	all []awaitedAnswer // in the order of their beginnings
	// reports counts the reports that had the list. It stays 0 as long as the copy has begun no interaction.
	reports uint64
}

type awaitedAnswer struct {
	*Interaction
	reported fsm.AwaitedAnswer
}

func (a *awaitedAnswers) add(in *Interaction) {
	if len(a.all) == fsm.MaxAwaited {
		a.all = slices.Delete(a.all, 0, 1)
	}
	a.all = append(a.all, awaitedAnswer{in, fsm.NewAwaitedAnswer(in.Pos, in.readAt, in.Token)})
	a.reports = max(a.reports, 1)
}

// report returns the list for a report of the copy's progress.
func (a *awaitedAnswers) report() (list fsm.AwaitedAnswers) {
	if a.reports == 0 {
		return list
	}
	a.reports++
	list.Seq = a.reports
	for _, awaited := range a.all {
		list.Interactions = append(list.Interactions, awaited.reported)
	}
	return list
}

// anyIsAboutToBeAnswered reports whether the program is probably still working on a recent interaction.
func (a *awaitedAnswers) anyIsAboutToBeAnswered(now Time) bool {
	return slices.ContainsFunc(a.all, func(in awaitedAnswer) bool {
		mayGetAnswer := in.expectsAnswer || in.answered
		return mayGetAnswer && now-in.runBeganAt < longestPause
	})
}

// dropSettledAnswers takes the interactions off the list whose users wait no longer.
func (c *WorkerCopy) dropSettledAnswers() {
	before := len(c.awaited.all)
	c.awaited.all = slices.DeleteFunc(c.awaited.all, func(in awaitedAnswer) bool {
		return in.runner != c || !in.userWaits(c.host.at)
	})
	if len(c.awaited.all) < before {
		c.reports.progressChanged = true
	}
}

// userWaits reports whether the user of an interaction that has begun has yet to see what has become of it.
func (in *Interaction) userWaits(at Moment) bool {
	hasExpired := millis(at.Wall-in.readAt) >= fsm.InteractionLife*time.Millisecond
	isRunning := in.runEndedAt == 0
	switch {
	case hasExpired || in.hasWebhookWrite:
		return false
	case !in.answered:
		return isRunning || at.Now-in.runEndedAt < unansweredFor
	case in.firstAnswer == deferral.DeferredUpdate: // it may be the whole answer, since it shows no "thinking"
		return isRunning
	}
	return in.firstAnswer == deferral.Deferred
}
