package model

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// script is what a program does.
type script string

const (
	quick       script = "is ready quickly"
	slowStart   script = "starts slowly"
	neverReady  script = "is never ready"
	failsToInit script = "fails in its ready listener"
	crashes     script = "crashes"
	slowEvents  script = "takes longer than a drain"
	stubborn    script = "ignores SIGTERM"
	noAddon     script = "has no add-on"
	savesState  script = "has a state file"
	logsOut     script = "logs out, and in again"
)

// program stands for the processes of a copy, with their library and add-on.
type program struct {
	h          *workerHost
	supervisor *supervisor
	copy       *protocol.WorkerCopy
	stream     *protocol.Stream
	script     script
	exited     bool
	running    []uint64
	entries    map[uint64]*fsm.Entry
	talk

	// For the judge.
	generation uint64
	replaces   uint64   // the copy that was active at its start
	outdatedBy *program // another program that has written the state file since this program read it
	ready      bool
	halted     bool
	finished   map[uint64]bool // the events that it has reported before it was halted
	talkNotes
	absenceNotes
}

func (h *workerHost) launch(a protocol.Start) {
	s := h.s
	p := &program{
		h: h, supervisor: a.Supervisor.(*supervisor), copy: a.Copy, script: quick, generation: h.generation(),
		finished: map[uint64]bool{}, entries: map[uint64]*fsm.Entry{},
	}
	misbehaves := s.fault(0.7)
	if misbehaves && s.knobs.Conversations {
		misbehaves = s.chance(0.6)
	}
	if misbehaves {
		scripts := []script{
			slowStart, neverReady, failsToInit, crashes, slowEvents, stubborn, noAddon, logsOut, savesState, savesState,
		}
		p.script = scripts[s.rng.IntN(len(scripts))]
	}
	if s.knobs.Conversations && s.fault(0.1) { // more deploys that fail
		p.script = failsToInit
	}
	s.tracef("%s starts copy %d, which %s", h.ref, p.copy.ID, p.script)
	p.exited = p.supervisor.closed
	s.workers.judgeLaunch(p)
	if p.script == crashes {
		p.after(s.between(0, 2*time.Second), func() { p.exit("exit status 1") })
	}
	p.after(s.between(0, 50*time.Millisecond), func() {
		p.startJobs()
		if p.script == noAddon || p.copy.AddLink(p, p.hello()) {
			p.identify()
		}
	})
}

// lives is false for a program whose node's process has died, too.
func (p *program) lives() bool { return !p.exited && p.h.alive && p.h.host == p.h }

// after has the program do something later, unless it has exited. While it is paused it does nothing.
func (p *program) after(d Time, f func()) {
	p.h.s.on(p.h.node, d, func() {
		if p.exited {
			return
		}
		if p.supervisor.paused {
			p.after(50*time.Millisecond, f)
			return
		}
		f()
	})
}

func (p *program) send(m link.Message) {
	if p.script != noAddon {
		p.h.input(func() { p.copy.Handle(p, m) })
	}
}

// identify does what worker/controller does at an IDENTIFY.
func (p *program) identify() {
	h := p.h
	c := p.copy
	_, _, err := c.Identify()
	h.stepIn(0)
	may := false
	h.view(func(s *fsm.State, _ *fsm.Bot) { may = c.MayBegin(s) })
	if !may {
		p.after(protocol.RetryAfter, p.identify)
	}
	if !may || err != nil {
		return
	}
	h.apply(&fsm.BeginCopy{ConsumerRef: workerRef, ID: c.ID, Now: h.s.wall()}, func(r fsm.Result, ok bool) {
		if !ok {
			p.after(protocol.RetryAfter, p.identify)
		}
		if !ok || r.Code != fsm.OK || p.exited {
			return
		}
		p.loginAt = h.s.now
		origin := protocol.Origin{From: r.Version, GuildsAt: r.Version, KeyPrefix: "k"}
		h.view(func(s *fsm.State, b *fsm.Bot) {
			p.loginPos = b.LastPos
			origin.Last = b.LastPos
			if c.BeginsWithPresent(s, r.Version) {
				origin.GuildsAt = b.LastPos
			}
			h.s.workers.excuseDepartures(s, b)
		})
		if h.s.knobs.Absences { // some are muted as being about an earlier connection, without a protocol.Missed
			h.s.workers.excuseVoiceEvents(h)
		}
		c.Begin(origin)
		if p.stream, err = c.AddStream(h.local(), p, protocol.Identify{Shards: 1, Passes: isForWorker}); err == nil {
			p.getReady()
		}
	})
}

