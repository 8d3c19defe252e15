package protocol

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// An entry is an event in the journal, and a run is one handler's work on one entry. For example, two handlers get a
// channel's messages, in the default order. Both run on the first message, and the second message waits for them in the
// channel's lane. If one handler takes longer than SlowAfter, the other goes on to the second message without it.
//
// An entry's Runner is the node that has to run it. A run has "passed" if it is over, and its acknowledgement is on its
// way and can't meet a conflict. A slot is room for one of the runs that a handler may have at once.

// laneKey names a lane. All handlers that want the same order share one lane, the common lane, whose key names no
// handler. While a slow or failing run of a handler has left the common lane ("stepped aside"), that handler's later
// runs wait in a lane of its own, whose key names the handler. So the handler doesn't hold up the others again.
type laneKey struct {
	bot     string
	shard   fsm.ShardKey
	order   orderKey
	handler string
}

// lane holds runs that begin one entry at a time, in order of position: for example those of one channel. A slow or
// failing run "steps aside": it leaves the lane, so that the runs behind it can begin. In a strict lane no run does.
type lane struct {
	key       laneKey
	runs      []*pendingRun // may include runs that have left the lane
	leftCount int           // number of runs that have left
	past      int           // at least this many runs at the front have left the lane or have passed
	current   *pendingRun   // in a strict lane, the run that was last allowed to begin
	ready     bool          // listed in Lanes.queue
	// slow counts, by handler, the runs that have stepped aside and those that
	// wait in the handler's own lane.
	slow   map[string]int
	common *lane // for a handler's own lane, the common lane
}

// laneOf returns the lane in which a handler's run of an entry waits, or nil if the run waits for no other.
func (l *Lanes) laneOf(e *fsm.Entry, handler string) *lane {
	order := OrderUsual
	if l.Order != nil {
		order = l.Order(e, handler)
	}
	at := orderKeyOf(e, order)
	if at == (orderKey{}) {
		return nil
	}
	key := laneKey{bot: e.Bot, shard: e.Shard, order: at}
	if at.id != 0 { // the order is that of one guild or of something in it, and not that of a whole shard
		key.shard = fsm.ShardKey{} // a guild's events may come from another shard when the bot grows
	}
	ln := l.lane(key)
	if ln.slow[handler] > 0 {
		return l.handlerLane(ln, handler)
	}
	return ln
}

// lane returns the lane with a key, and creates it if there is none.
func (l *Lanes) lane(k laneKey) *lane {
	ln := l.lanes[k]
	if ln == nil {
		if n := len(l.spare); n > 0 {
			ln = l.spare[n-1]
			l.spare = l.spare[:n-1]
		} else {
			ln = new(lane)
		}
		ln.key = k
		l.lanes[k] = ln
	}
	return ln
}

// handlerLane returns a handler's own lane.
func (l *Lanes) handlerLane(ln *lane, handler string) *lane {
	k := ln.key
	k.handler = handler
	own := l.lane(k)
	own.common = ln
	return own
}

// insert puts a run into its lane.
func (ln *lane) insert(t *pendingRun) {
	at := len(ln.runs)
	for at > 0 && ln.runs[at-1].job.entry.Pos > t.job.entry.Pos {
		at-- // only a retried dead letter comes out of order
	}
	ln.runs = slices.Insert(ln.runs, at, t)
	ln.past = min(ln.past, at)
	t.lane = ln
	if ln.common != nil {
		ln.common.markSlow(t.handler)
	}
}

// markSlow counts one more run of a handler that has stepped aside from this lane, or waits in the handler's own lane.
func (ln *lane) markSlow(handler string) {
	if ln.slow == nil {
		ln.slow = make(map[string]int)
	}
	ln.slow[handler]++
}

// caughtUp undoes one call of markSlow.
func (l *Lanes) caughtUp(ln *lane, handler string) {
	ln.slow[handler]--
	if ln.slow[handler] <= 0 {
		delete(ln.slow, handler)
	}
	l.dropIfEmpty(ln)
}

// wake queues a lane for the next call of Next to examine. Callers needn't wake a lane in which this node runs nothing.
func (l *Lanes) wake(ln *lane) {
	if ln != nil && !ln.ready {
		ln.ready = true
		l.queue = append(l.queue, ln)
	}
}

// leave takes a run out of its lane, and wakes the lane so that the runs behind it can begin.
func (l *Lanes) leave(t *pendingRun) {
	ln := t.lane
	if ln == nil {
		return
	}
	t.lane = nil
	t.blockingSince = 0
	ln.leftCount++
	ln.compact()
	if len(ln.runs) > 0 {
		l.wake(ln)
	}
	l.dropIfEmpty(ln)
	if ln.common != nil {
		l.caughtUp(ln.common, t.handler)
	}
}

// compact removes the runs that have left the lane from its list. Those at the front go at once, the others only when
// they are more than half of the list. So each run is copied only a few times, however long the lane is.
func (ln *lane) compact() {
	for len(ln.runs) > 0 && ln.runs[0].lane != ln {
		shift(&ln.runs)
		ln.leftCount--
		ln.past = max(0, ln.past-1)
	}
	if 2*ln.leftCount > len(ln.runs) {
		ln.runs = slices.DeleteFunc(ln.runs, func(t *pendingRun) bool { return t.lane != ln })
		ln.leftCount = 0
		ln.past = 0
	}
}

