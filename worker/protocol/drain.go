package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A running copy is replaced when an operator asks for a restart (fsm.RestartConsumer), or when its supervisor or node
// is stopping. The old copy first drains: it finishes the events that it has begun. Then it stops, and its successor
// starts. With link.Settings.Overlap the successor starts first, and the old copy drains once the successor is active.
// It may then also "linger": it stays for its open conversations with users, and the successor "delegates" to it the
// events that belong to those.
//
// A drain treats two kinds of running event specially. A final event (isFinal) usually waits for a user, and may do so
// for minutes. A young event began less than youngFor, a second, ago, and will probably end soon.

// longestPause is how long new events wait for one slow listener of a copy that has to end before its successor starts.
const longestPause = 5 * time.Second

// In a rollback, a copy isn't waited for if hangingListeners of its events have been running for hangsAfter.
const (
	hangingListeners = 3
	hangsAfter       = 10 * time.Second
)

// drainWithoutDiscord bounds the drain of a copy whose node lacks Discord. Its listeners can save their data in that
// time, and would wait in vain for their requests.
const drainWithoutDiscord = 2 * time.Second

// checkDrain has a copy drain when it is asked to, and stops a draining copy when it is done. more means that the copy
// has events left to read.
func (l *lifecycle) checkDrain(v *view, more bool) {
	l.lacksDiscord = v.state.LeavesToReachDiscord(v.bot, v.consumer, &v.me)
	if l.copy.lingering.staysForConversations() {
		return
	}
	if l.status.isDraining() {
		if !l.copy.family.anyChild((*WorkerCopy).runsEvents) {
			l.stopIfDrained(v, more)
		}
		return
	}
	if !l.isAskedToStop() {
		return
	}
	if l.status.state == fsm.CopyActive {
		l.proposeState(fsm.CopyDraining)
	} else { // it has not taken over, so it has nothing to finish
		l.halt(causePlanned, "")
	}
}

// isAskedToStop reports whether the copy has to stop, whether or not it has a successor.
func (l *lifecycle) isAskedToStop() bool { return l.processes.gotSIGTERM || l.askedToDrain }

func (l *lifecycle) stopIfDrained(v *view, more bool) {
	d := l.drain()
	d.isLeaving = v.me.Leaving || l.isAskedToStop()
	switch {
	case l.copy.isChild() && v.me.DrainLimit == fsm.NoDrainLimit && l.servesOn() && !d.servesOn():
		return // it serves on while another child has to wait
	case d.hasFinishedAll() && !more:
		if !l.waitsForLastRequests(d) {
			l.halt(causePlanned, "")
		}
	case !l.copy.lingering.goesOnWaitingForUsers(v) && d.waitsForUsersInVain():
		if !l.waitsForLastRequests(d) {
			l.giveUp("")
		}
	case d.hasTimedOut():
		l.giveUp("")
	default:
		l.drainedAt = 0
	}
}

// requestGap is how long a program must have made no request, and finished no event, to count as done with its work.
const requestGap = 300 * time.Millisecond

// backlogQueueLasts is how long after its start a program may still be working off the events that had waited for it.
const backlogQueueLasts = 5 * time.Minute

// waitsForLastRequests reports whether a copy that has finished its events stays for work that no listener has awaited,
// such as that on a queue of the program's own. The node sees such work only by its requests, and by the users who wait
// for an answer. The wait is short, since a periodic job may make requests for ever. But without an add-on all of the
// program's work is of that kind. So it gets the whole drain timeout, as long as the backlog of its start may have left
// it a queue.
func (l *lifecycle) waitsForLastRequests(d drain) bool {
	l.drainedAt = cmp.Or(l.drainedAt, d.now)
	mayHaveLongQueue := !l.addons.reportEvents() && !l.status.hasServedFor(backlogQueueLasts, d.now)
	hasHadItsShortWait := !mayHaveLongQueue && l.host.due(l.drainedAt+longestPause)
	if !d.hasTimeLeft() || hasHadItsShortWait {
		return false
	}
	if l.copy.requests.underWay > 0 || l.copy.interactions.awaited.anyIsAboutToBeAnswered(d.now) {
		return true
	}
	lastActiveAt := max(l.copy.requests.lastEndedAt, l.events.lastFinishedAt)
	return lastActiveAt != 0 && !l.host.due(lastActiveAt+requestGap)
}

// drain has the facts about a draining copy that decide how long it goes on.
type drain struct {
	events *openEvents
	now    Time
	// beganAt is when the drain began, and timeout how long it may take.
	beganAt Time
	timeout time.Duration
	// takesNoMore is cursor.takesNoMore: new events wait for, or go to, the next copy.
	takesNoMore bool
	// hurried means that the restart was told not to wait, so the copy doesn't wait for users either.
	hurried bool
	// isLeaving means that the copy's supervisor or node is stopping, and has a deadline of its own.
	isLeaving bool
	// isGivenUp means that the copy's release is rolled back and its listeners hang, that it is blocked in a hurried
	// restart, or that its node lacks Discord. It gets no new events then, and little or no time for those that it has.
	isGivenUp bool
}

