package model

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// These checks are about a deploy in which the old program has something going on. Before its successor starts, the old
// program pauses its periodic jobs. After it is replaced it may "linger": it stays for its open menus and its voice
// channel, and runs only the events that belong to those. Its drain limit is the position of the last event that it
// runs as the active program.
//
// W8 to W11 are invariants of docs/design/model.md. A program is fenced if the cluster has given it up, and is then
// exempt from most checks. Knobs.Calm means that nothing is lost or late in this history, so that deadlines hold. A
// call of reach checks nothing: it notes that a program has come to a stage at which the simulation may kill something.

// talkNotes are the judge's notes about a program with conversations.
type talkNotes struct {
	lingerAt    Time   // when it was told to linger; 0 if it wasn't
	drainLimit  uint64 // its drain limit at that time
	mayEnd      bool   // it has had a reason not to linger
	pausedLate  bool   // it has once taken longer for a pause than a successor waits
	drained     bool   // it was halted by a step while it drained, and not by the news of its end
	lastMessage uint64
	// missedClick and missedVoice are events that belonged to this program, but that another program has run. That is
	// right only if this program has stopped lingering, and then it must get no later event.
	missedClick, missedVoice uint64
}

// judgeJobs checks that two programs never run their jobs at once, except for a standby (W8). With an overlap, this is
// required only of two programs at the same node, and only if neither was too busy to pause in time.
func (w *workerJudge) judgeJobs(p *program) {
	counts := func(p *program) bool { return p.runsJobs() && !w.fenced(p) && !p.copy.Standby }
	for _, o := range w.programs {
		if o == p || !counts(p) {
			continue
		}
		handsOver := o.h == p.h && !o.pausedLate && !p.pausedLate
		mustTakeTurns := handsOver || !w.s.knobs.Overlap
		if counts(o) && mustTakeTurns {
			w.s.fail("W8", "copies %d and %d both run their jobs", o.copy.ID, p.copy.ID)
		}
		if o.lives() && o.hasJobs && o.jobsPaused && o.copy.ID == p.replaces {
			o.h.reach(paused, o)
			p.h.reach(succeeding, p)
		}
	}
}

// judgeHandover checks that having jobs isn't enough to make a program end before its successor under the same
// supervisor starts (W8).
func (w *workerJudge) judgeHandover(c command, before *fsm.Consumer) {
	old, _ := before.Active()
	now, _ := w.consumer.Copy(old.ID)
	// Judge only a restart that makes the old program end before its successor starts, which NoDrainLimit stands for.
	if fsm.KindOf(c.cmd) != fsm.KindOf(new(fsm.RestartConsumer)) || now.DrainLimit != fsm.NoDrainLimit ||
		!w.s.knobs.Calm || w.s.knobs.Placement != "spread" {
		return
	}
	// That is wrong if the same supervisor has offered a successor, unless something else forbids the overlap: a copy
	// with a hazard, which says that it must run alone, or a copy that runs at another node.
	offered := false
	hindered := false
	for _, cp := range before.Copies {
		if cp.State == fsm.CopyOffered && cp.Supervisor == old.Supervisor {
			offered = true
		}
		idleStandby := cp.Standby && cp.State < fsm.CopyActive
		waits := cp.State == fsm.CopyOffered || idleStandby
		runsElsewhere := cp.Node != old.Node && !waits
		if cp.Hazard.Level != fsm.HazardNone || runsElsewhere {
			hindered = true
		}
	}
	if offered && !hindered {
		w.s.fail("W8", "copy %d has to end first, though it could hand its jobs over", old.ID)
	}
}

// noteCopies records what a command means for jobs, lingering and deferring.
func (w *workerJudge) noteCopies(before *fsm.Consumer) {
	if !before.Defers || !w.consumer.Defers {
		w.undeferredAt = w.s.now
	}
	active, hasActive := w.consumer.Active()
	newer := 0
	for _, cp := range slices.Backward(w.consumer.Copies) {
		if p := w.byID[cp.ID]; p != nil && cp.State == fsm.CopyDraining {
			activeElsewhere := hasActive && active.Node != cp.Node
			// A draining copy may stop lingering if an operator has dismissed it, its supervisor is stopping, two newer
			// copies drain too, or its successor is at another node.
			if cp.Dismissed || cp.Leaving || newer >= 2 || activeElsewhere {
				p.mayEnd = true
			}
			newer++
		}
	}
}

func (w *workerJudge) noteLinger(p *program) {
	w.s.stats.Lingered++
	p.h.view(func(_ *fsm.State, b *fsm.Bot) {
		consumer, _ := b.Consumer(fsm.WorkerConsumer)
		me, _ := consumer.Copy(p.copy.ID)
		p.lingerAt = w.s.now
		// A program that logs in again reads some of its own finished events once more, and may report a lower limit.
		p.drainLimit = max(p.drainLimit, me.DrainLimit)
	})
}

func (p *program) lingersAt(pos uint64) bool { return p.lingerAt != 0 && pos > p.drainLimit }

