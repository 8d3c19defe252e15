package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The first part that runs a new release is the canary. Its release fails if several users meet an error
// (fsm.ErrorList.NewErrors), or get no answer to a command (canary_answers.go), and the users of the old release don't.

// suspicionTime is how long the other parts get to show the same trouble, and a command gets to be answered.
const suspicionTime = fsm.SuspicionMS * time.Millisecond

// canary is what a copy needs to judge its release.
type canary struct {
	// beganAt is when the copy became the canary, and beganAtWall the same in Unix milliseconds; 0 while it is none.
	beganAt     Time
	beganAtWall int64
	// erasure is the number of the last erasure before that.
	erasure uint64
	// isWatching is true until the canary's time is up. After that, only its suspicions keep the verdict waiting.
	isWatching bool
	// suspectedAt says since when each group of errors has been a suspicion.
	suspectedAt map[string]Time
	// commands are the slash commands that have been used, in the order of their first uses.
	commands []*watchedCommand
	call     *Call
}

// suspicion is something that speaks against a release. The release fails at failsAt, if the suspicion still holds.
type suspicion struct {
	evidence string
	failsAt  Time
	// unanswered are the uses of a command that the suspicion is about, if any.
	unanswered []*Event
}

// checkCanary proposes the verdict on the copy's release, if the copy is the canary and the verdict is due.
func (c *WorkerCopy) checkCanary(v *view) {
	j := &c.canary
	if v.me.State != fsm.CopyActive || v.me.IsLoading || !v.bot.IsCanary(v.consumer, &v.me) {
		*j = canary{}
		return
	}
	if j.call != nil {
		c.host.committed(j.call)
		return
	}
	if j.beganAtWall == 0 {
		*j = canary{
			beganAt: c.now(), beganAtWall: c.host.at.Wall, erasure: v.state.LastErasure(),
			suspectedAt: map[string]Time{},
		}
	}
	j.isWatching = !c.host.due(j.beganAt+millis(c.settings.CanaryMS)) || c.IsBlocked()
	if !c.supervisor.isFresh(c.host.at) { // the node may not know what the other parts have reported
		return
	}
	suspicions := append(j.suspectErrors(v.bot, c.now()), j.suspectCommands(c.host.interactionsOf(c.Ref.Bot))...)
	verdict := &fsm.JudgeCanary{ConsumerRef: c.Ref, ID: c.ID}
	if i := slices.IndexFunc(suspicions, func(s suspicion) bool { return c.host.due(s.failsAt) }); i >= 0 {
		verdict.Failure = suspicions[i].evidence
		c.listUnanswered(v, suspicions[i].unanswered)
	} else if j.isWatching || len(suspicions) > 0 {
		return
	}
	j.call = c.host.propose(verdict)
}

// suspectErrors returns a suspicion for each group of errors that several users have met in the new release, and that
// hasn't occurred in the old one.
func (j *canary) suspectErrors(b *fsm.Bot, now Time) (suspicions []suspicion) {
	trial := fsm.ErrorTrial{
		Release: b.Releases.Current, Began: j.beganAtWall, HasServedBefore: b.Releases.HasServedBefore,
	}
	for _, e := range b.Errors().NewErrors(trial) {
		if _, isSuspected := j.suspectedAt[e.ID]; !isSuspected && j.isWatching {
			j.suspectedAt[e.ID] = now
		}
		if since, isSuspected := j.suspectedAt[e.ID]; isSuspected {
			suspicions = append(suspicions, suspicion{evidence: e.Evidence, failsAt: since + suspicionTime})
		}
	}
	return suspicions
}
