package model

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// The timeouts of a worker, shorter than a real one's.
const (
	startTimeout = 2 * time.Second
	longStart    = 8 * time.Second // the same with conversations, where a start may outlast a deferral
	loadTimeout  = time.Minute     // no program takes so long, even if it is paused
	quietTimeout = 700 * time.Millisecond
	drainTimeout = 300 * time.Millisecond
	killAfter    = time.Second // from SIGTERM
	linkDelay    = 200 * time.Microsecond
)

var workerRef = fsm.ConsumerRef{Bot: botName, Consumer: fsm.WorkerConsumer}

// workerKey is that of the supervisors in other processes.
var workerKey = protocol.Key{Bot: botName, Hash: [32]byte{1}}

// workerHost is a node's protocol.Host, with what worker/controller does for it.
type workerHost struct {
	*node
	rules    *protocol.Host
	stepAt   Time // of the earliest Step that is scheduled; 0 for none
	link     *supervisor
	stepping bool // the actions are those of a Step
}

// supervisor is one link of a worker.Supervisor. It and its programs die and freeze with their node.
type supervisor struct {
	id             uint64
	rules          *protocol.Supervisor
	paused, closed bool
	leaving        bool
	pauseNotes
}

func newWorkerHost(n *node) *workerHost {
	h := &workerHost{node: n, rules: &protocol.Host{Self: n.ref, Warmup: 100 * time.Millisecond, Rand: n.s.rng.Uint64}}
	h.connect(n.s.rng.Uint64())
	return h
}

func (h *workerHost) moment() protocol.Moment {
	at := protocol.Moment{Now: h.local(), Wall: h.s.wall()}
	h.view(func(s *fsm.State, _ *fsm.Bot) { at.Contact = at.Now < h.freshUntil && s.IsUp(h.ref) })
	return at
}

// connect links a supervisor, once the node takes it.
func (h *workerHost) connect(id uint64) {
	h.s.on(h.node, h.s.between(0, 200*time.Millisecond), func() {
		if !h.moment().Contact {
			h.connect(id)
			return
		}
		k := h.s.knobs
		key := protocol.Key{}
		if k.Remote {
			key = workerKey
		}
		h.link = &supervisor{id: id}
		settings := link.Settings{
			Supervisor: id, Name: h.ref.ID, Standby: k.Standby, Overlap: k.Overlap,
			StartTimeoutMS: startTimeout.Milliseconds(), DrainTimeoutMS: drainTimeout.Milliseconds(),
			LoadTimeoutMS: loadTimeout.Milliseconds(), QuietTimeoutMS: quietTimeout.Milliseconds(), Pace: true,
			Reruns: link.RerunsCrash, Replay: link.ReplayAll,
		}
		if k.Absences {
			settings.Replay = link.ReplayCurrent
		}
		if k.RunsOnce {
			settings.Reruns = link.RerunsAuto
		}
		if k.Conversations {
			settings.LingerMS = lingerFor.Milliseconds()
			settings.VoiceLingerMS = lingerForVoice.Milliseconds()
			settings.Defer = true
			settings.StartTimeoutMS = longStart.Milliseconds()
		}
		h.link.rules = h.rules.Connect(h.link, key, settings)
		h.stepIn(0)
	})
}

// disconnect ends a supervisor's link, which makes the supervisor kill its programs. If the supervisor was leaving, a
// new supervisor takes its place.
func (h *workerHost) disconnect(l *supervisor) {
	if l.closed {
		return
	}
	l.closed = true
	for _, p := range h.s.workers.programs {
		if p.supervisor == l {
			p.exit("signal: killed")
		}
	}
	h.input(l.rules.Disconnected)
	if l.leaving {
		l.id = h.s.rng.Uint64()
	}
	h.connect(l.id)
}

// tell sends the node a supervisor's message.
func (h *workerHost) tell(l *supervisor, m link.Message) {
	if !l.closed {
		h.input(func() { l.rules.Handle(m) })
	}
}

