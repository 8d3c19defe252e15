package fsm

import "slices"

// This file encodes allowances, awaited answers and losses for commands, snapshots and the digest.

func (a *AwaitedAnswers) encode(w *writer) {
	w.uint(a.Seq)
	w.uint(uint64(len(a.Interactions)))
	for _, in := range a.Interactions {
		w.uint(in.Pos)
		w.int(in.At)
		w.bool(in.MayNeedDeferral)
		w.bytes(in.token[:])
	}
	w.uint(uint64(len(a.Interrupted)))
	for _, pos := range a.Interrupted {
		w.uint(pos)
	}
}

func (a *AwaitedAnswers) decode(r *reader) {
	a.Seq = r.uint()
	for range r.count(4) {
		in := AwaitedAnswer{Pos: r.uint(), At: r.int(), MayNeedDeferral: r.bool()}
		token := r.bytes()
		if len(token) != len(in.token) {
			r.fail("interaction token hash has the wrong length")
			return
		}
		in.token = tokenHash(token)
		a.Interactions = append(a.Interactions, in)
	}
	for range r.count(1) {
		a.Interrupted = append(a.Interrupted, r.uint())
	}
}

func (l *Loss) encode(w *writer) {
	w.uint(l.Copy)
	w.string(l.Node)
	w.string(l.Part)
	w.uint(l.Release)
	w.string(l.Why)
	w.uint(uint64(len(l.Events)))
	for _, pos := range l.Events {
		w.uint(pos)
	}
}

func decodeLoss(r *reader) Loss {
	l := Loss{Copy: r.uint(), Node: r.string(), Part: r.string(), Release: r.uint(), Why: r.string()}
	for range r.count(1) {
		l.Events = append(l.Events, r.uint())
	}
	return l
}

func (s *State) anyInterruptions() bool {
	for _, b := range s.bots {
		if b.Interrupted > 0 || b.NoticesDue > 0 {
			return true
		}
	}
	return slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.Allowance.Seq > 0 || cp.awaited != nil })
}

func (s *State) encodeInterruptions(w *writer) {
	for _, b := range sortedValues(s.bots) {
		w.uint(b.Interrupted)
		w.uint(b.NoticesDue)
		w.uint(uint64(len(b.losses)))
		for i := range b.losses {
			b.losses[i].encode(w)
		}
	}
	for _, cp := range s.allCopies() {
		cp.Allowance.encode(w)
		awaited := cp.Awaited()
		awaited.encode(w)
	}
}

func (s *State) decodeInterruptions(r *reader) {
	for _, b := range sortedValues(s.bots) {
		b.Interrupted = r.uint()
		b.NoticesDue = r.uint()
		for range r.count(6) {
			b.losses = append(b.losses, decodeLoss(r))
		}
	}
	for _, cp := range s.allCopies() {
		cp.Allowance.decode(r)
		var awaited AwaitedAnswers
		awaited.decode(r)
		cp.noteAwaited(awaited)
	}
}