// judgeRoute checks that a lingering program runs the clicks on its menus and the events of its voice guild, and no
// other events (W9).
func (w *workerJudge) judgeRoute(p *program, e *fsm.Entry) {
	var writers []*program
	if x := w.users.of(e); x != nil && x.menu != nil {
		writers = x.menu.writers
	}
	if p.lingersAt(e.Pos) {
		p.h.reach(delegating, w.byID[w.consumer.Owner(e.Pos)])
		switch {
		case slices.Contains(writers, p):
			p.h.reach(clicked, p)
		case e.Guild == voiceGuild && p.askedVoice:
			p.h.reach(singing, p)
		default:
			w.s.fail("W9", "copy %d lingers, and runs event %d, which is none of its own", p.copy.ID, e.Pos)
		}
	}
	// Note the event as missed by each other lingering program at this node that it belonged to. An event that has run
	// before doesn't count.
	for _, o := range w.programs {
		if o == p || o.h != p.h || !o.lingersAt(e.Pos) || w.runner[eventKey{p.generation, e.Pos}] != nil {
			continue
		}
		switch {
		case e.Guild == voiceGuild:
			o.missedVoice = e.Pos
		case len(writers) == 1 && writers[0] == o && w.s.now-o.lingerAt < lingerFor:
			o.missedClick = e.Pos
		}
	}
}

// judgeItem checks that a program gets each message once and in order, and that a lingering program misses no message
// (W10).
func (w *workerJudge) judgeItem(p *program, it protocol.Item) {
	id := p.copy.ID
	// An event's tag has its mode. A fed event reaches only the listeners that wait for a user.
	fed := bytes.Contains(it.Tag, []byte(`"feed"`))
	goesOnAfterMissedClick := p.missedClick != 0 && it.Pos > p.missedClick
	missedOwnVoiceEvent := p.inVoice && it.Pos == p.missedVoice
	if goesOnAfterMissedClick || missedOwnVoiceEvent {
		w.s.fail("W9", "copy %d lingers, and another has run its event %d or %d", id, p.missedClick, p.missedVoice)
	}
	mayBeFed := p.lingerAt != 0 && it.Type != discord.EventInteractionCreate
	wronglyFed := fed && !mayBeFed
	lacksMode := !fed && p.lingersAt(it.Pos) && !bytes.Contains(it.Tag, []byte(`"run"`))
	if wronglyFed || lacksMode {
		w.s.fail("W10", "copy %d gets event %d as %s", id, it.Pos, it.Tag)
	}
	if fed {
		p.h.reach(feeding, p)
	}
	if !isMessage(it.Entry) {
		return
	}
	if i := slices.Index(w.messages, p.lastMessage); i >= 0 && slices.Index(w.messages, it.Pos) != i+1 {
		w.s.fail("W10", "copy %d gets message %d after %d", id, it.Pos, p.lastMessage)
	}
	p.lastMessage = it.Pos
}

// judgeHalt checks that a lingering program which awaits a user isn't ended without a reason (W11).
func (w *workerJudge) judgeHalt(p *program) {
	me, _ := w.consumer.Copy(p.copy.ID)
	p.halted = true
	p.drained = p.h.stepping && me.State == fsm.CopyDraining
	mayEnd := p.mayEnd || p.exited || p.supervisor.leaving || me.Hazard.Level != fsm.HazardNone
	// The program was halted while it lingered and awaited a user, although it had time left and no reason to end.
	if p.drained && p.lingers && p.waits > 0 && !mayEnd && w.s.knobs.Calm && w.s.now-p.lingerAt < lingerFor {
		w.s.fail("W11", "copy %d is stopped while it awaits a user", p.copy.ID)
	}
}

// excuseVoiceEvents is called at a program's first request to join. The bot's voice events so far are about an earlier
// program's connection, and call no listener.
func (w *workerJudge) excuseVoiceEvents(h *workerHost) {
	h.view(func(s *fsm.State, b *fsm.Bot) {
		for e := range b.RetainedFrom(b.RetainedFirst()) {
			if e.Type == discord.EventVoiceStateUpdate {
				w.handled[eventKey{s.Generation, e.Pos}] = true
			}
		}
	})
}

// excuseDepartures is called at a login. If no copy serves, the bot's departures so far are an earlier program's.
func (w *workerJudge) excuseDepartures(s *fsm.State, b *fsm.Bot) {
	if _, isServed := b.PeekConsumer(fsm.WorkerConsumer).Active(); isServed {
		return
	}
	for e := range b.RetainedFrom(b.RetainedFirst()) {
		if e.Type == discord.EventVoiceStateUpdate && !hasChannel(e.Raw) {
			w.handled[eventKey{s.Generation, e.Pos}] = true
		}
	}
}

// judgeVoice checks that the end of a program doesn't take another program out of its voice channel (W11).
func (w *workerJudge) judgeVoice(h *workerHost, d []byte) {
	for _, p := range w.programs {
		// A voice update without a channel leaves the channel, which a program that still serves wants to be in.
		if w.s.knobs.Calm && !hasChannel(d) && p.lives() && p.wantsVoice && !p.halted && !w.fenced(p) {
			w.s.fail("W11", "%s leaves the voice channel of copy %d", h.ref, p.copy.ID)
		}
	}
}

// noteGivenUp records the events that count as finished although they may not have been handled. These are the events
// that outlast a drain, and the events that a lingering program is running when the copy that owns them stops or logs
// out.
func (w *workerJudge) noteGivenUp(cmd fsm.Command) {
	ack, ok := cmd.(*fsm.Ack)
	if !ok {
		return
	}
	from := w.byID[ack.ID]
	for _, pos := range w.waiting {
		by := w.runner[eventKey{w.generation, pos}]
		if by == nil || !ack.Finished(pos) {
			continue
		}
		if by.drained {
			w.givenUp[pos] = true
			continue
		}
		runByLingerer := by != from && by.lingerAt != 0 && !by.halted
		if runByLingerer && (from.halted || from.script == logsOut) {
			w.givenUp[pos] = true
		}
	}
}
