package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
)

// A running copy is replaced when an operator asks for a restart (fsm.RestartConsumer), or when its supervisor or node
// is stopping. The old copy first drains: it finishes the events that it has begun. Then it stops, and its successor
// starts. With link.Settings.Overlap the successor starts first, and the old copy drains once the successor is active.
// It may then also "linger": it stays for its open conversations with users, and the successor "delegates" to it the
// events that belong to those.
//
// A copy without a successor takes new events until it halts, since nobody else would run them. Only those that can
// wait are left to the next copy. So a busy copy may never be idle. It waits for the events that it runs at first, and
// then for those that it has taken meanwhile. After that it halts as soon as it cuts off no more listeners than a
// signal at the best moment of the first wait would have.

// longestPause is how long the events that can wait do so for one slow listener of a draining copy.
const longestPause = 5 * time.Second

// longestTimer is how soon an event's timer has to be due for a drain to wait for it. The add-ons know it too.
const longestTimer = 10 * time.Second

// In a rollback, a copy isn't waited for if hangingListeners of its events have been running for hangsAfter.
const (
	hangingListeners = 3
	hangsAfter       = 10 * time.Second
)

// drainWithoutDiscord bounds the drain of a copy whose node lacks Discord. Its listeners can save their data in that
// time, and would wait in vain for their requests.
const drainWithoutDiscord = 2 * time.Second

// draining is what a copy remembers from one step of its drain to the next.
type draining struct {
	hasBegun bool
	// fewestWorking is the lowest countWorking until firstEndedAt.
	fewestWorking int
	// firstEndedAt is when the last of the events from before the drain ended, or their time was up; 0 until then.
	firstEndedAt Time
	// timersUntil is up to when timers are waited for. A program that sets one for each message always has some.
	timersUntil Time
	// drainedAt is since when the copy has had no event and no timer to wait for; 0 while it has.
	drainedAt Time
	// isOver means that the copy has nothing left to wait for, or no time.
	isOver bool
	// tooBusySince is when the copy first didn't halt because that would have cut off too many listeners, or 0.
	tooBusySince Time
	// waitsLong means that something other than an event keeps the copy for a while.
	waitsLong bool
	parts     partsWait
}

// checkDrain has a copy drain when it is asked to, and stops a draining copy when it is done. more means that the copy
// has events left to read.
func (l *lifecycle) checkDrain(v *view, more bool) {
	l.lacksDiscord = v.state.LeavesToReachDiscord(v.bot, v.consumer, &v.me)
	switch {
	case l.copy.lingering.staysForConversations():
	case l.status.isDraining():
		l.followDrain(v, more)
		l.stopIfDrained(v)
	case !l.isAskedToStop():
	case l.status.state == fsm.CopyActive:
		l.proposeState(fsm.CopyDraining)
	default: // it has not taken over, so it has nothing to finish
		l.halt(causePlanned, "")
	}
}

// isAskedToStop reports whether the copy has to stop, whether or not it has a successor.
func (l *lifecycle) isAskedToStop() bool { return l.processes.gotSIGTERM || l.askedToDrain }

// followDrain brings l.draining up to date.
func (l *lifecycle) followDrain(v *view, more bool) {
	s := &l.draining
	d := l.drain()
	d.isLeaving = v.me.Leaving || l.isAskedToStop()
	if !s.hasBegun {
		l.beginDrain(v)
	}
	hasJustBegun := d.now-d.beganAt < youngFor
	getsNoAnswers := (d.takesNoMore || d.hurried) && !l.copy.lingering.goesOnWaitingForUsers(v)
	awaitsEventsUpTo := func(t Time) bool {
		return l.events.anyRunning(func(e *Event) bool {
			waitsInVain := e.rerun.waitsForUser && getsNoAnswers && !hasJustBegun
			return e.begunAt <= t && e.isAwaitedByDrain() && !waitsInVain
		})
	}
	if hasJustBegun && l.copy.isChild() { // its siblings may not all drain yet
		s.fewestWorking = l.countWorking()
	} else if s.firstEndedAt == 0 {
		s.fewestWorking = min(s.fewestWorking, l.countWorking())
	}
	if s.firstEndedAt == 0 && (!d.hasTimeLeft() || !hasJustBegun && !awaitsEventsUpTo(d.beganAt)) {
		s.firstEndedAt = d.now
	}
	if s.firstEndedAt == 0 || awaitsEventsUpTo(s.firstEndedAt) {
		s.timersUntil = d.now + longestTimer + youngFor // the event may set one until the next step
	}
	timersEndAt := min(l.addons.timersDueAt(), s.timersUntil)
	isTooBusy := s.tooBusySince != 0 && d.now-s.tooBusySince >= youngFor && l.countWorking() > s.fewestWorking
	// Short timers may follow each other until timersUntil, as those of a progress bar do.
	timersGoOn := s.firstEndedAt != 0 && d.now-s.firstEndedAt >= youngFor && d.now-timersEndAt < requestGap &&
		s.timersUntil-d.now > youngFor
	s.waitsLong = timersEndAt-d.now > youngFor || timersGoOn || isTooBusy
	hasEvents := more || awaitsEventsUpTo(d.now) || l.events.anyIsDelegated()
	switch {
	case s.parts.hasBegun:
		l.followOtherParts(v, d, hasEvents)
	case hasEvents || !l.host.due(timersEndAt):
		s.drainedAt = 0
		s.isOver = d.hasTimedOut()
	default:
		s.isOver = !l.waitsForLastRequests(d, timersEndAt)
	}
}

