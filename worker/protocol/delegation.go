package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// A copy lingers if it has been replaced, but stays for its open conversations with users (linger.go). The copy that
// owns an event may delegate it, that is, have a lingering copy at the same node run it. It does so for a click on a
// button that the lingering copy wrote, and for an event of a guild in which the lingering copy plays music. The owner
// holds the event meanwhile, and reports it as finished when the delegate has finished it. So the replicated state
// needn't know about delegation.

// delegation is set in the owner's Event while the event is delegated.
type delegation struct {
	// to is the lingering copy that is to run the event.
	to *WorkerCopy
	// run is the delegate's own Event; nil until the delegate has begun it.
	run *Event
}

func (e *Event) isDelegated() bool { return e.delegation.to != nil }

func (o *openEvents) anyIsDelegated() bool { return slices.ContainsFunc(o.all, (*Event).isDelegated) }

// delegate passes one of this copy's events to a lingering copy, if the event belongs to a conversation there. It
// reports whether it has done so.
func (l *lingering) delegate(e *Event) bool {
	runner := l.copy
	for _, other := range l.host.workers {
		if other == l.copy || other.Ref != l.Ref || !other.lingering.canBeDelegate(e.Entry) {
			continue
		}
		if other.voice.keepsGuildForVoice(e.Guild) {
			runner = other
			break
		}
		// Of the copies that have written the menu which a click comes from, the last writer gets the click. lastWrite
		// is higher for a later write, and 0 if the copy hasn't written the menu, or the event is no click or form.
		in := l.interaction(e.Entry)
		keepsMenus := other.lingering.replacedWithin(other.settings.LingerMS, l.now())
		if keepsMenus && other.interactions.menus.lastWrite(in) > runner.interactions.menus.lastWrite(in) {
			runner = other
		}
	}
	if runner == l.copy {
		return false
	}
	e.delegation.to = runner
	return true
}

// canBeDelegate reports whether the copy lingers, and is still going to read an event.
func (l *lingering) canBeDelegate(e *fsm.Entry) bool {
	return l.isLingering() && l.isServing() && l.cursor.read < e.Pos && l.connections.forEvent(e) != nil
}

// follow is delivery.follow for a lingering copy. It owns none of the events that it still reads, so its reading is no
// progress to report.
func (l *lingering) follow(v *view) (more bool) {
	d := &l.copy.delivery
	if !l.isFull() && !v.page.lost {
		v.page.fill(v.bot)
	}
	l.connections.sendAhead(l.cursor.takeMemberAnswers(v.bot))
	// Even a voice event that was sent ahead is taken, since its owner may have delegated it, and then waits for it.
	take := func(v *view, entry *fsm.Entry) bool { return d.takeBy(l.take, v, entry) }
	waits := d.settleHeldEvents(v) || l.takePage(v, take)
	if l.cursor.read == v.bot.LastPos && !waits {
		d.endCatchUp()
	}
	l.noteCaughtUp(v)
	return !waits && v.page.isFull()
}

// take runs an event if its owner has delegated it to this copy. Otherwise only the copy's cache and collectors get the
// event. It reports false if the event has to wait.
func (l *lingering) take(v *view, entry *fsm.Entry) bool {
	inOwner, decided := l.ownersDecision(v, entry.Pos)
	if !decided {
		return false
	}
	stream := l.connections.forEvent(entry)
	if inOwner != nil && inOwner.delegation.to == l.copy {
		ownersStatus := &inOwner.stream.copy.status
		e := &Event{Entry: entry, stream: stream, Again: inOwner.Again || ownersStatus.cameBeforeTakeover(entry.Pos)}
		if !l.copy.delivery.begin(v, e) {
			return false
		}
		l.send(e, modeRun)
		inOwner.delegation.run = e
		return true
	}
	if stream == nil || !updatesCache(entry) {
		return true
	}
	// A muted event only updates the library's cache. A fed event also reaches the collectors, the listeners that wait
	// for a user. They must not see the deletion of a stub, a deferral's leftover message, which would end them.
	if v.deletesStub(entry) {
		stream.pushEvent(entry, modeMute)
	} else {
		stream.pushEvent(entry, modeFeed)
	}
	return true
}

// ownersDecision reports whether the owner of the event at a position has decided who runs it. A lingering copy reads
// an event only after that. inOwner is the owner's Event, if the event is still open there.
func (l *lingering) ownersDecision(v *view, pos uint64) (inOwner *Event, decided bool) {
	if v.consumer.Finished(pos) {
		return nil, true
	}
	i := slices.IndexFunc(l.host.workers, func(other *WorkerCopy) bool { return other.ID == v.consumer.Owner(pos) })
	if i < 0 {
		return nil, false
	}
	owner := l.host.workers[i]
	takesEvents := owner.isServing() && owner.cursor.isFollowing() && !owner.life.login.isLoggedOut()
	if !takesEvents || owner.readAsOwner() < pos { // the owner hasn't come to the event yet
		return nil, false
	}
	inOwner = owner.events.at(pos)
	if inOwner == nil { // the owner has finished the event, or has passed over it
		return nil, true
	}
	waitsInOwner := inOwner.isQueued || inOwner.waitsBehindUser
	return inOwner, inOwner.isRunning() || inOwner.isDelegated() || waitsInOwner
}

// settleDelegated reports whether a delegate has finished one of this copy's events. If the delegate is not going to
// finish the event, this copy takes it back.
func (l *lingering) settleDelegated(e *Event) (finished bool) {
	if !e.isDelegated() {
		return false
	}
	d := e.delegation
	if d.isFinished() {
		l.reports.progressChanged = true
		// The delegate still runs the event, which waits for a user and must not run again. Tell the cluster at once.
		if d.run.rerun.stage == runFinalAndReported {
			l.reports.progressIsAwaited = true
		}
		return true
	}
	hasBegun := d.run != nil
	// Once the delegate is past the shutdown phase "remembering", Discord's answers to its requests are stored. So this
	// copy can run the event again without repeating those requests.
	hasStopped := d.to.shutdown.phase > remembering
	willNotBegin := !hasBegun && !d.to.lingering.isLingering()
	if hasStopped || willNotBegin {
		e.Again = e.Again || hasBegun
		e.delegation = delegation{}
	}
	return false
}

// isFinished reports whether the delegate has finished the event, or has begun a run that must be the event's last.
func (d delegation) isFinished() bool {
	if d.run == nil {
		return false
	}
	return d.run.state == eventFinished || d.to.delivery.rerunPolicy().isLastRun(d.run)
}

// leavesToDelegate reports whether this copy, which is about to end, reports a delegated event as finished. It does so
// if the delegate has begun the event and will finish it. Otherwise the next owner would run it beside the delegate.
func (l *lingering) leavesToDelegate(e *Event) bool {
	isEnding := !l.isServing() || l.copy.life.login.isLoggedOut()
	if e.delegation.run == nil || !isEnding {
		return false
	}
	return e.delegation.to.isServing() || e.delegation.isFinished()
}
