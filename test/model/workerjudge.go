package model

import (
	"fmt"
	"maps"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// The judge sees both sides of a simulated worker. A program is what really runs, and its script says how it behaves,
// for example without an add-on. A copy is the cluster's record of that program, and the consumer has all those
// records, with the events' progress. A copy is first offered, then starting, ready, active, draining and stopping. A
// generation ends when the cluster is restored from a backup. With Knobs.Overlap, a new program starts while the old
// one still serves.

// workerJudge checks the worker's processes (copies) against the invariants W1 to W23 of docs/design/model.md.
type workerJudge struct {
	s        *Sim
	programs []*program
	byID     map[uint64]*program

	generation uint64
	consumer   fsm.Consumer    // after the last command
	removed    map[uint64]bool // the copies that the cluster has taken from their nodes
	seen       uint64          // the last position
	waiting    []uint64        // the unfinished events
	runner     map[eventKey]*program
	reporter   map[eventKey]*program // whose copy owned the event at that run; not the runner if that was a delegate
	handled    map[eventKey]bool
	begunBy    map[eventKey]*program // the program that has called the event's listener; only with Knobs.RunsOnce

	// Of histories with conversations, which have one generation.
	users        *users
	messages     []uint64
	givenUp      map[uint64]bool
	undeferredAt Time   // when the worker last didn't want deferrals
	stoppedAfter uint64 // the last position before the last stop
}

type eventKey struct{ generation, pos uint64 }

func newWorkerJudge(s *Sim) *workerJudge {
	return &workerJudge{
		s: s, byID: map[uint64]*program{}, removed: map[uint64]bool{},
		runner: map[eventKey]*program{}, reporter: map[eventKey]*program{},
		handled: map[eventKey]bool{}, begunBy: map[eventKey]*program{},
		users:   &users{s: s, byID: map[discord.Snowflake]*interaction{}},
		givenUp: map[uint64]bool{},
	}
}

// fenced reports whether the cluster has given a program up, which its node may not know yet.
func (w *workerJudge) fenced(p *program) bool {
	return w.removed[p.copy.ID] || p.generation != w.s.oracle.m.generation()
}

// judgeLaunch checks that without an overlap a worker never has two programs, except for a standby (W1).
func (w *workerJudge) judgeLaunch(p *program) {
	w.s.stats.Copies++
	w.programs = slices.DeleteFunc(w.programs, func(old *program) bool { return !old.lives() })
	for _, old := range w.programs {
		old.mayEnd = old.mayEnd || p.script == noAddon
		standby := p.copy.Standby || old.copy.Standby
		if !w.s.knobs.Overlap && !standby && p.lives() && !w.fenced(p) && !w.fenced(old) {
			w.s.fail("W1", "copy %d starts while %d lives", p.copy.ID, old.copy.ID)
		}
	}
	w.programs = append(w.programs, p)
	w.byID[p.copy.ID] = p
	p.h.view(func(_ *fsm.State, b *fsm.Bot) {
		consumer, _ := b.Consumer(fsm.WorkerConsumer)
		active, _ := consumer.Active()
		p.replaces = active.ID
	})
}

// judgeRun checks that an event runs again only if its copy has stopped before finishing it (W2), and that events run
// only in a program that has loaded (W15).
func (w *workerJudge) judgeRun(id uint64, e *fsm.Entry) {
	p := w.byID[id]
	pos := e.Pos
	if x := w.users.of(e); x != nil {
		x.hasBegun = true
	}
	if w.fenced(p) {
		return
	}
	if !p.ready && p.script != noAddon && w.waitsForLoading(e) {
		w.s.fail("W15", "copy %d runs event %d before it has loaded", id, pos)
	}
	key := eventKey{p.generation, pos}
	// Only an event's owner reports it, so what a delegate has finished is forgotten if the owner's node is lost.
	reportIsLost := w.reporter[key] != nil && w.fenced(w.reporter[key])
	if old := w.runner[key]; old != nil && !w.fenced(old) && !reportIsLost {
		leftUnfinished := old.halted && !old.finished[pos]
		if !leftUnfinished {
			w.s.fail("W2", "copy %d runs event %d, which %d is running or has finished", id, pos, old.copy.ID)
		}
	}
	w.runner[key] = p
	w.reporter[key] = w.byID[w.consumer.Owner(pos)]
}

// noteLogout frees the events that a program was given and hasn't begun.
func (w *workerJudge) noteLogout(p *program) {
	maps.DeleteFunc(w.runner, func(key eventKey, by *program) bool { return by == p && !p.finished[key.pos] })
}

// judgeSave checks that no program overwrites what another program under the same supervisor has saved, except for a
// standby (W7).
func (w *workerJudge) judgeSave(p *program) {
	if old := p.outdatedBy; old != nil && !p.copy.Standby && !w.fenced(p) && !w.fenced(old) {
		w.s.fail("W7", "copy %d overwrites the state that %d has saved", p.copy.ID, old.copy.ID)
	}
	for _, other := range w.programs {
		if other != p && other.supervisor == p.supervisor {
			other.outdatedBy = p
		}
	}
}

// judgeRequest checks that no request leaves a node that isn't fresh (W3).
func (w *workerJudge) judgeRequest(p *program, pos uint64) {
	if w.s.now >= p.h.lease { // lease is when the node stops being fresh: in contact with a leader, and allowed to act
		w.s.fail("W3", "copy %d writes to Discord, but %s isn't fresh", p.copy.ID, p.h.ref)
	}
	w.handled[eventKey{p.generation, pos}] = true
}

// judgeCommand judges the state after a command.
func (w *workerJudge) judgeCommand(c command, st *fsm.State) {
	b := st.Bot(botName)
	before := w.consumer
	if b == nil {
		return
	}
	w.consumer, _ = b.Consumer(fsm.WorkerConsumer)
	if st.Generation != w.generation || !before.Begun { // no event waits
		w.seen = b.LastPos
		w.waiting = nil
	}
	if st.Generation == w.generation {
		w.judgeCopies(c, &before)
		w.judgeHandover(c, &before)
		w.noteCopies(&before)
		w.noteActiveCopy()
		w.judgeStop(b, &before)
		w.judgeFinished(b, &before)
	}
	w.generation = st.Generation
}

// judgeCopies checks that at most one copy is active (W4), and that only a program which has started replaces the
// active copy (W5).
func (w *workerJudge) judgeCopies(c command, before *fsm.Consumer) {
	update, _ := c.cmd.(*fsm.UpdateCopy)
	byCopysOwnNode := update != nil && c.term == 0 // only a command that a leader has decided on has a term
	for _, cp := range before.Copies {
		if _, there := w.consumer.Copy(cp.ID); !there && !byCopysOwnNode {
			w.removed[cp.ID] = true
		}
	}
	active, _ := w.consumer.Active()
	for _, cp := range w.consumer.Copies {
		if w.byID[cp.ID] == nil { // an offer may come back
			delete(w.removed, cp.ID)
		}
		if cp.State == fsm.CopyActive && cp.ID != active.ID {
			w.s.fail("W4", "copies %d and %d are active", active.ID, cp.ID)
		}
	}
	old, _ := before.Active()
	// With an overlap, the end of another copy, such as a failed successor, must not stop the active copy.
	another := update != nil && update.ID != old.ID && update.State >= fsm.CopyStopping
	if another && old.ID != 0 && active.ID == 0 && !old.Leaving && w.s.knobs.Overlap {
		w.s.fail("W5", "copy %d stops serving at the end of %d", old.ID, update.ID)
	}
	p := w.byID[active.ID]
	// The rest is about a command that completes a deploy: p has become active, and the copy that it replaces drains.
	if now, _ := w.consumer.Copy(old.ID); p == nil || p.replaces != old.ID || now.State != fsm.CopyDraining {
		return
	}
	w.s.stats.Deploys++
	if !p.ready && p.script != noAddon { // nothing tells when that has started
		w.s.fail("W5", "copy %d, which %s, replaces %d before it is ready", active.ID, p.script, old.ID)
	}
}

// judgeFinished checks that an event counts as finished only if it was handled, or is a dead letter (W6).
func (w *workerJudge) judgeFinished(b *fsm.Bot, before *fsm.Consumer) {
	for e := range b.RetainedFrom(w.seen + 1) {
		w.expectAnswer(e)
		if isMessage(e) {
			w.messages = append(w.messages, e.Pos)
		}
		if isForWorker(e) {
			w.waiting = append(w.waiting, e.Pos)
		}
	}
	w.seen = b.LastPos
	w.waiting = slices.DeleteFunc(w.waiting, func(pos uint64) bool {
		finished := w.consumer.Finished(pos)
		dead := func(d *fsm.DeadLetter) bool { return d.Entry.Pos == pos }
		handled := w.handled[eventKey{w.generation, pos}] || w.givenUp[pos]
		if !finished || handled {
			return finished
		}
		if w.s.knobs.RunsOnce {
			w.judgeUnhandled(pos, before)
		} else if !slices.ContainsFunc(b.DeadLetters(), dead) {
			w.s.fail("W6", "event %d is finished, but no program has handled it", pos)
		}
		return true
	})
}

// unsettled says what the worker still waits for. In the end one program serves, beside a standby at most (I9).
func (w *workerJudge) unsettled() string {
	c := &w.consumer
	active, _ := c.Active()
	for _, cp := range c.Copies {
		p := w.byID[cp.ID]
		readyStandby := cp.State == fsm.CopyReady && cp.Standby
		settled := cp.State == fsm.CopyActive || readyStandby
		alive := p != nil && p.lives()
		if cp.State == fsm.CopyOffered {
			continue
		}
		if !settled || !alive {
			return fmt.Sprintf("copy %d is %v", cp.ID, cp.State)
		}
	}
	for _, p := range w.programs {
		if cp, _ := c.Copy(p.copy.ID); p.lives() && cp.State == fsm.CopyOffered {
			return fmt.Sprintf("the program of copy %d is left over", p.copy.ID)
		}
	}
	// Version counts the restarts that were asked for. The last one has to have started or failed.
	if active.ID == 0 || len(w.waiting) > 0 || max(c.Started, c.Failed) < c.Version {
		return fmt.Sprintf("events %v or a restart wait for the worker: %+v", w.waiting, *c)
	}
	if w.byID[active.ID].jobsPaused {
		return fmt.Sprintf("the jobs of copy %d are paused", active.ID)
	}
	return w.leftOver()
}
