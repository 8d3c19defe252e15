package fsm

import "slices"

// This file decides whether a worker stays on its node after a crash. It concerns only the main consumer: the parts
// have Consumer.failedStarts.

func (x reconciler) judgesCrashes() bool { return x.Name == WorkerConsumer && x.s.hasRules(rulesHome) }

// noteRanWell records that the newest copy has worked on its node.
func (x reconciler) noteRanWell(cp *Copy) {
	if x.judgesCrashes() && cp != nil && cp.Serves() && cp.Supervisor == x.Supervisor {
		x.b.Home.ranWellOn = cp.Node.ID
		x.b.Home.earlyCrashes = 0
	}
}

// notePromotion is called just before a copy becomes the active one.
//
// A new release gives the failed nodes another try only now. If its first start failed on such a node, it would be
// rolled back, and so no deploy could succeed.
func (x reconciler) notePromotion(next *Copy) {
	if !x.judgesCrashes() {
		return
	}
	x.b.Home.forgetFailedMoves(func(f FailedMove) bool { return f.isAt(next) || f.Release != next.Release })
	if isFirstStart := x.Supervisor == 0; isFirstStart {
		x.b.Home.ranWellOn = next.Node.ID
	}
}

// isFailedMove reports whether the failed start of a copy is that of a move to a preferred node, while the program
// works on another. The node is then the likely cause, and not the release.
func (x reconciler) isFailedMove(failed *Copy) bool {
	worksOn := x.b.Home.ranWellOn
	if active := x.inState(CopyActive); active != nil && active != failed {
		worksOn = active.Node.ID
	}
	isUntriedRelease := x.b.Releases.inState(failed.Release, ReleaseStarting) != nil
	if !x.judgesCrashes() || worksOn == "" || failed.Standby || isUntriedRelease {
		return false
	}
	return x.groupOfNode(failed.Node.ID) < x.groupOfNode(worksOn)
}

// judgeFailedStart is called for a copy that has crashed before it had served for long, and whose release stays. It
// reports whether the next copy is to start under the same supervisor.
func (x reconciler) judgeFailedStart(failed *Copy) (stays bool) {
	home := &x.b.Home
	switch {
	case x.isFailedMove(failed):
		home.forgetFailedMoves(func(f FailedMove) bool { return f.isAt(failed) })
		newest := home.FailedMoves[max(len(home.FailedMoves)+1-MaxCopies, 0):]
		home.FailedMoves = append(slices.Clip(newest), FailedMove{
			Node: failed.Node, Supervisor: failed.Supervisor, Release: failed.Release, Why: x.Why,
		})
	case !x.judgesCrashes() || failed.Node.ID != home.ranWellOn:
	case failed.Serves() && home.earlyCrashes+1 < maxEarlyCrashes:
		home.earlyCrashes++
		return true
	default: // the program fails where it has worked, so its failures elsewhere may have had the same cause
		home.ranWellOn = ""
		home.earlyCrashes = 0
		home.FailedMoves = nil
	}
	return false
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
	if i := slices.IndexFunc(h.FailedMoves, func(f FailedMove) bool { return f.isAt(failed) }); i >= 0 {
		h.FailedMoves = slices.Clone(h.FailedMoves)
		h.FailedMoves[i].Why = why
	}
}
