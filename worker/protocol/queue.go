package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
)

// A copy's queue has the events that can wait without harm: the slash commands, which show "thinking" meanwhile, and
// the few others that run after an absence. They are held (held.go), so all later events pass them. They begin in their
// order and in the pace, when the program has loaded. With link.ReplayAll there is no queue, and all events wait in the
// journal's order.

// joinsQueue reports whether an event that the copy is to run has to wait for its turn in the queue.
func (d *delivery) joinsQueue(v *view, e *Event) bool {
	if d.copy.ReplaysAll() {
		return false
	}
	absence := &d.copy.absence
	in := d.interaction(e.Entry)
	if in == nil {
		return absence.has(e.Entry) && !absence.cannotWait(e.Entry)
	}
	if !showsThinking(v, in) && !v.bot.Deferral(in.recordName).Outcome.MayHaveBeenAccepted() {
		return false
	}
	isLeftToSuccessor := d.takesNoMoreCommands(v) && d.settings.Replay != link.ReplayNone
	if drain := d.copy.life.drain(); mayOpenForm(v, in) && drain.hasTimeLeft() && !drain.isGivenUp {
		isLeftToSuccessor = false
	}
	// Without an add-on the loading is only assumed.
	waitsForLoading := d.addons.reportEvents() && d.copy.life.isLoading() && !mayOpenForm(v, in)
	return absence.has(e.Entry) || waitsForLoading || isLeftToSuccessor
}

// mayOpenForm reports whether a command has neither answered before, nor been deferred. A form can't follow a deferral,
// so such a command doesn't wait where a plain bot would run it.
func mayOpenForm(v *view, in *Interaction) bool {
	isDeferred := v.bot.Deferral(in.recordName).Outcome.MayHaveBeenAccepted()
	return !isDeferred && v.bot.History(in.Command)&deferral.SentMessage == 0
}

// showsThinking reports whether an interaction, which may be nil, is a command that the nodes defer while it waits.
func showsThinking(v *view, in *Interaction) bool {
	return in != nil && in.Kind == origin.Command && in.Deferral(v.bot.History(in.Command)) != 0 && v.bot.WorkerDefers()
}

// takesNoMoreCommands reports whether the copy has to end before its successor serves, and is about to.
func (d *delivery) takesNoMoreCommands(v *view) bool {
	return v.me.DrainLimit == fsm.NoDrainLimit && !d.copy.life.servesOn()
}

// waitsBehindOwnUser reports whether a new slash command waits for an earlier one of its user that has had to wait. It
// waits until that has ended, or has had a part of its head start. With the whole, or in the pace of the queue, a user
// who goes on would never be prompt again.
func (d *delivery) waitsBehindOwnUser(v *view, e *Event) bool {
	in := d.interaction(e.Entry)
	if e.isQueued || !showsThinking(v, in) || mayOpenForm(v, in) {
		return false
	}
	if !e.waitsBehindUser {
		e.behind = d.lastWaiting[in.User]
	}
	earlier := e.behind
	if earlier == nil || earlier.state == eventFinished {
		return false
	}
	if earlier.isRunning() && d.host.due(earlier.begunAt+min(millis(e.At-earlier.At)/speedUp, longestWork)) {
		return false
	}
	if !e.waitsBehindUser {
		e.waitsBehindUser = true
		d.noteWaiting(e)
	}
	return true
}

// noteWaiting makes an event the last one of its user that has had to wait, if it is an interaction.
func (d *delivery) noteWaiting(e *Event) {
	if d.lastWaiting == nil {
		d.lastWaiting = map[discord.Snowflake]*Event{}
	}
	if in := d.interaction(e.Entry); in != nil {
		d.lastWaiting[in.User] = e
	}
}

// isPaced reports whether an event is kept apart from the ones before it, if it is late.
func (d *delivery) isPaced(e *Event) bool {
	// A full queue would hold up all later events.
	return d.copy.ReplaysAll() || (e.isQueued && !d.events.isFull())
}

// isBehind reports whether the newest events of the journal wait for older ones.
func (d *delivery) isBehind() bool {
	waitsInOrder := d.copy.ReplaysAll() && (d.copy.life.isLoading() || d.pace.isCatchingUp())
	return waitsInOrder || d.pace.isOverloaded()
}

// isLate reports whether an interaction that begins now has waited, or begins among those that have. Their requests
// come in a burst, and its own would wait behind them.
func (d *delivery) isLate(in *Interaction) bool {
	return millis(d.host.at.Wall-in.readAt) >= lateAfter || slices.ContainsFunc(d.events.all, func(e *Event) bool {
		return e.isQueued && (!e.isRunning() || d.now()-e.begunAt < longestWork)
	})
}

// ListsBefore returns the id of the slash command for which the program lists a channel's messages, if that command has
// waited. Its user hasn't meant the messages that were written since. e is the request's event, and may be nil.
func (c *WorkerCopy) ListsBefore(e *Event, channel discord.Snowflake) discord.Snowflake {
	isLate := func(in *Interaction) bool { return in != nil && in.run.isLateCommand && channel < in.ID }
	if e != nil {
		if isLate(e.interaction) && !e.isFinal() { // after a wait for a user, the listener acts on a newer wish
			return e.interaction.ID
		}
		return 0
	}
	// A program without an add-on names no event, and nor does work that no listener has awaited.
	for _, in := range slices.Backward(c.interactions.awaited.all) {
		if in.Channel != channel || c.now()-in.run.beganAt >= longestWork {
			continue
		}
		if isLate(in.Interaction) {
			return in.ID
		}
		break
	}
	return 0
}
