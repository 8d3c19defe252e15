package fsm

import "slices"

// This file encodes allowances, awaited answers and losses for commands, snapshots and the digest.

func (a *AwaitedAnswers) wire(x codec) {
	x.uint(&a.Seq)
	for in := range x.list(&a.Interactions, 4) {
		x.uint(&in.Pos)
		x.int(&in.At)
		x.bool(&in.MayNeedDeferral)
		in.token.wire(x)
	}
	x.uints(&a.Interrupted)
}

func (l *Loss) wire(x codec) {
	x.uint(&l.Copy)
	x.string(&l.Node)
	x.string(&l.Part)
	x.uint(&l.Release)
	x.string(&l.Why)
	x.uints(&l.Events)
}

func (s *State) anyInterruptions() bool {
	for _, b := range s.bots {
		if b.Interrupted > 0 || b.NoticesDue > 0 {
			return true
		}
	}
	return slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.Allowance.Seq > 0 || cp.awaited != nil })
}

func (s *State) wireInterruptions(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.uint(&b.Interrupted)
		x.uint(&b.NoticesDue)
		for loss := range x.list(&b.losses, 6) {
			loss.wire(x)
		}
	}
	for _, cp := range s.allCopies() {
		cp.Allowance.wire(x)
		awaited := cp.Awaited()
		awaited.wire(x)
		if x.isReading() {
			cp.noteAwaited(awaited)
		}
	}
}
