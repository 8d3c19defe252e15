package protocol

import (
	"container/heap"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// An entry is an event in the journal, a job is this node's state for one entry, and a run is one handler's work on it.
// A run passes two waits before it begins. It waits in its lane, a queue such as that of one channel, until the earlier
// entries are done. It is then "ready", and waits for a slot in its handler's pool, which limits the runs that go on at
// once. A run that holds up its lane for SlowAfter "steps aside", and the lane goes on without it.

// Next returns the runs to begin now, and marks them running. record holds the commands that the log needs before other
// runs may begin: failures, and the marks of entries that are about to run alone.
//
// A suspect is an entry that may have crashed earlier runners. Once the log marks a suspect as running alone, nothing
// else begins on this node until the suspect's outcome is applied, or it has run for SlowAfter and its mark is removed.
// So if the process dies, only the suspect is given up. For the exception, see markStays.
func (l *Lanes) Next(now Time) (start []*Run, record []*fsm.Fail) {
	l.advanceTime(now)
	record = l.takeFails()
	// A suspect is running alone, or waits for the log to mark it as running alone.
	if l.alone != nil || l.awaitedSuspect != nil {
		return nil, record
	}
	l.collectReady(now)
	for {
		if l.othersMayStart() {
			start = append(start, l.startAll(now)...)
			l.othersFirst = false
		}
		// crashCandidates counts the runs that began less than SlowAfter ago. A suspect waits until there are none,
		// since a crash might be theirs.
		if len(l.suspects) == 0 || l.crashCandidates > 0 {
			return start, record
		}
		if alone, fail := l.runSuspect(now); len(alone)+len(fail) > 0 {
			return append(start, alone...), append(record, fail...)
		}
	}
}

// othersMayStart reports whether runs that aren't suspects may begin. While there are suspects, the ready runs are
// started once after each suspect has run. That is left out if the log already marks the next suspect as running alone.
func (l *Lanes) othersMayStart() bool {
	if len(l.suspects) == 0 {
		return true
	}
	return l.othersFirst && !l.suspects[0].entry.Alone
}

// advanceTime handles the passing of time: runs that have blocked others for SlowAfter step aside, and delayed runs
// that are due are queued.
func (l *Lanes) advanceTime(now Time) {
	for len(l.watched) > 0 && l.watched[0].at+l.SlowAfter <= now {
		w := shift(&l.watched)
		// w.at is when the run began, or began to block its lane. If the run's own time differs, that is over already.
		if w.t.startedAt == w.at {
			l.clearCrashCandidate(w.t)
			l.clearOverdueMark(w.t.job)
		}
		if w.t.blockingSince == w.at {
			l.unblockLane(w.t)
		}
	}
	for len(l.delayed) > 0 && l.delayed[0].at <= now {
		if d := heap.Pop(&l.delayed).(delay); !d.t.gone {
			l.markDirty(d.t)
		}
	}
}

// watch records that a run blocks others from now on.
func (l *Lanes) watch(t *pendingRun, now Time) { l.watched = append(l.watched, delay{t: t, at: now}) }

// clearCrashCandidate stops counting a run among those that may yet crash the process.
func (l *Lanes) clearCrashCandidate(t *pendingRun) {
	if t.startedAt == 0 {
		return
	}
	t.startedAt = 0
	l.crashCandidates--
	if l.alone == t {
		l.alone = nil
	}
}

// collectReady lists the runs that may begin if their handlers have a slot.
func (l *Lanes) collectReady(now Time) {
	lanes := l.queue
	l.queue = nil
	for _, ln := range lanes {
		ln.ready = false
		l.scanLane(ln, now)
	}
	loose := l.laneless
	l.laneless = nil
	for _, t := range loose {
		if l.mayEnqueue(t, now) {
			l.enqueue(t)
		}
	}
}

// enqueue lists a run among those that may begin.
func (l *Lanes) enqueue(t *pendingRun) {
	t.queued = true
	if t.job.entry.Alone {
		l.addSuspect(t.job, true) // nothing else begins while the log marks the entry as running alone
		return
	}
	l.ready = append(l.ready, t)
}

// startAll starts the runs that are ready. It loops, because a listed run may turn out to have an earlier run before
// it, which queues its lane to be examined again.
func (l *Lanes) startAll(now Time) (start []*Run) {
	for {
		l.collectReady(now)
		start = append(start, l.startReady(now)...)
		if len(l.queue) == 0 {
			return start
		}
	}
}

// startReady starts the listed runs for which there are slots. Runs that already wait for a slot go first.
func (l *Lanes) startReady(now Time) (start []*Run) {
	ready := l.ready
	l.ready = nil
	for _, t := range ready {
		if !l.revalidate(t) {
			continue
		}
		if p := l.freePoolFor(t); p != nil {
			start = append(start, l.startRun(t, p, now))
		} else {
			l.awaitSlot(t)
		}
	}
	return append(start, l.startWaiting(now)...)
}

// revalidate reports whether a run that is listed may still begin, and unlists it if not.
func (l *Lanes) revalidate(t *pendingRun) bool {
	switch {
	case !t.queued: // runSuspect has already started it
		return false
	case t.gone || t.phase != waiting || t.job.entry.Runner != l.Self:
		t.queued = false
		return false
	case !t.isHead():
		t.queued = false
		l.wake(t.lane)
		return false
	case l.isSuspect(t.job):
		l.addSuspect(t.job, false)
		return false
	}
	return true
}

// startWaiting begins runs that have waited for a slot.
func (l *Lanes) startWaiting(now Time) (start []*Run) {
	crowded := l.fullPools
	l.fullPools = nil
	for _, p := range crowded {
		for len(p.queue) > 0 {
			t := p.queue[0]
			if l.revalidate(t) {
				if !l.hasSlot(p, t) {
					break
				}
				start = append(start, l.startRun(t, p, now))
			}
			shift(&p.queue)
		}
		p.full = len(p.queue) > 0
		if p.full {
			l.fullPools = append(l.fullPools, p)
		}
	}
	return start
}

// enqueueIn has a run wait for a slot of a pool.
func (l *Lanes) enqueueIn(p *slotPool, t *pendingRun) {
	p.queue = append(p.queue, t)
	if !p.full {
		p.full = true
		l.fullPools = append(l.fullPools, p)
	}
}

// poolOf returns the pool of slots that a run uses, and creates it if there is none.
func (l *Lanes) poolOf(t *pendingRun) *slotPool {
	k := slotKey{t.job.entry.Bot, t.handler, t.job.entry.Type == discord.EventInteractionCreate}
	p := l.pools[k]
	if p == nil {
		p = &slotPool{limit: l.Slots}
		if k.interactions {
			p.limit *= 4 // one handler serves all commands, and no lane throttles interactions
		}
		if l.Urgent != nil {
			p.reserve = &slotPool{limit: l.Slots / reserveShare}
			p.limit -= p.reserve.limit
		}
		l.pools[k] = p
	}
	return p
}

// hasSlot reports whether there is a slot for a run. Expired runs end at once, and may use up to twice the limit.
func (l *Lanes) hasSlot(p *slotPool, t *pendingRun) bool {
	if p.used < p.limit {
		return true
	}
	return p.used < 2*p.limit && l.Expired != nil && l.Expired(t.job.entry, t.handler)
}

// startRun marks a run as running, in one of p's slots.
func (l *Lanes) startRun(t *pendingRun, p *slotPool, now Time) *Run {
	e := t.job.entry
	t.run = &Run{
		Entry: e, Handler: t.handler, Attempt: t.attempts + 1, Excused: t.excused, Promoted: t.promoted,
		Repeat: t.everStarted || e.MayHaveRun(), Crowded: l.isCrowded(e), pending: t, pool: p,
	}
	if e.Alone && !l.markStays(t.job) {
		t.run.MarkedUntil = now + l.SlowAfter
	}
	t.phase = running
	t.queued = false
	t.everStarted = true
	t.runnerChanged = false
	l.running++
	l.crashCandidates++
	p.used++
	t.startedAt = now
	// If blockingSince is now, the lane has just added the run to l.watched.
	if t.blockingSince != now {
		l.watch(t, now)
	}
	if t.lane != nil && t.blockingSince == 0 {
		t.blockingSince = now
	}
	return t.run
}

// addSuspect adds an entry to the queue of suspects, at the front if first is set.
func (l *Lanes) addSuspect(j *job, first bool) {
	if j.suspect {
		return
	}
	j.suspect = true
	if first {
		l.suspects = slices.Insert(l.suspects, 0, j)
	} else {
		l.suspects = append(l.suspects, j)
	}
}

// runSuspect starts a handler of the first suspect. If the log doesn't mark that suspect as running alone yet,
// runSuspect starts nothing, and returns the Fail that sets the mark.
func (l *Lanes) runSuspect(now Time) (start []*Run, record []*fsm.Fail) {
	for len(l.suspects) > 0 {
		j := l.suspects[0]
		var due []*pendingRun
		for _, t := range j.runs {
			if t.queued && !t.isHead() {
				l.wake(t.lane)
			}
			t.queued = t.queued && l.due(t, now) && t.isHead()
			if t.queued {
				due = append(due, t)
			}
		}
		if len(due) > 0 && l.isSuspect(j) {
			if !j.entry.Alone {
				l.awaitedSuspect = j
				return nil, []*fsm.Fail{l.failCommand(j.entry, true, nil)}
			}
			l.alone = due[0]
			l.othersFirst = true
			due = due[:1]
		}
		for _, t := range due {
			start = append(start, l.startRun(t, l.poolOf(t), now))
		}
		if !slices.ContainsFunc(j.runs, func(t *pendingRun) bool { return t.queued }) {
			shift(&l.suspects).suspect = false
		}
		if len(start) > 0 {
			return start, nil
		}
	}
	return nil, nil
}

// Deadline returns the earliest time at which Next may have new work.
func (l *Lanes) Deadline() (at Time, ok bool) {
	for len(l.watched) > 0 && !l.watched[0].isCurrent() {
		shift(&l.watched)
	}
	if len(l.watched) > 0 {
		at = l.watched[0].at + l.SlowAfter
		ok = true
	}
	if len(l.delayed) == 0 {
		return at, ok
	}
	if due := l.delayed[0].at; !ok || due < at {
		return due, true
	}
	return at, ok
}

// isCurrent reports whether an element of Lanes.watched still applies: its run has been running, or has blocked its
// lane, since d.at.
func (d delay) isCurrent() bool { return d.t.startedAt == d.at || d.t.blockingSince == d.at }
