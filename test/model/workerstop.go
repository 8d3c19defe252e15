package model

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// This file has operators stop and resume the worker, and checks the invariants W16 and W17 of docs/design/model.md.

// operateStops stops and resumes the worker in turn. Some stops are so short that the old program still drains at the
// resume. When the faults are over, the worker is left running.
func (s *Sim) operateStops() {
	longest := 4 * time.Second
	if s.chance(0.3) {
		longest = 100 * time.Millisecond
	}
	s.after(s.between(0, longest), s.operateStops)
	h := s.nodes[s.rng.IntN(len(s.nodes))].host
	if !h.alive {
		return
	}
	stop := s.workers.consumer.Stop
	ignore := func(fsm.Result, bool) {}
	if stop.InForce {
		h.propose(&fsm.ResumeWorker{Bot: botName, Rev: stop.Rev}, h.generation(), ignore)
	} else if s.faults {
		options := fsm.StopOptions{Notice: "stopped", DropsEvents: s.chance(0.2)}
		h.propose(&fsm.StopWorker{Bot: botName, Rev: stop.Rev, StopOptions: options}, h.generation(), ignore)
	}
}

// judgeStop checks that no copy starts, or gets a later event to run, while the worker is stopped (W16). It notes the
// interactions that come meanwhile, and the events that a resume drops.
func (w *workerJudge) judgeStop(b *fsm.Bot, before *fsm.Consumer) {
	stop := &w.consumer.Stop
	if before.Stop.InForce && before.Stop.DropsEvents && !stop.InForce {
		for _, pos := range w.waiting {
			w.givenUp[pos] = true
		}
	}
	if !stop.InForce {
		return
	}
	if !before.Stop.InForce {
		w.s.stats.Stops++
		w.stoppedAfter = b.LastPos
	}
	for _, cp := range w.consumer.Copies {
		isComing := cp.State > fsm.CopyOffered && cp.State < fsm.CopyDraining
		if isComing || w.consumer.Owner(w.stoppedAfter+1) == cp.ID {
			w.s.fail("W16", "copy %d is %v up to %d, though the worker is stopped", cp.ID, cp.State, cp.DrainLimit)
		}
	}
	for e := range b.RetainedFrom(w.seen + 1) {
		if x := w.users.of(e); x != nil {
			x.cameDuringStop = true
			w.handled[eventKey{w.generation, e.Pos}] = true
		}
	}
}

// judgeRefusedRun checks that an interaction which came during a stop is never run (W17).
func (w *workerJudge) judgeRefusedRun(id uint64, e *fsm.Entry) {
	if x := w.users.of(e); x != nil && x.cameDuringStop {
		w.s.fail("W17", "copy %d runs event %d, which came while the worker was stopped", id, e.Pos)
	}
}

// judgeNotice checks that a node sends the notice for an interaction that came during a stop, and for no other (W17).
func (w *workerJudge) judgeNotice(x *interaction, r deferral.Record) {
	if r.IsRefusal() != x.cameDuringStop {
		w.s.fail("W17", "event %d gets the first answer %+v: %+v", x.pos, r, *x)
	}
	if r.IsRefusal() {
		w.s.stats.Notices++
	}
}
