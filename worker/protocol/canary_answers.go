package protocol

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/origin"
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
	// uses has each user's first use, until works is set: the program has answered one of them, or has thrown. An
	// error is judged as an error.
	uses  []*Event
	works bool
}

// noteInteraction is called when the copy begins an interaction.
func (j *canary) noteInteraction(e *Event) {
	in := e.interaction
	if !j.isWatching || in.Kind != origin.Command {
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
		if slices.ContainsFunc(cmd.uses, hasAnswerOrError) {
			cmd.works = true
			cmd.uses = nil
		}
		if len(cmd.uses) < severalUsers || list.lateCommands[cmd.hash] {
			continue
		}
		wait := suspicionTime
		if slices.ContainsFunc(cmd.uses, func(use *Event) bool { return use.interaction.answered }) {
			wait = deferredSuspicionTime
		}
		first := cmd.uses[:severalUsers]
		name := strings.ReplaceAll(first[0].interaction.Name, "/", " ")
		suspicions = append(suspicions, suspicion{
			evidence: fmt.Sprintf("%d users have waited over %v for an answer to /%s, and nobody has got one; "+
				"no user of the old release has had to wait", len(first), wait, name),
			failsAt: first[severalUsers-1].begunAt + wait, unanswered: first,
		})
	}
	return suspicions
}

func hasAnswerOrError(use *Event) bool {
	in := use.interaction
	isMoreThanDeferred := in.answered && in.firstAnswer != deferral.Deferred
	return isMoreThanDeferred || in.hasWebhookWrite || in.runHasThrown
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
