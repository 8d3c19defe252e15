package protocol

import (
	"container/heap"

	"github.com/botnode/botnode/fsm"
)

// over undoes the bookkeeping of run. It returns the turn, or nil if its outcome no longer matters, and whether it
// ran alone.
func (l *Lanes) over(r *Turn) (t *want, alone bool) {
	t = r.of
	if t.run != r {
		return nil, false
	}
	alone = l.alone == t
	l.trust(t)
	l.running--
	if !r.Hangs {
		r.at.used--
	}
	t.run, t.phase = nil, waiting
	if t.gone {
		return nil, false
	}
	l.wake(t.lane)
	return t, alone
}

// Returned records that a handler which was given up as hanging has returned after all. Only then is its place freed,
// so that handlers that never return can't pile up.
func (l *Lanes) Returned(r *Turn) { r.at.used-- }

// Passed records that a turn is over and its acknowledgement is in flight. The acknowledgement depends on no reads,
// so it can't conflict, and the lane goes on before it is applied.
func (l *Lanes) Passed(r *Turn) {
	t, alone := l.over(r)
	switch {
	case t == nil:
	case t.left:
		l.later(t) // the acknowledgement may have been refused while another node had the entry
	case t.job.entry.Attempts > 0 || t.job.entry.Alone:
		// This entry may have crashed an earlier runner. A death is blamed on the first entry left in the lane, so
		// the lane waits until this entry is gone.
		l.settle(t, alone)
	default:
		t.phase, t.since = passed, 0
	}
}

// Settled records that a turn is over and its outcome is in the log, though perhaps not yet applied here. refused
// means that the log rejected the acknowledgement because another node runs the entry.
func (l *Lanes) Settled(r *Turn, refused bool) {
	t, alone := l.over(r)
	switch {
	case t == nil:
	case refused && t.left:
		l.later(t) // the entry has since returned to this node
	default:
		l.settle(t, alone)
	}
}

func (l *Lanes) settle(t *want, alone bool) {
	t.phase = decided
	if alone {
		l.awaited = t.job
	}
}

// Again records that a turn was interrupted through no fault of its own. It restarts, and keeps its position in the
// lane.
func (l *Lanes) Again(r *Turn) {
	t, _ := l.over(r)
	if t == nil {
		return
	}
	t.notBefore = 0
	l.later(t)
}

// Postponed records that a turn can't do its work before until. That is not a failure.
func (l *Lanes) Postponed(r *Turn, until Time) {
	t, _ := l.over(r)
	if t == nil {
		return
	}
	t.notBefore = until
	l.stepAside(t)
	l.later(t)
	l.release(t.job)
}

// release tells the log, before other turns begin, that a delayed entry no longer runs alone. Otherwise this entry
// would be given up if another turn crashed the process.
func (l *Lanes) release(j *job) {
	if j.entry.Alone && j.entry.Runner == l.Self {
		j.released = true
		l.list(j)
		l.awaited = j
	}
}

// Failed records that a turn has failed, for the last time if spent. The turn is retried no earlier than notBefore
// and, if the log needs the failure (see untold), only once that is applied.
func (l *Lanes) Failed(r *Turn, failure fsm.HandlerError, spent bool, notBefore Time) {
	t, alone := l.over(r)
	if t == nil {
		return
	}
	t.notBefore = notBefore
	l.stepAside(t)
	if t.left {
		l.later(t)
		return
	}
	t.count++
	t.failure, t.spent = &failure, spent
	if !t.untold() {
		t.failure = nil
		l.later(t)
		l.release(t.job)
		return
	}
	t.phase = failed
	l.list(t.job)
	if alone {
		l.awaited = t.job
	}
}

// heard records that the log has a turn's failure and hasn't given up on its handler.
func (t *want) heard() {
	t.failure, t.spent, t.told = nil, false, false
	if t.phase == failed {
		t.phase = waiting
	}
}

// later queues a turn to begin at its notBefore.
func (l *Lanes) later(t *want) {
	if t.notBefore == 0 {
		l.stir(t)
		return
	}
	l.delays++
	heap.Push(&l.delayed, delay{t: t, at: t.notBefore, seq: l.delays})
}

// list marks an entry that may need a Fail.
func (l *Lanes) list(j *job) {
	if !j.listed && !j.telling {
		j.listed = true
		l.telling = append(l.telling, j)
	}
}

// tell returns the failures that the log needs, in one Fail per entry.
func (l *Lanes) tell() (record []*fsm.Fail) {
	for _, j := range l.telling {
		j.listed = false
		if j.entry.Runner != l.Self || l.jobs[EntryKey{j.entry.Bot, j.entry.Pos}] != j {
			continue
		}
		var failed []fsm.HandlerError
		for _, t := range j.turns {
			if t.untold() {
				t.told = true
				failed = append(failed, *t.failure)
			}
		}
		released := j.released && j.entry.Alone
		j.released = false
		if len(failed) > 0 || released {
			j.telling = true
			record = append(record, l.fail(j.entry, false, failed))
		}
	}
	l.telling = nil
	return record
}

func (l *Lanes) fail(e *fsm.Entry, alone bool, failed []fsm.HandlerError) *fsm.Fail {
	return &fsm.Fail{
		Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Runner: l.Self, Attempts: e.Attempts, Retries: e.Retries,
		Alone: alone, Failed: failed,
	}
}
