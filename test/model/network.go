package model

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// delay draws how long a message takes.
func (s *Sim) delay() Time {
	d := s.between(50*time.Microsecond, s.knobs.Latency)
	if !s.knobs.Calm && s.fault(0.01) {
		d += s.between(0, 500*time.Millisecond)
	}
	return d
}

// deliver delivers a message to another node, or loses it.
func (n *node) deliver(to *node, f func(to *node)) {
	if to == nil {
		return
	}
	if to == n {
		n.s.on(n, 0, func() { f(n) })
		return
	}
	lost := n.isolated || to.isolated || !to.alive || n.s.fault(n.s.knobs.Loss)
	if !lost {
		n.s.on(to, n.s.delay(), func() { f(to) })
	}
}

// call is a proposal on its way; answer is called once.
type call struct {
	over   bool
	answer func(r fsm.Result, unknown bool)
}

func (c *call) end(r fsm.Result, unknown bool) {
	if !c.over {
		c.over = true
		c.answer(r, unknown)
	}
}

// propose sends a command to the leader and calls back once, on this node,
// with its result or with the news that nothing is known.
func (n *node) propose(cmd fsm.Command, gen uint64, back func(r fsm.Result, unknown bool)) {
	c := &call{answer: back}
	p := command{
		bytes: fsm.Encode(gen, cmd), gen: gen, cmd: cmd, by: n.ref, decided: n.s.now, age: n.s.raft.restored[n.applied],
	}
	n.s.on(n, n.s.between(150*time.Millisecond, 500*time.Millisecond), func() { c.end(fsm.Result{}, true) })
	n.send(p, c, n.s.fault(n.s.knobs.Loss), n.s.delay())
	if n.s.fault(n.s.knobs.Dup) {
		n.send(p, nil, false, n.s.delay()+n.s.between(0, 300*time.Millisecond))
	}
	if n.s.fault(n.s.knobs.Limbo) {
		n.send(p, nil, false, n.s.between(300*time.Millisecond, 8*time.Second))
	}
}

// send carries one copy of a proposal to the node that n believes to be the leader when the copy arrives. c is nil for
// a copy whose answer nobody awaits, and such a copy goes to the true leader.
func (n *node) send(p command, c *call, lost bool, delay Time) {
	if lost || n.isolated {
		return
	}
	life := n.life
	n.s.after(delay, func() {
		to := n.s.raft.leader
		if c != nil {
			to = n.believes
		}
		if to == nil || !to.alive {
			return
		}
		if to.isolated && to != n {
			return
		}
		n.s.on(to, 0, func() { n.arrive(p, c, to, life) })
	})
}

func (n *node) arrive(p command, c *call, to *node, life uint64) {
	var answer func(fsm.Result)
	if c != nil {
		answer = func(r fsm.Result) {
			if to != n {
				lost := to.isolated || n.isolated || n.s.fault(n.s.knobs.Loss)
				if lost {
					return
				}
			}
			d := n.s.delay()
			if to == n {
				d = 0
			}
			n.s.push(event{at: n.s.now + d, node: n, life: life, fn: func() { c.end(r, false) }})
		}
	}
	if !n.s.raft.append(to, proposal{command: p, answer: answer}) && c != nil {
		n.s.push(event{at: n.s.now + n.s.delay(), node: n, life: life, fn: func() { c.end(fsm.Result{}, true) }})
	}
}

// proposeFor carries out an owner's Propose.
func (n *node) proposeFor(b *ownerBox, a protocol.Propose) {
	back := func(r fsm.Result, unknown bool) {
		if r.Code == fsm.Fenced {
			n.s.stats.Fenced++
		}
		n.step(b, protocol.Answered{ID: a.ID, Unknown: unknown, Result: r})
	}
	if ev, ok := a.Cmd.(*fsm.Events); ok && len(ev.Evs) > 1 && n.s.fault(n.s.knobs.Split) {
		n.proposeSplit(ev, a.Generation, back)
		return
	}
	n.propose(a.Cmd, a.Generation, back)
}

// proposeSplit sends a batch of events as two proposals that may overtake each other, as happens when a node has
// several proposals in flight.
func (n *node) proposeSplit(ev *fsm.Events, gen uint64, back func(fsm.Result, bool)) {
	at := 1 + n.s.rng.IntN(len(ev.Evs)-1)
	one := *ev
	one.Evs = ev.Evs[:at]
	two := *ev
	two.Evs = ev.Evs[at:]
	two.Prev = one.Evs[at-1].S
	two.Jump = false
	left := 2
	unknown := false
	var worst fsm.Result
	join := func(r fsm.Result, unk bool) {
		left--
		unknown = unknown || unk
		sameCodeButFurther := r.Code == worst.Code && r.C > worst.C
		if r.Code > worst.Code || sameCodeButFurther {
			worst = r
		}
		if left == 0 {
			back(worst, unknown)
		}
	}
	n.propose(&one, gen, join)
	n.propose(&two, gen, join)
}

// pingLoop asks the leader whether it leads, five times per Fresh.
func (n *node) pingLoop() {
	n.ping()
	n.s.on(n, n.s.timing.Fresh/5, n.pingLoop)
}

func (n *node) ping() {
	sent := n.local()
	sentTrue := n.s.now
	ref := n.ref
	leaving := n.leaving
	n.deliver(n.believes, func(to *node) {
		to.verified(ref, leaving, func(at Time, term uint64, index int) {
			to.deliver(n, func(*node) {
				if n.ref == ref {
					n.refreshed(answer{sent, sentTrue, at, term, index})
				}
			})
		})
	})
}

// answer is a leader's answer to a node's question whether it leads.
type answer struct {
	sent, sentTrue Time   // when the question was sent, by both clocks
	at             Time   // when leadership was verified
	term           uint64 // of the leader
	index          int    // what was committed then
}

// refreshed handles the leader's answer to a ping. If the node isn't fresh, the answer counts only once the node has
// applied what was committed when the leadership was verified. Otherwise a node that comes back would act on what it
// knew before it was cut off.
func (n *node) refreshed(a answer) {
	if n.applied < a.index && n.local() >= n.freshUntil && !n.s.knobs.NoIndex {
		if n.s.now < a.sentTrue+n.s.timing.Fresh {
			n.s.on(n, time.Millisecond, func() { n.refreshed(a) })
		}
		return
	}
	if n.applied >= a.index || n.local() >= n.freshUntil {
		n.knows = a.at
	}
	if lease := a.sentTrue + n.s.timing.Fresh; lease > n.lease {
		n.lease = lease
		n.leaseAt = a.at
		n.leaseTerm = a.term
	}
	was := n.local() < n.freshUntil
	n.freshUntil = max(n.freshUntil, a.sent+n.s.timing.Fresh)
	if !was {
		for _, b := range n.owners {
			b.moved = true
		}
		n.react()
	}
}

// verified handles another node's ping at the leader n. It calls answer only if n's leadership is confirmed by a round
// that begins after the ping has arrived.
func (n *node) verified(ref fsm.NodeRef, leaving bool, answer func(at Time, term uint64, index int)) {
	led := n.lead
	if led == nil {
		return
	}
	n.s.after(n.s.between(100*time.Microsecond, 5*time.Millisecond), func() {
		if !n.s.raft.leads(n) {
			return
		}
		n.s.raft.verified = n.s.now
		at := n.s.now
		term := n.leadTerm
		index := len(n.s.raft.log)
		n.s.on(n, 0, func() {
			if n.lead != led {
				return
			}
			led.Answered(ref, n.local(), leaving)
			answer(at, term, index)
		})
	})
}
