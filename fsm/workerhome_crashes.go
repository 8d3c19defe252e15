package fsm

import "slices"

// This file decides whether a worker stays on its node after a crash. Parts that move one at a time have
// Consumer.failedStarts instead.

// The numbers of crashes in a row at which a worker leaves a node. The effects of commands depend on these values, so
// all nodes must have the same.
const (
	maxEarlyCrashes     = 10 // of copies with UpdateCopy.Failed, where the program has worked before
	maxCrashesAfterMove = 3  // of short-lived copies, where it has been moved to while it worked elsewhere
)

func (x reconciler) judgesCrashes(cp *Copy) bool {
	isWaitingStandby := cp.Standby && !cp.Serves()
	return x.followsHomeRules() && x.movesWithMain() && !isChild(cp) && !isWaitingStandby
}

// noteRanWell records that a copy has worked on its node, unless its successor serves on another.
func (x reconciler) noteRanWell(cp *Copy) {
	if x.judgesCrashes(cp) && cp.hasWorked() && cp.Supervisor == x.Supervisor {
		x.b.Home.ranWell = runOf(cp)
		x.b.Home.earlyCrashes = 0
	}
}

// notePromotion is called just before a copy becomes the active one.
func (x reconciler) notePromotion(next *Copy) {
	if !x.judgesCrashes(next) {
		return
	}
	home := &x.b.Home
	home.forgetFailedMoves(func(f FailedMove) bool { return f.isAt(next) })
	if isFirstStart := x.Supervisor == 0 && home.ranWell == (run{}); isFirstStart {
		home.ranWell = runOf(next)
	}
	if x.Supervisor != 0 && x.Supervisor != next.Supervisor {
		home.earlyCrashes = 0
	}
}

// hasJustMoved reports whether a copy runs on a preferred node, and its release has last worked on another. If such a
// copy is short-lived, its node is the likely cause, and not its release.
func (x reconciler) hasJustMoved(cp *Copy) bool {
	works := x.b.Home.ranWell
	if active := x.inState(CopyActive); active != nil && active != cp {
		works = runOf(active)
	}
	if !x.judgesCrashes(cp) || works.node == "" || works.release != cp.Release {
		return false
	}
	return x.groupOfNode(cp.Node.ID) < x.groupOfNode(works.node)
}

// judgeShortLife is called for a short-lived copy whose release stays. failedEarly is UpdateCopy.Failed. The result
// says whether the next copy is to wait for the same supervisor.
func (x reconciler) judgeShortLife(cp *Copy, failedEarly bool) (stays bool) {
	home := &x.b.Home
	if x.hasJustMoved(cp) {
		home.earlyCrashes++
		stays = cp.hasWorked() && home.earlyCrashes < maxCrashesAfterMove
		if !stays {
			home.recordFailedMove(cp, x.Why)
		}
		return stays
	}
	if !x.judgesCrashes(cp) || cp.Node.ID != home.ranWell.node {
		return false
	}
	if failedEarly {
		home.earlyCrashes++
	}
	// If the program has failed on a preferred node too, both failures may have one cause. It then belongs there.
	stays = cp.hasWorked() && home.earlyCrashes < maxEarlyCrashes && len(x.b.FailedMoves()) == 0
	if !stays {
		home.ranWell = run{}
		home.earlyCrashes = 0
		home.failedMoves = nil
	}
	return stays
}

func (h *Home) recordFailedMove(failed *Copy, why string) {
	h.forgetFailedMoves(func(f FailedMove) bool { return f.isAt(failed) })
	newest := h.failedMoves[max(len(h.failedMoves)+1-MaxCopies, 0):]
	h.failedMoves = append(slices.Clip(newest), FailedMove{failed.Node, failed.Supervisor, failed.Release, why})
	h.earlyCrashes = 0
	if h.Pin == failed.Node.ID {
		h.Pin = ""
	}
}

// pauseOffers keeps a supervisor's offers from starting until it has repeated them, which it does after a wait.
func (c *Consumer) pauseOffers(supervisor uint64) {
	for i := range c.Copies {
		if cp := &c.Copies[i]; cp.State == CopyOffered && cp.Supervisor == supervisor {
			cp.IsPaused = true
		}
	}
}

// explainFailedMove replaces the reason why a copy's move has failed with a better one that came later.
func (h *Home) explainFailedMove(failed *Copy, why string) {
	if i := slices.IndexFunc(h.failedMoves, func(f FailedMove) bool { return f.isAt(failed) }); i >= 0 {
		h.failedMoves = slices.Clone(h.failedMoves)
		h.failedMoves[i].Why = why
	}
}