// obey carries out the node's message to a supervisor.
func (h *workerHost) obey(l *supervisor, m link.Message) {
	switch m.Op {
	case link.OpBeat:
		l.paused = !m.Fresh
		if m.Fresh {
			l.noteFreshBeat(h.s.now)
		}
	case link.OpLeft:
		h.disconnect(l)
	case link.OpStop:
		h.s.workers.byID[m.Copy].stop(m.Kill)
	}
}

// input gives the rules an input that arrives over a connection. All such inputs have the same delay, so they stay in
// order.
func (h *workerHost) input(f func()) {
	h.s.on(h.node, linkDelay, func() {
		f()
		h.carryOut()
		h.stepIn(h.s.between(0, time.Millisecond))
	})
}

func (h *workerHost) stepIn(d Time) {
	at := h.s.now + d
	if h.stepAt != 0 && h.stepAt <= at {
		return
	}
	h.stepAt = at
	h.s.on(h.node, d, func() {
		if h.stepAt != at {
			return
		}
		now := h.moment()
		next := Time(0)
		h.view(func(s *fsm.State, _ *fsm.Bot) { next = h.rules.Step(now, s) })
		h.stepping = true
		h.carryOut()
		h.stepAt = 0
		h.stepping = false
		h.stepIn(next - now.Now)
	})
}

func (h *workerHost) carryOut() {
	s := h.s
	for _, action := range h.rules.Actions() {
		switch a := action.(type) {
		case protocol.Propose:
			if s.knobs.Conversations {
				s.workers.noteGivenUp(a.Cmd)
			}
			h.apply(a.Cmd, h.end(a.Call))
		case protocol.Sync:
			h.awaitLog(s.now+a.Within, -1, func(ok bool) { h.end(a.Call)(fsm.Result{}, ok) })
		case protocol.FetchUser:
			a.User = botUser
			h.end(a.Call)(fsm.Result{}, true)
		case protocol.Remember:
			s.on(h.node, s.between(0, 300*time.Millisecond), func() { h.end(a.Call)(fsm.Result{}, true) })
		case protocol.Send:
			if l, ok := a.Conn.(*supervisor); ok {
				s.on(h.node, linkDelay, func() { h.obey(l, a.Message) })
			} else {
				a.Conn.(*program).receive(a.Message)
			}
		case protocol.Close:
			if l, ok := a.Conn.(*supervisor); ok {
				h.disconnect(l)
			}
		case protocol.Wake:
			p := a.Conn.(*program)
			p.after(linkDelay, p.read)
		case protocol.Start:
			h.launch(a)
		case protocol.Began:
			s.tracef("copy %d runs event %d", a.Copy, a.Entry.Pos)
			s.workers.judgeRoute(s.workers.byID[a.Copy], a.Entry)
			s.workers.judgeRefusedRun(a.Copy, a.Entry)
			s.workers.judgeLateRun(s.workers.byID[a.Copy], a.Entry)
			s.workers.judgeFailedRun(s.workers.byID[a.Copy], a.Entry)
			s.workers.judgeRun(a.Copy, a.Entry)
		case protocol.Missed:
			s.tracef("copy %d mutes event %d", a.Copy, a.Entry.Pos)
			s.workers.judgeMissed(s.workers.byID[a.Copy], a.Entry)
		case protocol.Finished:
			p := s.workers.byID[a.Copy]
			p.finished[a.Pos] = !p.halted
		case protocol.Halted:
			s.tracef("copy %d is halted", a.Copy)
			s.workers.judgeHalt(s.workers.byID[a.Copy])
		case protocol.Skipped:
			s.workers.judgeSkipped(a)
		case protocol.Measure:
			distance := deferral.Distance{Measured: true, RoundTrip: 100 * time.Millisecond}
			s.on(h.node, linkDelay, func() { h.input(func() { h.rules.SetDistance(a.Bot, distance) }) })
		case protocol.Defer:
			h.sendDeferral(a)
		case protocol.Withdraw:
			h.withdraw(a)
		case protocol.SendNotice:
			h.sendNotice(a)
		case protocol.UpdateVoice:
			s.workers.judgeVoice(h, a.D)
			if hasChannel(a.D) { // a program's request that had to wait
				s.workers.excuseVoiceEvents(h)
			}
			s.workers.users.updateVoice(a.D)
		}
	}
}