func (l *lifecycle) beginDrain(v *view) {
	l.draining.hasBegun = true
	l.draining.fewestWorking = l.countWorking()
	isServed := v.me.DrainLimit == fsm.NoDrainLimit || v.hasActiveCopy()
	// A copy that has lingered has had its time for timers, and in the other cases nobody serves the users meanwhile.
	if !l.copy.lingering.hasBegun() && isServed && !l.login.isLoggedOut() && !l.copy.trial.isRolledBack {
		l.addons.askForTimers(l.host)
	}
}

// judgeForDrain is called when an event begins.
func (l *lifecycle) judgeForDrain(v *view, e *Event) {
	if !l.status.isDraining() || v.me.DrainLimit != fsm.NoDrainLimit || l.copy.ReplaysAll() {
		return
	}
	e.cameAnyway = l.settings.Replay == link.ReplayNone || !showsThinking(v, l.interaction(e.Entry))
	e.cameTooLate = e.cameAnyway && l.draining.firstEndedAt != 0
	if !e.cameTooLate {
		l.draining.drainedAt = 0 // the event may end before the next step
	}
}

// isAwaitedByDrain is false for a running event that doesn't keep its copy. py-cord's listener for an autocompletion
// waits for the user's next key.
func (e *Event) isAwaitedByDrain() bool {
	waitsForKey := e.rerun.waitsForUser && e.interaction != nil && e.interaction.Kind == origin.Autocomplete
	return !e.cameTooLate && !waitsForKey
}

// drainsWith returns the copy, and the others that halt together with it. No child's successor can start before the
// parent and all its children have ended, so a child that halted earlier would miss more events.
func (l *lifecycle) drainsWith() []*WorkerCopy {
	parent := l.copy.family.parent
	if parent == nil || !parent.status.isDraining() || l.cursor.takesNoMore {
		return []*WorkerCopy{l.copy}
	}
	all := []*WorkerCopy{parent}
	for _, child := range parent.family.children {
		if child.runsEvents() && child.status.isDraining() {
			all = append(all, child)
		}
	}
	return all
}

// countWorking returns how many listeners a halt would cut off now.
func (l *lifecycle) countWorking() (n int) {
	for _, c := range l.drainsWith() {
		n += c.events.countWorking()
	}
	return n
}

func (l *lifecycle) stopIfDrained(v *view) {
	if l.copy.family.anyChild((*WorkerCopy).runsEvents) {
		return
	}
	all := l.drainsWith()
	if slices.ContainsFunc(all, func(c *WorkerCopy) bool { return !c.life.draining.isOver }) {
		return
	}
	s := &l.draining
	if l.countWorking() > s.fewestWorking && !s.parts.hasBegun && l.drain().hasTimeLeft() {
		s.tooBusySince = cmp.Or(s.tooBusySince, l.now())
		return
	}
	if l.awaitsOtherPart(v) {
		if !s.parts.hasBegun {
			s.parts.hasBegun = true
			l.host.stepAgain()
		}
		return
	}
	for _, c := range all {
		switch {
		case c == l.copy.family.parent: // it halts in its own step
			l.host.stepAgain()
		case c.events.running == 0 && !c.events.anyIsDelegated():
			c.halt(causePlanned, "")
		default:
			c.life.giveUp("")
		}
	}
}

// requestGap is how long a program must have made no request, and finished no event, to count as done with its work.
const requestGap = 300 * time.Millisecond