func isMessage(e *fsm.Entry) bool { return strings.HasPrefix(e.Type, "MESSAGE_") }

func isForWorker(e *fsm.Entry) bool {
	return isMessage(e) || e.Type == discord.EventInteractionCreate || e.Type == discord.EventVoiceStateUpdate
}

func (p *program) getReady() {
	if p.script == neverReady {
		return
	}
	took := p.h.s.between(0, 50*time.Millisecond)
	if p.script == slowStart || p.script == failsToInit {
		took = p.h.s.between(0, startTimeout)
	}
	p.send(link.Message{Op: link.OpReady, Shards: []int{0}, Busy: true})
	p.after(took, func() {
		if p.script == failsToInit {
			p.exit("exit status 1")
			return
		}
		p.ready = true
		p.send(link.Message{Op: link.OpReady, Shards: []int{0}})
		if p.script == logsOut && p.h.s.fault(0.7) {
			p.after(p.h.s.between(0, time.Second), p.logOut)
		}
	})
}

// logOut gives the running events up, as a plain restart would.
func (p *program) logOut() {
	for _, pos := range p.running {
		p.h.s.workers.handled[eventKey{p.generation, pos}] = true
		if p.h.s.knobs.Conversations {
			p.h.s.workers.givenUp[pos] = true
		}
	}
	p.mayEnd = true
	p.lastMessage = 0
	p.hasJoined = false // a logout ends the voice connection
	p.wantsVoice = false
	p.inVoice = false
	p.send(link.Message{Op: link.OpQuit, Events: p.running})
	p.h.input(func() { p.h.s.workers.noteLogout(p) })
	p.h.input(p.stream.Close)
	p.running = nil
	p.stream = nil
	p.after(p.h.s.between(linkDelay, 50*time.Millisecond), p.identify)
}

// save writes the state file from memory, if the program has a state file. Histories with an overlap leave this out,
// because an operator wouldn't allow an overlap for such a program.
func (p *program) save() {
	if p.script == savesState && p.ready && !p.h.s.knobs.Overlap {
		p.h.s.workers.judgeSave(p)
	}
}

func (p *program) read() {
	if p.stream == nil {
		return
	}
	items, _ := p.stream.Take()
	p.h.stepIn(0)
	for _, it := range items {
		if it.Tag != nil && p.h.s.knobs.Conversations {
			p.entries[it.Pos] = it.Entry
			p.h.s.workers.judgeItem(p, it)
			p.noteVoice(it.Entry)
		}
		switch {
		case it.Entry == nil:
			stream := p.stream
			p.h.input(func() { stream.Pong(it.Ping) })
		case it.Ahead: // its listeners run, but no add-on reports on it
			p.noteVoice(it.Entry)
			p.h.s.workers.handled[eventKey{p.generation, it.Pos}] = true
		case p.script == noAddon:
			p.h.s.workers.judgeBeginning(p, it.Pos)
			p.h.s.workers.handled[eventKey{p.generation, it.Pos}] = true
		case bytes.HasSuffix(it.Tag, []byte(`"run"}`)):
			p.begin(it.Pos)
		case it.Tag == nil:
			var orders struct {
				Run    []uint64
				Active bool
			}
			_ = json.Unmarshal(it.Raw, &orders) // if it fails, the events stay unfinished
			if orders.Active {
				p.toldAt = p.h.s.now
			}
			for _, pos := range orders.Run {
				p.begin(pos)
			}
		}
	}
}

