package protocol

import (
	"container/heap"

	"github.com/botnode/botnode/fsm"
)

// This file has the methods by which the caller tells Lanes how a run has ended.

// endRun undoes the bookkeeping of startRun. It returns the run's pendingRun, or nil if the outcome no longer matters,
// and whether the run was running alone.
func (l *Lanes) endRun(r *Run) (t *pendingRun, alone bool) {
	t = r.pending
	if t.run != r {
		return nil, false
	}
	alone = l.alone == t
	l.clearCrashCandidate(t)
	l.running--
	if !r.Hangs {
		r.pool.used--
	}
	t.run = nil
	t.phase = waiting
	if t.gone {
		return nil, false
	}
	l.wake(t.lane)
	return t, alone
}

// Returned records that a handler which was given up as hanging has returned after all. Only then is its slot freed,
// so that handlers that never return can't pile up.
func (l *Lanes) Returned(r *Run) { r.pool.used-- }

// Passed records that a run is over and its acknowledgement is in flight. The acknowledgement depends on no reads,
// so it can't conflict, and the lane goes on before it is applied.
func (l *Lanes) Passed(r *Run) {
	t, alone := l.endRun(r)
	if t == nil {
		return
	}
	switch {
	case t.runnerChanged:
		l.schedule(t) // the acknowledgement may have been refused while another node had the entry
	case t.job.entry.Attempts > 0 || t.job.entry.Alone:
		// This entry may have crashed an earlier runner. If this node dies, the first unfinished entry of each lane is
		// blamed. So the lane waits until this entry's acknowledgement is applied, or this entry could be blamed for a
		// crash that the next one causes.
		l.markDecided(t, alone)
	default:
		t.phase = passed
		t.blockingSince = 0
	}
}

// Settled records that a run is over and its outcome is in the log, though perhaps not yet applied here. refused
// means that the log rejected the acknowledgement because another node runs the entry.
func (l *Lanes) Settled(r *Run, refused bool) {
	t, alone := l.endRun(r)
	if t == nil {
		return
	}
	if refused && t.runnerChanged {
		l.schedule(t) // the entry has since returned to this node
		return
	}
	l.markDecided(t, alone)
}

// markDecided has a run's lane wait until the run's outcome is applied. If the run was alone, all other runs wait too.
func (l *Lanes) markDecided(t *pendingRun, alone bool) {
	t.phase = decided
	if alone {
		l.awaitedSuspect = t.job
	}
}

// Interrupted records that a run was interrupted through no fault of its own. It restarts, and keeps its position in
// the lane.
func (l *Lanes) Interrupted(r *Run) {
	t, _ := l.endRun(r)
	if t == nil {
		return
	}
	t.notBefore = 0
	l.schedule(t)
}

// Postponed records that a run can't do its work before until. That is not a failure.
func (l *Lanes) Postponed(r *Run, until Time) {
	t, _ := l.endRun(r)
	if t == nil {
		return
	}
	t.notBefore = until
	l.stepAside(t)
	l.schedule(t)
	l.clearAlone(t.job)
}

// clearAlone is called for an entry whose run is put off, or has taken SlowAfter. If the log marks the entry as running
// alone, clearAlone has that mark removed before other runs begin. Otherwise this entry would be given up if another
// run crashed the process.
func (l *Lanes) clearAlone(j *job) {
	if j.entry.Alone && j.entry.Runner == l.Self {
		j.clearAlone = true
		l.queueFail(j)
		l.awaitedSuspect = j
	}
}

// Failed records that a run has failed. spent says that this was its last attempt. The run is retried no earlier than
// notBefore and, if the log needs the failure (see needsFail), only once the Fail is applied.
func (l *Lanes) Failed(r *Run, failure fsm.HandlerError, spent bool, notBefore Time) {
	t, alone := l.endRun(r)
	if t == nil {
		return
	}
	t.notBefore = notBefore
	l.stepAside(t)
	if t.runnerChanged {
		l.schedule(t)
		return
	}
	t.attempts++
	t.failure = &failure
	t.lastAttempt = spent
	if !t.needsFail() {
		t.failure = nil
		l.schedule(t)
		l.clearAlone(t.job)
		return
	}
	t.phase = failed
	l.queueFail(t.job)
	if alone {
		l.awaitedSuspect = t.job
	}
}

// failApplied records that the log has a run's failure and hasn't given up on its handler.
func (t *pendingRun) failApplied() {
	t.failure = nil
	t.lastAttempt = false
	t.failProposed = false
	if t.phase == failed {
		t.phase = waiting
	}
}

// schedule queues a run to begin at its notBefore.
func (l *Lanes) schedule(t *pendingRun) {
	if t.notBefore == 0 {
		l.markDirty(t)
		return
	}
	l.delays++
	heap.Push(&l.delayed, delay{t: t, at: t.notBefore, seq: l.delays})
}

// queueFail marks an entry that may need a Fail.
func (l *Lanes) queueFail(j *job) {
	if !j.failQueued && !j.failInFlight {
		j.failQueued = true
		l.failQueue = append(l.failQueue, j)
	}
}

// takeFails returns the failures that the log needs, in one Fail per entry.
func (l *Lanes) takeFails() (record []*fsm.Fail) {
	for _, j := range l.failQueue {
		j.failQueued = false
		if j.entry.Runner != l.Self || l.jobs[EntryKey{j.entry.Bot, j.entry.Pos}] != j {
			continue
		}
		var failed []fsm.HandlerError
		for _, t := range j.runs {
			if t.needsFail() {
				t.failProposed = true
				failed = append(failed, *t.failure)
			}
		}
		noLongerAlone := j.clearAlone && j.entry.Alone
		j.clearAlone = false
		if len(failed) > 0 || noLongerAlone {
			j.failInFlight = true
			record = append(record, l.failCommand(j.entry, false, failed))
		}
	}
	l.failQueue = nil
	return record
}

func (l *Lanes) failCommand(e *fsm.Entry, alone bool, failed []fsm.HandlerError) *fsm.Fail {
	return &fsm.Fail{
		Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Runner: l.Self, Attempts: e.Attempts, Retries: e.Retries,
		Alone: alone, Failed: failed,
	}
}
