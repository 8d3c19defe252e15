package protocol

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
)

// A canary's release fails if it answers a slash command for nobody, while the old release does answer it. The canary's
// node sees the answers of its own copy. Those of the other parts it knows from the replicated state, which lists the
// users who wait for each copy (awaited.go).

const (
	// deferredSuspicionTime takes the place of suspicionTime for a command that the program has deferred itself.
	deferredSuspicionTime = time.Minute
	// commandIsLateAfter is the age at which a command of the old release counts as unanswered. It is below
	// suspicionTime, so that the excuse comes before the verdict. It is also below unansweredFor, after which the state
	// may no longer list the user.
	commandIsLateAfter = 5 * time.Second
	// maxWatchedUsers bounds the users of one command whose answers a canary watches.
	maxWatchedUsers = 100
)

// watchedCommand is a slash command that users have used in the canary.
type watchedCommand struct {
	hash uint64 // as deferral.Interaction.Command
	// uses has each user's first use, until works is set: the program has answered one of them, or has had an
	// error in it, which is judged as an error.
	uses  []*Event
	works bool
}

// noteInteraction is called when the copy begins an interaction.
func (j *canary) noteInteraction(e *Event) {
	in := e.interaction
	// An answer of an earlier run says nothing about this release.
	if !j.isWatching || in.Kind != origin.Command || in.answer.mayHaveReachedDiscord() {
		return
	}
	i := slices.IndexFunc(j.commands, func(cmd *watchedCommand) bool { return cmd.hash == in.Command })
	if i < 0 {
		i = len(j.commands)
		j.commands = append(j.commands, &watchedCommand{hash: in.Command})
	}
	cmd := j.commands[i]
	isRetry := slices.ContainsFunc(cmd.uses, func(use *Event) bool { return use.interaction.User == in.User })
	if !cmd.works && !isRetry && len(cmd.uses) < maxWatchedUsers {
		cmd.uses = append(cmd.uses, e)
	}
}

// suspectCommands returns a suspicion for each command that several users have used, and that has had no answer.
func (j *canary) suspectCommands(list *botInteractions) (suspicions []suspicion) {
	for _, cmd := range j.commands {
		if cmd.works || slices.ContainsFunc(cmd.uses, hasAnswer) {
			cmd.works = true
			cmd.uses = nil
		}
		if len(cmd.uses) < fsm.SeveralUsers || list.lateCommands[cmd.hash] {
			continue
		}
		wait := suspicionTime
		if slices.ContainsFunc(cmd.uses, func(use *Event) bool { return use.interaction.Answered() }) {
			wait = deferredSuspicionTime
		}
		first := cmd.uses[:fsm.SeveralUsers]
		name := origin.TypedCommand(first[0].interaction.Name)
		suspicions = append(suspicions, suspicion{
			evidence: fmt.Sprintf("%d users have waited over %v for an answer to %s, and nobody has got one; "+
				"no user of the old release has had to wait", len(first), wait, name),
			failsAt: first[fsm.SeveralUsers-1].begunAt + wait, unanswered: first,
		})
	}
	return suspicions
}

func hasAnswer(use *Event) bool { return use.interaction.hasAnswer() }

// noteError is called when a listener of the event at a position has thrown or logged an error.
func (j *canary) noteError(pos uint64) {
	for _, cmd := range j.commands {
		cmd.works = cmd.works || slices.ContainsFunc(cmd.uses, func(use *Event) bool { return use.Pos == pos })
	}
}

// listUnanswered has the uses that make a release fail added to the list of errors, unless `botnode forget` may have
// removed their users meanwhile.
func (c *WorkerCopy) listUnanswered(v *view, uses []*Event) {
	if v.state.LastErasure() != c.canary.erasure {
		return
	}
	for _, e := range uses {
		c.host.emit(Unanswered{Copy: c.ID, Entry: e.Entry})
	}
}

// noteLateCommands brings lateCommands up to date with the interactions that have reached the age commandIsLateAfter.
// Each node does so all the time, since any node may get the next canary.
func (list *botInteractions) noteLateCommands(b *fsm.Bot, wall int64) {
	next := sort.Search(len(list.all), func(i int) bool { return list.all[i].Pos > list.checkedForLateness })
	for _, in := range list.all[next:] {
		age := millis(wall - in.readAt)
		if age < commandIsLateAfter {
			return
		}
		list.checkedForLateness = in.Pos
		canary := b.CanaryPart()
		isInCanary := canary != nil && canary.Shards.HasGuild(in.guild)
		switch {
		case in.Kind != origin.Command || isInCanary || !b.HasParts():
		case b.ActiveCopyOwesAnswer(in.Pos):
			list.lateCommands[in.Command] = true
		case canary == nil && age < unansweredFor && b.WorkerHasFinished(in.guild, in.Pos):
			delete(list.lateCommands, in.Command)
		}
	}
}