// dropIfEmpty forgets an empty lane.
func (l *Lanes) dropIfEmpty(ln *lane) {
	if len(ln.runs) > 0 || len(ln.slow) > 0 || l.lanes[ln.key] != ln {
		return
	}
	delete(l.lanes, ln.key)
	// A lane is reused only if nothing may still point to it: neither the queue, nor the runs of a handler's own lane.
	if !ln.ready && ln.common == nil && len(l.spare) < maxSpare {
		*ln = lane{runs: ln.runs[:0]}
		l.spare = append(l.spare, ln)
	}
}

// maxSpare bounds the lanes kept for reuse.
const maxSpare = 256

// stepAside lets a lane go on without a run that fails or is slow. From then on the same handler's later runs wait
// in a lane of their own. So a handler that hangs at every event delays the others by one second in total, not by one
// second per event.
func (l *Lanes) stepAside(t *pendingRun) {
	ln := t.lane
	if ln == nil || ln.key.order.strict {
		return
	}
	common := cmp.Or(ln.common, ln)
	common.markSlow(t.handler)
	t.asideFrom = common
	l.leave(t)
	l.markDirty(t)
	if ln == common {
		l.splitOffHandler(common, t.handler)
	}
}

// unblockLane lets a lane go on without a run that has blocked it for SlowAfter. Usually the run steps aside. But a run
// that spent part of that time waiting for a slot is not slow itself. Such a run moves to its handler's own lane
// instead, where the handler's next run still waits for it.
func (l *Lanes) unblockLane(t *pendingRun) {
	ln := t.lane
	runsElsewhere := t.job.entry.Runner != l.Self
	// startedAt is cleared once a run has ended or has been running for SlowAfter.
	hasHadItsTime := t.startedAt == 0 && t.phase != waiting
	if runsElsewhere || hasHadItsTime {
		l.stepAside(t)
		return
	}
	t.blockingSince = t.startedAt
	if ln.common == nil && !ln.key.order.strict {
		l.splitOffHandler(ln, t.handler)
	}
}

// splitOffHandler moves a handler's remaining runs into the handler's own lane.
func (l *Lanes) splitOffHandler(ln *lane, handler string) {
	var rest, own []*pendingRun
	for _, t := range ln.runs {
		if t.lane != ln {
			continue // the run has left the lane
		}
		if t.handler == handler && t.phase != passed {
			own = append(own, t)
		} else {
			rest = append(rest, t)
		}
	}
	ln.runs = rest
	ln.leftCount = 0
	ln.past = 0
	l.wake(ln)
	if len(own) == 0 {
		return
	}
	beside := l.handlerLane(ln, handler)
	for _, t := range own {
		beside.insert(t)
	}
	l.wake(beside)
}

// clearAside tells a lane that a run which had stepped aside is over.
func (l *Lanes) clearAside(t *pendingRun) {
	if ln := t.asideFrom; ln != nil {
		t.asideFrom = nil
		l.caughtUp(ln, t.handler)
	}
}

// scanLane lists those runs of a lane's first unfinished entry that may begin now.
func (l *Lanes) scanLane(ln *lane, now Time) {
	for ln.past < len(ln.runs) && ln.isPast(ln.runs[ln.past]) {
		ln.past++
	}
	if ln.past == len(ln.runs) {
		return
	}
	if ln.key.order.strict && ln.current != nil && ln.current.lane == ln && ln.current.active() {
		return // in a strict lane, one event's handlers also run one at a time
	}
	first := ln.runs[ln.past].job
	for _, t := range ln.runs[ln.past:] {
		if ln.isPast(t) {
			continue
		}
		if t.job != first {
			return
		}
		if t.blockingSince == 0 && !ln.key.order.strict {
			t.blockingSince = now
			l.watch(t, now)
		}
		if l.mayEnqueue(t, now) {
			l.enqueue(t)
			if ln.key.order.strict {
				ln.current = t
				return
			}
		}
	}
}

// isPast reports whether a lane needn't wait for one of its runs, because the run has left the lane or has passed.
func (ln *lane) isPast(t *pendingRun) bool { return t.lane != ln || t.phase == passed }

// isHead reports whether all earlier entries in a run's strict lane are over; in other lanes it is always true. An
// entry may have come back since the run was listed, if its acknowledgement was refused.
func (t *pendingRun) isHead() bool {
	ln := t.lane
	if ln == nil || !ln.key.order.strict {
		return true
	}
	for _, x := range ln.runs[ln.past:] {
		if !ln.isPast(x) {
			return x.job == t.job
		}
	}
	return true
}

// mayEnqueue reports whether a run at the head of its lane is due, and isn't listed as ready yet.
func (l *Lanes) mayEnqueue(t *pendingRun, now Time) bool { return !t.queued && l.due(t, now) }

// due reports whether a run waits to be started by this node, and its time has come.
func (l *Lanes) due(t *pendingRun, now Time) bool {
	return t.phase == waiting && !t.gone && t.job.entry.Runner == l.Self && now >= t.notBefore
}