func (l *lifecycle) drain() drain {
	d := drain{
		events: &l.events, now: l.now(), beganAt: l.status.since, timeout: millis(l.settings.DrainTimeoutMS),
		takesNoMore: l.cursor.takesNoMore, hurried: cmp.Or(l.copy.family.parent, l.copy).quietWait.hurried,
	}
	if cmp.Or(l.copy.family.parent, l.copy).life.lacksDiscord {
		d.isGivenUp = true
		d.timeout = min(d.timeout, drainWithoutDiscord)
	}
	// A restart is the only cure for an endless loop. But a hurried drain isn't always the owner's wish, so a slow
	// synchronous call still gets the drain timeout, counted from the beginning of the block.
	if d.hurried && l.copy.IsBlocked() && d.now-l.probe.sentAt >= d.timeout {
		d.isGivenUp = true
		d.timeout = 0
	}
	if !l.copy.trial.isRolledBack {
		return d
	}
	if since, hang := d.listenersHangSince(); hang {
		d.isGivenUp = true
		d.timeout = min(d.timeout, max(since-d.beganAt, 0)+longestPause)
	}
	return d
}

// listenersHangSince reports whether hangingListeners events that wait for no user have been running for hangsAfter.
func (d drain) listenersHangSince() (since Time, hang bool) {
	hanging := 0
	for _, e := range d.events.all {
		if e.isRunning() && !e.isFinal() && d.now-e.begunAt >= hangsAfter {
			hanging++
		}
		if hanging == hangingListeners {
			return e.begunAt + hangsAfter, true
		}
	}
	return 0, false
}

func (d drain) hasFinishedAll() bool { return d.events.running == 0 && !d.events.anyIsDelegated() }

func (d drain) hasTimeLeft() bool { return d.now-d.beganAt < d.timeout }

// hasTimedOut reports whether the copy has to stop although events are running. A copy that has taken new events during
// its drain (servesOn) may have begun one just before the timeout. It then goes on while that event is expected to end
// soon, or while it works off a queue of such events.
func (d drain) hasTimedOut() bool {
	if d.hasTimeLeft() {
		return false
	}
	isAboutToFinish := d.events.anyRunning(d.expectsToEndSoon) || d.worksOffAQueue()
	return d.takesNoMore || d.isGivenUp || !isAboutToFinish
}

// worksOffAQueue reports whether the copy keeps finishing events, and still runs some that it took during the drain. A
// program that gets more events than it can handle queues them, so none of them ends soon. Stopping it at the timeout
// would cut off the whole queue. At twice the timeout, each of its events has had a whole timeout to finish.
func (d drain) worksOffAQueue() bool {
	if d.isLeaving || d.now-d.beganAt >= 2*d.timeout {
		return false
	}
	makesProgress := d.now-d.events.lastFinishedAt < longestPause // a rate limit lets events finish in bursts
	isQueued := func(e *Event) bool { return e.begunAt > d.beganAt && !e.isFinal() }
	return makesProgress && d.events.anyRunning(isQueued)
}

// waitsForUsersInVain reports whether each event that the copy still runs waits for a user, whose answer the copy
// won't get.
func (d drain) waitsForUsersInVain() bool {
	getsNoAnswers := d.takesNoMore || d.hurried
	hasJustBegun := d.now-d.beganAt < youngFor
	if !getsNoAnswers || hasJustBegun || d.events.anyIsDelegated() {
		return false
	}
	return !d.events.anyRunning(func(e *Event) bool { return !e.isFinal() })
}

// servesOn reports whether a copy that drains without a successor still takes new events. It does while it has to wait
// for a slow event anyway, so that the bot is silent only for the restart itself.
func (d drain) servesOn() bool {
	return d.hasTimeLeft() && !d.isGivenUp && slices.ContainsFunc(d.events.all, d.isDelayedBy)
}

// isDelayedBy reports whether the copy has to wait a long time for an event, or for the lingering copy that runs it.
func (d drain) isDelayedBy(e *Event) bool {
	run := cmp.Or(e.delegation.run, e) // the lingering copy's run of the event, if it has one
	worthWaiting := !run.isFinal() || !d.hurried
	return run.isRunning() && worthWaiting && !d.expectsToEndSoon(run)
}

// expectsToEndSoon reports whether a running event is young enough that new events should wait for its end. An event
// that began during the drain counts as young for longer. Otherwise a bot that always has a slow command running would
// keep taking new events, and never become idle.
func (d drain) expectsToEndSoon(e *Event) bool {
	age := d.now - e.begunAt
	beganDuringDrain := e.begunAt > d.beganAt
	if beganDuringDrain && !e.isFinal() {
		return age < longestPause
	}
	return age < youngFor
}

// servesOn reports whether a copy that drains without a successor still takes new events. A child does so as long as
// any child of its parent does, since its successor can't start before all of them have ended.
func (l *lifecycle) servesOn() bool {
	if !l.copy.isChild() || !l.copy.family.parent.status.isDraining() {
		return l.drain().servesOn()
	}
	return l.copy.family.parent.family.anyChild(func(child *WorkerCopy) bool {
		return child.runsEvents() && child.status.isDraining() && child.life.drain().servesOn()
	})
}

// awaitsDiscordInVain reports whether a stopped copy has waited long enough for the responses to its last requests,
// given that it leaves a node without Discord.
func (l *lifecycle) awaitsDiscordInVain(state *fsm.State) bool {
	whole := cmp.Or(l.copy.family.parent, l.copy)
	consumer := consumerOf(state, whole.Ref)
	me, isListed := consumer.Copy(whole.ID)
	leaves := isListed && state.LeavesToReachDiscord(state.Bot(whole.Ref.Bot), consumer, &me)
	return leaves && l.host.due(l.shutdown.since+requestGap)
}