// begin runs an event that the program has read. With Knobs.RunsOnce the program is sometimes busy first, so that its
// copy may stop while the node can't know whether the event will begin.
func (p *program) begin(pos uint64) {
	s := p.h.s
	if !s.knobs.RunsOnce || !s.fault(0.1) {
		p.run(pos)
		return
	}
	stream := p.stream
	p.after(s.between(0, 3*drainTimeout), func() {
		if p.stream == stream { // else it has logged out, and has dropped what it had read
			p.run(pos)
		}
	})
}

// run calls an event's listener, which makes one request.
func (p *program) run(pos uint64) {
	p.h.s.workers.judgeBeginning(p, pos)
	if p.h.s.knobs.RunsOnce {
		p.send(link.Message{Op: link.OpBegan, Event: pos})
	}
	p.running = append(p.running, pos)
	most := p.h.s.knobs.Run
	if p.script == slowEvents {
		most = 2 * drainTimeout
	}
	if p.h.s.knobs.Conversations && p.h.s.fault(0.15) {
		most = 3 * answerWindow
	}
	p.after(p.h.s.between(0, most), func() { p.request(pos) })
}

func (p *program) request(pos uint64) {
	if !slices.Contains(p.running, pos) {
		return
	}
	h := p.h
	e, err := p.copy.Admit(pos)
	defer p.copy.EndRequest(e, h.local())
	if at := h.moment(); err == nil {
		h.view(func(s *fsm.State, _ *fsm.Bot) { err = p.copy.Gate(at, s, e, false) })
	}
	switch {
	case errors.Is(err, protocol.ErrNotFresh):
		p.after(50*time.Millisecond, func() { p.request(pos) })
		return
	case err == nil:
		h.s.workers.judgeRequest(p, pos)
		if h.s.knobs.Conversations {
			p.converse(p.entries[pos])
			return
		}
	case e != nil && p.halted:
		_ = e.Refuse() // its error ends the listener
	}
	p.finish(pos)
}

func (p *program) finish(pos uint64) {
	p.running = slices.DeleteFunc(p.running, func(other uint64) bool { return other == pos })
	if pos%64 == 0 {
		p.save()
	}
	p.send(link.Message{Op: link.OpDone, Events: []uint64{pos}})
	p.send(link.Message{Op: link.OpIdle, Events: []uint64{pos}})
	if pos%16 == 0 {
		p.send(link.Message{Op: link.OpUsed})
	}
}

// stop is a SIGTERM, with a SIGKILL after it or at once.
func (p *program) stop(kill bool) {
	s := p.h.s
	grace := killAfter
	if kill {
		grace = 0
	}
	s.on(p.h.node, grace, func() { p.exit("signal: killed") })
	if p.script != stubborn {
		p.after(s.between(0, 50*time.Millisecond), func() {
			if !kill {
				p.save()
			}
			p.exit("signal: terminated")
		})
	}
}

// exit ends the program. The node hears of it in three ways, in any order.
func (p *program) exit(why string) {
	if p.exited {
		return
	}
	h := p.h
	p.exited = true
	h.s.tracef("copy %d exits: %s", p.copy.ID, why)
	soon := func(f func()) { h.s.on(h.node, h.s.between(0, 30*time.Millisecond), f) }
	soon(func() { h.tell(p.supervisor, link.Message{Op: link.OpEnded, Copy: p.copy.ID, Why: why}) })
	if p.script != noAddon {
		soon(func() { h.input(p.endLink) })
	}
	if p.stream != nil {
		soon(func() { h.input(p.stream.Close) })
	}
}

// endLink tells the node that it has read the last message of the add-on's link.
func (p *program) endLink() {
	p.copy.NoteEndOfLink(p)
	p.copy.DropLink(p)
}
