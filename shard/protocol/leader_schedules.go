package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// Schedule is a handler that runs at set times instead of on events.
type Schedule struct {
	// Name of the handler, and of the schedule in the cluster.
	Name string
	// Times describes what Due computes, so that a change of the schedule is noticed. It is "" if changes needn't be
	// noticed.
	Times string
	// Spec is the times as the author wrote them, for people.
	Spec string
	// Due returns the schedule's latest time in (after, until], if there is one. Earlier missed times are skipped.
	Due func(after, until time.Time) (time.Time, bool)
	// Queued means that a due time gets its entry even while an earlier entry of the schedule is pending.
	Queued bool
}

// First returns the schedule's first time between after and end, or end.
func (s Schedule) First(after, end time.Time) time.Time {
	low := after.UnixMilli()
	high := end.UnixMilli()
	for low < high {
		middle := low + (high-low)/2
		if _, due := s.Due(after, time.UnixMilli(middle)); due {
			high = middle
		} else {
			low = middle + 1
		}
	}
	if low >= end.UnixMilli() {
		return end
	}
	return time.UnixMilli(low)
}

// aheadBy is how far in the future a schedule's last run must be to count as ahead. A clock that is set back by less
// only delays the schedule.
const aheadBy = time.Minute

// Ahead reports whether the schedule would miss runs because a wrong clock has put its last one into the future.
func (s Schedule) Ahead(b *fsm.Bot, wall time.Time) bool {
	last, known := b.LastTick(s.Name)
	if !known || time.UnixMilli(last).Sub(wall) <= aheadBy {
		return false
	}
	_, misses := s.Due(wall, time.UnixMilli(last-1))
	return misses
}

// Rewind lets a schedule that is ahead go on from now. The caller must be sure of the time.
func (l *Leader) Rewind(now Time, wall time.Time, s *fsm.State, b *fsm.Bot, sched Schedule) {
	if sched.Ahead(b, wall) {
		last, _ := b.LastTick(sched.Name)
		cmd := &fsm.Rewind{Bot: b.Name, Name: sched.Name, From: last, To: wall.UnixMilli()}
		l.propose(now, s, "rewind "+b.Name+"/"+sched.Name, cmd)
	}
}

// Tick proposes a schedule's latest due time, unless that time already has an entry.
func (l *Leader) Tick(now Time, wall time.Time, s *fsm.State, b *fsm.Bot, sched Schedule) {
	key := "tick " + b.Name + "/" + sched.Name
	cmd := &fsm.Tick{Bot: b.Name, Name: sched.Name, Due: wall.UnixMilli(), At: wall.UnixMilli()}
	last, known := b.LastTick(sched.Name)
	if !known { // the first tick only marks where the schedule begins: see fsm.Tick
		l.recordTimes(now, s, b, sched)
		l.propose(now, s, key, cmd)
		return
	}
	due, ok := sched.Due(time.UnixMilli(last), wall)
	if !ok {
		l.recordTimes(now, s, b, sched) // from now on, whatever falls due does so by the present times
		return
	}
	if l.backlogAbove(s, b, noTicksAbove) {
		return // one later entry stands for all missed times
	}
	cmd.Due = due.UnixMilli()
	// If the schedule had other times while this time passed, the time is recorded without an entry.
	cmd.Quiet = sched.changed(b, last)
	if !cmd.Quiet && !sched.Queued && b.PendingOf(sched.Name) > 0 {
		return // so runs don't pile up behind a slow or failing one
	}
	l.propose(now, s, key, cmd)
}

// changed reports whether the schedule had other times at its last tick.
func (s Schedule) changed(b *fsm.Bot, last int64) bool {
	if s.Times == "" {
		return false
	}
	if same, recorded := b.HasTimes(s.Name, s.Times); recorded {
		return !same
	}
	// The last tick was stored by an older version, which didn't record the schedule's times. So the schedule
	// has changed if that tick isn't at one of its present times. A tick that isn't on a full minute proves nothing,
	// because it may be the first tick, which only records when the schedule was added.
	_, fits := s.Due(time.UnixMilli(last-1), time.UnixMilli(last))
	return !fits && last%time.Minute.Milliseconds() == 0
}

// recordTimes proposes to record the schedule's times in the state, unless the state has them already.
func (l *Leader) recordTimes(now Time, s *fsm.State, b *fsm.Bot, sched Schedule) {
	if same, _ := b.HasTimes(sched.Name, sched.Times); !same && sched.Times != "" {
		l.propose(now, s, "times "+b.Name+"/"+sched.Name, b.RecordTimes(sched.Name, sched.Times))
	}
}
