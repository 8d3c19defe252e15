package protocol

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// laneKey names a lane. While one of a handler's turns has stepped aside, the handler has its own lane beside the
// common one, so that only its own turns wait for it.
type laneKey struct {
	bot     string
	shard   fsm.ShardKey
	line    line
	handler string
}

// lane holds turns that begin one entry at a time, in order of position.
type lane struct {
	key   laneKey
	turns []*want // may include turns that have left the lane
	left  int     // number of turns that have left
	past  int     // at least this many leading turns have left or passed
	on    *want   // in a strict lane, the turn last allowed to begin
	ready bool    // listed in Lanes.queue
	// slow counts, by handler, the turns that have stepped aside and those that
	// wait in the handler's own lane.
	slow   map[string]int
	common *lane // for a handler's own lane, the common lane
}

// laneOf finds the lane that a turn waits in, nil for none.
func (l *Lanes) laneOf(e *fsm.Entry, handler string) *lane {
	order := OrderUsual
	if l.Order != nil {
		order = l.Order(e, handler)
	}
	at := lineOf(e, order)
	if at == (line{}) {
		return nil
	}
	key := laneKey{bot: e.Bot, shard: e.Shard, line: at}
	if at.id != 0 {
		key.shard = fsm.ShardKey{} // a guild's events may come from another shard when the bot grows
	}
	ln := l.lane(key)
	if ln.slow[handler] > 0 {
		return l.beside(ln, handler)
	}
	return ln
}

func (l *Lanes) lane(k laneKey) *lane {
	ln := l.lanes[k]
	if ln == nil {
		if n := len(l.spare); n > 0 {
			ln, l.spare = l.spare[n-1], l.spare[:n-1]
		} else {
			ln = new(lane)
		}
		ln.key = k
		l.lanes[k] = ln
	}
	return ln
}

// beside returns a handler's own lane.
func (l *Lanes) beside(ln *lane, handler string) *lane {
	k := ln.key
	k.handler = handler
	own := l.lane(k)
	own.common = ln
	return own
}

// enter puts a turn into its lane.
func (ln *lane) enter(t *want) {
	at := len(ln.turns)
	for at > 0 && ln.turns[at-1].job.entry.Pos > t.job.entry.Pos {
		at-- // only a retried dead letter comes out of order
	}
	ln.turns = slices.Insert(ln.turns, at, t)
	ln.past = min(ln.past, at)
	t.lane = ln
	if ln.common != nil {
		ln.common.slowed(t.handler)
	}
}

func (ln *lane) slowed(handler string) {
	if ln.slow == nil {
		ln.slow = make(map[string]int)
	}
	ln.slow[handler]++
}

// caughtUp undoes one call of slowed.
func (l *Lanes) caughtUp(ln *lane, handler string) {
	if ln.slow[handler]--; ln.slow[handler] <= 0 {
		delete(ln.slow, handler)
	}
	l.tidy(ln)
}

// wake queues a lane to be examined. Callers may skip lanes in which this node runs nothing.
func (l *Lanes) wake(ln *lane) {
	if ln != nil && !ln.ready {
		ln.ready = true
		l.queue = append(l.queue, ln)
	}
}

// leave takes a turn out of its lane, which goes on.
func (l *Lanes) leave(t *want) {
	ln := t.lane
	if ln == nil {
		return
	}
	t.lane, t.since = nil, 0
	ln.left++
	ln.shrink()
	if len(ln.turns) > 0 {
		l.wake(ln)
	}
	l.tidy(ln)
	if ln.common != nil {
		l.caughtUp(ln.common, t.handler)
	}
}

// shrink removes turns that have left: at once from the front, and from the rest when they are the majority. So each
// turn is copied only a few times, however long the lane is.
func (ln *lane) shrink() {
	for len(ln.turns) > 0 && ln.turns[0].lane != ln {
		shift(&ln.turns)
		ln.left, ln.past = ln.left-1, max(0, ln.past-1)
	}
	if 2*ln.left > len(ln.turns) {
		ln.turns = slices.DeleteFunc(ln.turns, func(t *want) bool { return t.lane != ln })
		ln.left, ln.past = 0, 0
	}
}

