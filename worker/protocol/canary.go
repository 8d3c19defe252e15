package protocol

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
)

// The first part that runs a new release is the canary. Its release fails if several users meet an error, or get no
// answer to a command (canary_answers.go), and the users of the old release don't. One user of the old release with the
// same trouble excuses the new one: the cause is then a service that is down for all, or has always been there.

const (
	// severalUsers is how many different users it takes. One user who keeps trying says little about a release.
	severalUsers = 3
	// suspicionTime is how long the other parts get to show the same trouble, and a command gets to be answered.
	suspicionTime = 10 * time.Second
	// oldErrorsCountFor is how long an error of an old release excuses the same one in a new release. Without a limit,
	// one outage of a service would excuse each later release that can't reach it.
	oldErrorsCountFor = 24 * time.Hour
)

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
	if v.me.State != fsm.CopyActive || !v.bot.IsCanary(v.consumer, &v.me) {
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
	for _, g := range b.Errors() {
		own, _ := g.InRelease(b.Releases.Current)
		users := own.Users.Count()
		isPast := own.Last < j.beganAtWall // a release that has failed may be tried again
		if users < severalUsers || isPast || j.oldReleaseHasHad(b, g) {
			continue
		}
		if _, isSuspected := j.suspectedAt[g.ID]; !isSuspected && j.isWatching {
			j.suspectedAt[g.ID] = now
		}
		if since, isSuspected := j.suspectedAt[g.ID]; isSuspected {
			found := suspicion{evidence: describeError(g, users), failsAt: since + suspicionTime}
			suspicions = append(suspicions, found)
		}
	}
	return suspicions
}

// oldReleaseHasHad reports whether an earlier release has had the error of a group. It goes by the text and the
// command, since a group also stands for a file and a function, whose names a release or its bundler may have changed.
// During the canary any command counts, since the other parts' users may meet an outage in another one.
func (j *canary) oldReleaseHasHad(b *fsm.Bot, g *fsm.ErrorGroup) bool {
	oldestThatCounts := j.beganAtWall - oldErrorsCountFor.Milliseconds()
	if lastInOldRelease(b, g) >= oldestThatCounts {
		return true
	}
	pattern := errpattern.Of(g.Text)
	return slices.ContainsFunc(b.Errors(), func(other *fsm.ErrorGroup) bool {
		since := j.beganAtWall
		if other.Handler == g.Handler {
			since = oldestThatCounts
		}
		return lastInOldRelease(b, other) >= since && errpattern.Of(other.Text) == pattern
	})
}

// lastInOldRelease returns when an error last occurred in a release that has served before, in Unix milliseconds; 0 if
// it never has.
func lastInOldRelease(b *fsm.Bot, g *fsm.ErrorGroup) (last int64) {
	if b.Releases.HasServedBefore(g.Release) { // it is known even from before the list counted users by release
		last = g.First
	}
	for _, in := range g.ByRelease {
		if b.Releases.HasServedBefore(in.Release) {
			last = max(last, in.Last)
		}
	}
	return last
}

func describeError(g *fsm.ErrorGroup, users int) string {
	what := g.Title + " in " + g.Handler
	if g.Place != "" {
		what += " at " + g.Place
	}
	return fmt.Sprintf("%d users have met error %s (%s), which no old release has had for a day", users, g.ID, what)
}
