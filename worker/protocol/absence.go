package protocol

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/lookahead"
)

// A bot assumes that an event has just happened, and a user repeats what shows no reaction. So the events of the bot's
// absence only update its cache, as if it had logged in at Discord under a plain supervisor. The exceptions are the
// interactions whose users still wait, and payments. docs/design/late-events.md has the reasons.

const (
	// longestShortPause is how long a node may pause a copy without that being an absence.
	longestShortPause = 5 * time.Second
	// longestTakeover is how old an event may be for a copy to take it over from the one beside which it has waited.
	longestTakeover = time.Second
	// resumeTime is for how long after the bot's return Discord may still replay what it has sent during its absence.
	resumeTime = time.Minute
	// lateCommitTime is for how long after the bot's return the cluster may still commit what it has read before.
	lateCommitTime = 5 * time.Second
	// clockError is by how much a node's clock may be wrong unnoticed: see deferral.Distance.
	clockError = time.Second
)

// journalPoint is the journal's last position at a moment.
type journalPoint struct {
	pos uint64
	at  Moment
}

// absence decides which of a copy's own events call no listener, because they came while the bot was away.
type absence struct {
	component
	// login is the program's login, and end the end of the bot's last absence.
	login, end journalPoint
	// freshAt is the time of the last step in which the copy wasn't paused, and isPaused says whether it is now.
	freshAt  int64
	isPaused bool
	// rerunUpTo is Supervisor.rerunUpTo as the copy's predecessor has left it.
	rerunUpTo uint64
	// hasWaitedBeside means that another copy has served since the login.
	hasWaitedBeside bool
	// count is how many events the copy hasn't run, and countCall the last proposal of that number.
	count     uint64
	countCall *Call
}

// ReplaysAll reports whether the program gets the events of its absences, all of them in their order.
func (c *WorkerCopy) ReplaysAll() bool { return replaysAll(c.settings.Replay) }

func replaysAll(replay string) bool { return replay != link.ReplayCurrent && replay != link.ReplayNone }

// replayOf returns the setting worker_replay of a bot, whose worker may run at another node.
func (h *Host) replayOf(b *fsm.Bot) string {
	for _, s := range h.supervisors {
		if s.ref.Bot == b.Name {
			return s.settings.Replay
		}
	}
	return cmp.Or(b.Config.WorkerSettings[link.KeyReplay], link.ReplayCurrent)
}

// BeginsWithPresent reports whether the program gets its guilds as they are at its login, as it would from Discord.
// Otherwise it gets them as they were at the position from, since listeners may yet run for the changes after that.
func (c *WorkerCopy) BeginsWithPresent(state *fsm.State, from uint64) bool {
	if c.ReplaysAll() {
		return false
	}
	if !c.addons.reportEvents() { // the changes of an absence could only reach its cache by calling its listeners
		return true
	}
	consumer := consumerOf(state, c.Ref)
	mayRerun := c.absence.rerunUpTo > from || slices.ContainsFunc(consumer.Open, func(e fsm.OpenEvent) bool {
		return e.Deaths > 0 || !c.runsEventsOnce()
	})
	return !mayRerun && !c.absence.anotherServes(consumer)
}

func (a *absence) anotherServes(c *fsm.Consumer) bool {
	return slices.ContainsFunc(c.Copies, func(other fsm.Copy) bool { return other.ID != a.ID && other.Serves() })
}

// noteLogin is called at the program's first IDENTIFY.
func (a *absence) noteLogin(o Origin) {
	a.login = journalPoint{o.Last, a.host.at}
	a.end = a.login
	a.freshAt = a.login.at.Wall
	a.host.emit(Measure{a.Ref.Bot})
}

// noteTakeover is called when the copy begins to serve. A standby has logged in long before, but the bot was away if
// its predecessor has left older events.
func (a *absence) noteTakeover(v *view) {
	if !a.hasWaitedBeside {
		return
	}
	a.end.at = a.host.at
	for e := range v.bot.RetainedFrom(max(a.end.pos, v.consumer.Watermark()) + 1) {
		if millis(a.end.at.Wall-e.At) <= longestTakeover {
			return
		}
		a.end.pos = e.Pos
	}
}

// observe is called in each step, before the copy takes events.
func (a *absence) observe(v *view) {
	if !a.status.hasServed {
		a.rerunUpTo = a.supervisor.rerunUpTo[a.Ref.Consumer]
		a.hasWaitedBeside = a.hasWaitedBeside || (a.anotherServes(v.consumer) && a.cursor.isSet())
	}
	now := journalPoint{v.bot.LastPos, a.host.at}
	wasPaused := a.isPaused
	a.isPaused = !a.supervisor.isFresh(a.host.at)
	if (a.isPaused || wasPaused) && millis(now.at.Wall-a.freshAt) > longestShortPause {
		a.end = now
	}
	if !a.isPaused {
		a.freshAt = now.at.Wall
	}
}