// tidy forgets an empty lane.
func (l *Lanes) tidy(ln *lane) {
	if len(ln.turns) > 0 || len(ln.slow) > 0 || l.lanes[ln.key] != ln {
		return
	}
	delete(l.lanes, ln.key)
	if !ln.ready && ln.common == nil && len(l.spare) < maxSpare {
		*ln = lane{turns: ln.turns[:0]}
		l.spare = append(l.spare, ln)
	}
}

// maxSpare bounds the lanes kept for reuse.
const maxSpare = 256

// stepAside lets a lane go on without a turn that fails or is slow. From then on the same handler's later turns wait
// in a lane of their own. So a handler that hangs at every event delays the others by one second in total, not by one
// second per event.
func (l *Lanes) stepAside(t *want) {
	ln := t.lane
	if ln == nil || ln.key.line.strict {
		return
	}
	common := cmp.Or(ln.common, ln)
	common.slowed(t.handler)
	t.aside = common
	l.leave(t)
	l.stir(t)
	if ln == common {
		l.part(common, t.handler)
	}
}

// overdue lets a lane go on without a turn that has blocked it for Aside. A turn that spent part of that time waiting
// for a place is not slow itself. It moves to its handler's own lane, where the handler's next turn still waits for
// it.
func (l *Lanes) overdue(t *want) {
	ln := t.lane
	if t.job.entry.Runner != l.Self || t.begun == 0 && t.phase != waiting {
		l.stepAside(t)
		return
	}
	t.since = t.begun
	if ln.common == nil && !ln.key.line.strict {
		l.part(ln, t.handler)
	}
}

// part moves a handler's remaining turns into the handler's own lane.
func (l *Lanes) part(ln *lane, handler string) {
	var rest, own []*want
	for _, t := range ln.turns {
		switch {
		case t.lane != ln:
		case t.handler == handler && t.phase != passed:
			own = append(own, t)
		default:
			rest = append(rest, t)
		}
	}
	ln.turns, ln.left, ln.past = rest, 0, 0
	l.wake(ln)
	if len(own) == 0 {
		return
	}
	beside := l.beside(ln, handler)
	for _, t := range own {
		beside.enter(t)
	}
	l.wake(beside)
}

// back tells a lane that a turn which had stepped aside is over.
func (l *Lanes) back(t *want) {
	if ln := t.aside; ln != nil {
		t.aside = nil
		l.caughtUp(ln, t.handler)
	}
}

// look finds the turns of a lane's first entry that may begin now.
func (l *Lanes) look(ln *lane, now Time) {
	for ln.past < len(ln.turns) && ln.over(ln.turns[ln.past]) {
		ln.past++
	}
	if ln.past == len(ln.turns) {
		return
	}
	if ln.key.line.strict && ln.on != nil && ln.on.lane == ln && ln.on.active() {
		return // in a strict lane, one event's handlers also run one at a time
	}
	first := ln.turns[ln.past].job
	for _, t := range ln.turns[ln.past:] {
		if ln.over(t) {
			continue
		}
		if t.job != first {
			return
		}
		if t.since == 0 && !ln.key.line.strict {
			t.since = now
			l.watch(t, now)
		}
		if l.may(t, now) {
			l.offer(t)
			if ln.key.line.strict {
				ln.on = t
				return
			}
		}
	}
}

// over reports whether a lane needn't wait for one of its turns.
func (ln *lane) over(t *want) bool { return t.lane != ln || t.phase == passed }

// first reports whether all earlier entries in a turn's strict lane are over; in other lanes it is always true. An
// entry may have come back since the turn was listed, if its acknowledgement was refused.
func (t *want) first() bool {
	ln := t.lane
	if ln == nil || !ln.key.line.strict {
		return true
	}
	for _, x := range ln.turns[ln.past:] {
		if !ln.over(x) {
			return x.job == t.job
		}
	}
	return true
}

// may reports whether a turn at the head of its lane is due and not listed yet.
func (l *Lanes) may(t *want, now Time) bool { return !t.queued && l.due(t, now) }

// due reports whether this node is to run a turn, and its time has come.
func (l *Lanes) due(t *want, now Time) bool {
	return t.phase == waiting && !t.gone && t.job.entry.Runner == l.Self && now >= t.notBefore
}