// backlogQueueLasts is how long after its start a program may still be working off the events that had waited for it.
const backlogQueueLasts = 5 * time.Minute

// waitsForLastRequests reports whether a copy that has finished its events stays for work that no listener has awaited,
// such as that of a timer, or on a queue of the program's own. The node sees such work only by its requests, and by the
// users who wait for an answer. The wait is short, since a periodic job may make requests for ever. But without an
// add-on all of the program's work is of that kind. So it gets the whole drain timeout, as long as a full replay at its
// start may have left it a queue.
func (l *lifecycle) waitsForLastRequests(d drain, timersEndedAt Time) bool {
	l.draining.drainedAt = cmp.Or(l.draining.drainedAt, d.now)
	isYoung := !l.status.hasServedFor(backlogQueueLasts, d.now)
	mayHaveLongQueue := l.copy.ReplaysAll() && !l.addons.reportEvents() && isYoung
	hasHadItsShortWait := !mayHaveLongQueue && l.host.due(l.draining.drainedAt+longestPause)
	if !d.hasTimeLeft() || hasHadItsShortWait {
		return false
	}
	if l.copy.requests.underWay > 0 || l.copy.interactions.awaited.anyIsAboutToBeAnswered(d.now) {
		return true
	}
	lastActiveAt := max(l.copy.requests.lastEndedAt, l.events.lastFinishedAt, timersEndedAt)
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
	// restart, or that its node lacks Discord. It gets little or no time for its events then.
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

func (d drain) hasTimeLeft() bool { return d.now-d.beganAt < d.timeout }

// hasTimedOut reports whether the copy has to stop although events are running. Just before the timeout, it may have
// taken an event that could have waited (servesOn). It then goes on while that event is expected to end soon, or while
// it works off a queue of such events.
func (d drain) hasTimedOut() bool {
	if d.hasTimeLeft() {
		return false
	}
	endsSoon := func(e *Event) bool { return !e.cameAnyway && d.expectsToEndSoon(e) }
	isAboutToFinish := d.events.anyRunning(endsSoon) || d.worksOffAQueue()
	return d.takesNoMore || d.isGivenUp || !isAboutToFinish
}

// worksOffAQueue reports whether the copy keeps finishing events, and still runs some that it could have left to the
// next copy. A program that gets more events than it can handle queues them, so none of them ends soon. Stopping it at
// the timeout would cut off the whole queue. At twice the timeout, each of its events has had a whole timeout.
func (d drain) worksOffAQueue() bool {
	if d.isLeaving || d.now-d.beganAt >= 2*d.timeout {
		return false
	}
	makesProgress := d.now-d.events.lastFinishedAt < longestPause // a rate limit lets events finish in bursts
	return makesProgress && d.events.anyRunning(d.couldHaveWaited)
}

// couldHaveWaited reports whether the copy works on an event that it could have left to the next copy.
func (d drain) couldHaveWaited(e *Event) bool {
	return e.begunAt > d.beganAt && !e.cameAnyway && !e.rerun.waitsForUser
}

// isDelayedBy reports whether the copy has to wait a long time for an event, or for the lingering copy that runs it.
func (d drain) isDelayedBy(e *Event) bool {
	run := cmp.Or(e.delegation.run, e) // the lingering copy's run of the event, if it has one
	worthWaiting := run.isAwaitedByDrain() && (!run.rerun.waitsForUser || !d.hurried)
	return run.isRunning() && worthWaiting && !d.expectsToEndSoon(run)
}

// expectsToEndSoon reports whether a running event is young enough that new events should wait for its end. One that
// could have waited itself counts as young for longer. Otherwise a bot that always has a slow slash command running
// would keep taking new ones.
func (d drain) expectsToEndSoon(e *Event) bool {
	if d.couldHaveWaited(e) {
		return d.now-e.begunAt < longestPause
	}
	return d.now-e.begunAt < youngFor
}

// servesOn reports whether a copy that drains without a successor still takes the events that could wait for one. It
// does while it has to stay anyway, so that they wait only for the restart itself.
func (l *lifecycle) servesOn() bool {
	return slices.ContainsFunc(l.drainsWith(), func(c *WorkerCopy) bool {
		d := c.life.drain()
		hasToStay := c.life.draining.waitsLong || slices.ContainsFunc(d.events.all, d.isDelayedBy)
		return hasToStay && d.hasTimeLeft() && !d.isGivenUp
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
