package model

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// The bounds of lingering, shorter than a real worker's.
const (
	lingerFor      = 4 * time.Second
	lingerForVoice = 6 * time.Second
)

// talk is the state that a program has only in histories with Knobs.Conversations: its jobs, its open conversations and
// its voice call.
type talk struct {
	hasJobs    bool // or ports
	jobsPaused bool
	obeyAt     Time // when it has read the last message of its link
	lingers    bool
	waits      int
	askedVoice bool
	hasJoined  bool // it has sent a request to join since its login
	wantsVoice bool // Discord has got its request to join, and none to leave
	inVoice    bool // wantsVoice, and the program saw the result before it began to linger
}

func (p *program) hello() link.Message {
	if p.h.s.knobs.Conversations {
		return link.Message{Confirms: true, Process: "main"}
	}
	return link.Message{Confirms: p.script == logsOut || p.h.s.knobs.RunsOnce}
}

// startJobs gives most programs a periodic job or a port.
func (p *program) startJobs() {
	if s := p.h.s; s.knobs.Conversations && p.script != noAddon && s.chance(0.7) {
		p.hasJobs = true
		p.send(link.Message{Op: link.OpHazard, Why: "has a job", Process: "main"})
		s.workers.judgeJobs(p)
	}
}

func (p *program) runsJobs() bool { return p.lives() && p.hasJobs && !p.jobsPaused }

// receive takes a message of the add-on's link, which a busy program reads late.
func (p *program) receive(m link.Message) {
	s := p.h.s
	s.tracef("copy %d is told: %s", p.copy.ID, m.Op)
	switch m.Op {
	case link.OpLeft:
		p.stop(false)
		return
	case link.OpPause:
		p.h.reach(pausing, p)
	case link.OpResume:
		p.h.reach(resuming, p)
	case link.OpLinger:
		s.workers.noteLinger(p)
		p.h.reach(untold, p)
	default:
		return
	}
	most := 100 * time.Millisecond
	if m.Op == link.OpPause && s.fault(0.1) {
		most = 4 * time.Second
	}
	p.obeyAt = max(p.obeyAt, s.now+s.between(linkDelay, most))
	p.pausedLate = p.pausedLate || p.obeyAt-s.now > time.Second
	s.on(p.h.node, p.obeyAt-s.now, func() { p.obey(m.Op) })
}

func (p *program) obey(op string) {
	if p.exited {
		return
	}
	p.jobsPaused = op != link.OpResume
	switch op {
	case link.OpPause:
		p.send(link.Message{Op: link.OpPaused})
	case link.OpResume:
		p.h.s.workers.judgeJobs(p)
	case link.OpLinger:
		p.lingers = true
		p.addWaits(0)
	}
}

func (p *program) addWaits(n int) {
	p.waits += n
	if p.lingers {
		p.send(link.Message{Op: link.OpOpen, Waits: p.waits})
	}
}

// converse is the rest of a listener whose request may go to Discord.
func (p *program) converse(e *fsm.Entry) {
	s := p.h.s
	finish := func() {
		if slices.Contains(p.running, e.Pos) {
			p.finish(e.Pos)
		}
	}
	switch x := s.workers.users.of(e); {
	case x != nil && x.asks != askNothing:
		p.answer(x, func() { p.after(0, finish) })
	case isMessage(e) && s.chance(0.2): // it awaits a reply
		p.addWaits(1)
		p.send(link.Message{Op: link.OpFinal, Event: e.Pos})
		p.send(link.Message{Op: link.OpIdle, Events: []uint64{e.Pos}})
		p.after(s.between(0, lingerFor), func() {
			p.addWaits(-1)
			finish()
		})
	case isMessage(e) && e.Guild == voiceGuild && p.togglesVoice():
		p.updateVoice(!p.wantsVoice)
		finish()
	default:
		finish()
	}
}

func (p *program) updateVoice(join bool) {
	d := []byte(`{"channel_id":null}`)
	if join {
		d = []byte(`{"channel_id":"1"}`)
	}
	p.askedVoice = true
	p.wantsVoice = false
	p.inVoice = false
	var send bool
	p.h.view(func(s *fsm.State, _ *fsm.Bot) { send = p.copy.UpdateVoice(s, voiceGuild, d) })
	p.h.carryOut()
	if send && join && !p.hasJoined {
		p.hasJoined = true
		p.h.s.workers.excuseVoiceEvents(p.h)
	}
	if send {
		p.wantsVoice = join
		p.h.s.workers.users.updateVoice(d)
	}
}

// togglesVoice decides whether a message in the voice guild makes the program join or leave the voice channel. The
// program always joins, and leaves now and then.
func (p *program) togglesVoice() bool { return !p.wantsVoice || p.h.s.chance(0.2) }

// noteVoice follows the bot's voice state, as a library's cache does.
func (p *program) noteVoice(e *fsm.Entry) {
	if e.Type == discord.EventVoiceStateUpdate {
		p.wantsVoice = p.wantsVoice && hasChannel(e.Raw)
		p.inVoice = p.wantsVoice && p.lingerAt == 0
	}
}