// has reports whether an event is from an absence that the program isn't to get whole.
func (a *absence) has(e *fsm.Entry) bool { return !a.copy.ReplaysAll() && a.precedes(e, a.end) }

// precedes reports whether an event was in the journal at a point, or had been sent by then and was delayed on its way.
func (a *absence) precedes(e *fsm.Entry, p journalPoint) bool {
	if e.Pos <= p.pos {
		return true
	}
	if millis(e.At-p.at.Wall) >= resumeTime {
		return false
	}
	sentAt := a.copy.delivery.pace.sentAt(e)
	var distance deferral.Distance
	if list := a.host.interactionsOf(a.Ref.Bot); list != nil {
		distance = list.distance
	}
	sentAt += max(distance.ClockLead, 0).Milliseconds() // in doubt, an event counts as new
	// An event that was read in time may have waited for its commit. Otherwise it only looks old if a clock is wrong.
	mayHaveWaited := e.Type == discord.EventMessageCreate && distance.Measured && a.now()-p.at.Now < lateCommitTime
	return (mayHaveWaited || millis(e.At-sentAt) >= lateAfter) && millis(p.at.Wall-sentAt) > clockError
}

// skipIfMissed reports whether no listener is to be called for an event, and then counts it.
func (a *absence) skipIfMissed(v *view, e *fsm.Entry) bool {
	isMissed := a.has(e) && !a.runsLate(v, e)
	isUndone := !a.copy.ReplaysAll() && a.copy.delivery.passed.HasUndone(e)
	if isMissed || isUndone {
		// The bot's own messages include the "thinking" of each command that waits.
		author := discord.Snowflake(jsonscan.ID(jsonscan.Get(jsonscan.Get(e.Raw, "author"), "id")))
		isCounted := author == 0 || author != a.supervisor.botUser
		if isCounted {
			a.count++
		}
		a.reports.progressChanged = true
		a.host.emit(Missed{Copy: a.ID, Entry: e, IsUndone: !isMissed, IsCounted: isCounted})
	}
	return isMissed || isUndone
}

// runsLate reports whether an event of an absence runs all the same. An interaction may still be too old for that.
func (a *absence) runsLate(v *view, e *fsm.Entry) bool {
	if e.Pos <= a.cursor.guildsAt && lookahead.ChangesGuild(e.Type) { // it would undo later changes in the cache
		return false
	}
	if a.isRerun(v, e) || a.cannotWait(e) {
		return true
	}
	if a.settings.Replay == link.ReplayNone && a.precedes(e, a.login) {
		return false
	}
	if in := a.interaction(e); in != nil { // the user of a click that was deferred sees nothing, and clicks again
		return in.Kind != origin.Component || v.bot.Deferral(in.recordName).Type == 0
	}
	return e.Type == discord.EventInteractionCreate || isPayment(e)
}

func isPayment(e *fsm.Entry) bool {
	return strings.HasPrefix(e.Type, "ENTITLEMENT_") || strings.HasPrefix(e.Type, "SUBSCRIPTION_")
}

// noteReruns keeps, for the worker and each part, the journal's last position at which a copy with reruns was active.
// If that copy's node is lost, no report tells which events it had begun.
func (s *Supervisor) noteReruns(state *fsm.State) {
	b := state.Bot(s.ref.Bot)
	if b == nil {
		return
	}
	hasReruns := s.settings.Reruns != link.RerunsAuto && s.settings.Reruns != link.RerunsNever
	b.WorkerConsumers(func(c *fsm.Consumer) {
		active, serves := c.Active()
		// A copy gives its allowance back when its program asks for a key, and when it stops without an event.
		hasAskedForKey := active.Allowance.Seq > 0 && active.Allowance.UpTo == 0 && !active.Allowance.IsLast
		if serves && (hasReruns || hasAskedForKey) {
			s.rerunUpTo[c.Name] = b.LastPos
		}
	})
}

// isRerun reports whether an earlier copy may have begun an event, and is known to have had reruns.
func (a *absence) isRerun(v *view, e *fsm.Entry) bool {
	earlier, isOpen := v.consumer.Opened(e.Pos)
	return e.Pos <= a.rerunUpTo || earlier.Deaths > 0 || (isOpen && !a.copy.runsEventsOnce())
}

// cannotWait reports whether the library needs an event in its turn, and can only get it by running it.
func (a *absence) cannotWait(e *fsm.Entry) bool {
	cacheNeedsRun := !a.addons.reportEvents() && lookahead.ChangesGuild(e.Type)
	isForVoiceClient := isOwnVoiceEvent(e, a.supervisor.botUser) && a.copy.voice.isIn(e.Guild, a.now())
	return cacheNeedsRun || isForVoiceClient
}

// reportCount keeps the status's number up to date.
func (a *absence) reportCount(v *view) {
	if a.host.committed(a.countCall) && a.count > v.me.Superseded {
		a.countCall = a.host.propose(&fsm.CountSuperseded{ConsumerRef: a.Ref, ID: a.ID, Total: a.count})
	}
}
