package model

import (
	"cmp"

	"github.com/botnode/botnode/fsm"
)

// This file checks the invariants W18 and W19 of docs/design/model.md, which hold with Knobs.RunsOnce.

// judgeBeginning checks that no listener is called twice for an event (W18). Unlike W2 it makes no exception for a
// program that the cluster has given up.
func (w *workerJudge) judgeBeginning(p *program, pos uint64) {
	if !w.s.knobs.RunsOnce {
		return
	}
	key := eventKey{p.generation, pos}
	if first := w.begunBy[key]; first != nil {
		w.s.fail("W18", "copy %d begins event %d, which %d has begun", p.copy.ID, pos, first.copy.ID)
	}
	w.begunBy[key] = p
}

// judgeUnhandled checks why an event has just become finished that no program has handled (W19). Either it was sent to
// a program that has stopped, or the cluster has removed a copy that was allowed to begin it.
func (w *workerJudge) judgeUnhandled(pos uint64, before *fsm.Consumer) {
	key := eventKey{w.generation, pos}
	owner, _ := before.Copy(before.Owner(pos))
	_, isStillThere := w.consumer.Copy(owner.ID)
	isLost := owner.Serves() && !isStillThere && pos <= owner.Allowance.UpTo
	runner := cmp.Or(w.runner[key], w.begunBy[key]) // a logout clears w.runner, even for an event that has begun
	wasCutShort := runner != nil && runner.halted
	switch {
	case !isLost && !wasCutShort:
		w.s.fail("W19", "event %d is finished, but no program has handled it, or has ended with it", pos)
	case w.begunBy[key] != nil:
		w.s.stats.Interrupted++
	default:
		w.s.stats.LostUnbegun++
	}
}