func (h *workerHost) end(call *protocol.Call) func(fsm.Result, bool) {
	return func(r fsm.Result, ok bool) { h.input(func() { call.End(r, ok) }) }
}

// apply proposes a command, and calls back when this node has applied it, or nothing is known. As in the
// controller, the call of an fsm.Allow ends with its commit.
func (h *workerHost) apply(cmd fsm.Command, back func(r fsm.Result, ok bool)) {
	h.propose(cmd, h.generation(), func(r fsm.Result, unknown bool) {
		if unknown || fsm.KindOf(cmd) == fsm.KindOf(new(fsm.Allow)) {
			back(r, !unknown)
			return
		}
		h.awaitLog(h.s.now+time.Second, len(h.s.raft.log), func(ok bool) { back(r, ok) })
	})
}

// awaitLog waits until the node has applied an index. For -1 it asks the leader for one.
func (h *workerHost) awaitLog(deadline Time, index int, back func(ok bool)) {
	if r := h.s.raft; index < 0 && !h.isolated && r.leads(r.leader) {
		index = len(r.log)
	}
	if ok := index >= 0 && h.applied >= index; ok || h.s.now >= deadline {
		back(ok)
		return
	}
	h.s.on(h.node, h.s.knobs.Lag, func() { h.awaitLog(deadline, index, back) })
}

func (s *Sim) startWorker() {
	key := fsm.ClientKey{Name: "run", Hash: workerKey.Hash, Rights: protocol.SupervisorRights, At: 1}
	put := &fsm.PutClientKey{Bot: botName, Key: key}
	s.raft.write([]proposal{{command: command{bytes: fsm.Encode(1, put), gen: 1, cmd: put}}})
	s.operateWorkers()
	if s.knobs.Stops {
		s.operateStops()
	}
}

// operateWorkers has operators act on the worker again and again.
func (s *Sim) operateWorkers() {
	if !s.faults {
		return
	}
	s.after(s.between(0, 2*time.Second), s.operateWorkers)
	h := s.nodes[s.rng.IntN(len(s.nodes))].host
	l := h.link
	if !h.alive || l == nil {
		return
	}
	kinds := 10
	if s.knobs.Conversations { // mostly deploys, with time for conversations between them
		kinds = 24
	}
	switch s.rng.IntN(kinds) {
	case 0: // the supervisor stops, and hurries if that takes long
		l.leaving = true
		h.tell(l, link.Message{Op: link.OpLeave})
		s.on(h.node, s.between(0, startTimeout), func() { h.tell(l, link.Message{Op: link.OpLeave}) })
	case 1:
		s.on(h.node, 0, func() { h.disconnect(l) })
	case 2: // the node stops
		h.input(func() { h.rules.HandOver() })
		s.after(min(s.between(0, 3*time.Second), s.knobs.Chaos-s.now), func() { s.Kill(h.ref.ID, time.Second) })
	case 3:
		s.knobs.Placement = "prefer:" + h.ref.ID
		s.reconfigure()
	case 4: // a SIGTERM from elsewhere
		for _, p := range s.workers.programs {
			if p.supervisor == l {
				p.mayEnd = true
				p.after(0, func() { p.send(link.Message{Op: link.OpLeave}) })
			}
		}
	case 10:
		for _, cp := range s.workers.consumer.Copies {
			h.propose(&fsm.EndLingering{ConsumerRef: workerRef, ID: cp.ID}, h.generation(), func(fsm.Result, bool) {})
		}
	case 11, 12, 13, 14, 15, 16:
	default:
		restart := &fsm.RestartConsumer{ConsumerRef: workerRef, Version: s.workers.consumer.Version + 1}
		if s.chance(0.5) {
			restart.Wait = fsm.DefaultWait
		}
		h.propose(restart, h.generation(), func(fsm.Result, bool) {})
	}
}
