package model

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

const botName = "default"

// node is one machine of the cluster and the process that runs on it.
type node struct {
	s    *Sim
	ref  fsm.NodeRef
	life uint64 // counts processes; events of an earlier one are void

	alive       bool
	frozenUntil Time
	parked      []event // what has happened to it since it froze, in order
	isolated    bool    // no other node can be reached, Discord can
	offline     Time    // until when Discord can't be reached, the other nodes can
	offset      Time    // of this process's clock

	m        *fsm.Machine
	applied  int // entries of the log
	applying bool

	owners []*ownerBox
	lanes  *protocol.Lanes
	runs   map[*protocol.Run]*run
	jobs   uint64
	host   *workerHost // nil without a worker

	believes *node // the node that this node believes to be the leader
	lead     *protocol.Leader
	leadTerm uint64
	permits  protocol.PermitHistory
	planning bool
	replan   bool // the applied state may want another plan
	killed   map[fsm.NodeRef]bool
	leaving  bool

	freshUntil  Time // when the node stops being fresh, by its own clock
	lease       Time // the same moment by the model's clock, as the oracle works it out
	leaseAt     Time // when leadership was verified for it
	leaseTerm   uint64
	knows       Time // when an answer was given whose index it has applied, or should have
	registering bool

	skew  Time   // the error of its wall clock
	fence uint64 // the lock's fence that it has used last
	using bool   // it writes under the lock
}

// ownerBox is an Owner with what its owner loop would keep.
type ownerBox struct {
	k      int
	o      *protocol.Owner
	moved  bool              // the applied state of the shard may have changed
	tickAt Time              // of the earliest Tick that is scheduled
	conns  map[uint64]*dconn // by the owner's number
}

func newNode(s *Sim, i int) *node {
	n := &node{s: s, ref: fsm.NodeRef{ID: string(rune('a' + i))}, killed: make(map[fsm.NodeRef]bool)}
	n.m = n.machine()
	return n
}

func (n *node) machine() *fsm.Machine {
	m := fsm.NewMachine()
	m.Strict = n.s.knobs.Strict
	m.Observe(n)
	return m
}

// boot starts a new process.
func (n *node) boot() {
	n.ref.Inc++
	n.life++
	n.alive = true
	n.frozenUntil = 0
	n.offset = n.s.between(time.Hour, 3*time.Hour)
	n.freshUntil = 0
	n.lease = 0
	n.knows = 0
	n.believes = n.s.raft.leader
	n.lead = nil
	n.leaving = false
	n.applying = false
	n.planning = false
	n.registering = false
	n.skew = n.s.between(0, time.Second)
	n.using = false
	n.fence = 0
	n.runs = make(map[*protocol.Run]*run)
	n.lanes = protocol.NewLanes(n.ref)
	n.lanes.SlowAfter = n.s.knobs.SlowAfter
	n.lanes.Slots = n.s.knobs.Slots
	n.lanes.Order = func(*fsm.Entry, string) protocol.Order { return n.s.knobs.Order }
	n.owners = nil
	for k := range n.s.keys() {
		n.owners = append(n.owners, &ownerBox{k: k, moved: true, conns: make(map[uint64]*dconn), o: &protocol.Owner{
			Bot: botName, Shard: n.s.key(k), Self: n.ref, Timing: n.s.timing,
			Rand: n.s.rng.Float64, Cached: n.frozenCache,
			TakeRepairTurn: func() bool { return true }, // so that repairs of several shards overlap too
		}})
	}
	if snap := n.s.oracle.snapshot; snap != nil && n.s.knobs.Snapshots && n.s.chance(0.5) && n.applied >= snap.index {
		n.m = n.machine()
		if err := n.m.Restore(bytes.NewReader(snap.bytes)); err != nil {
			n.s.fail("I8", "a snapshot can't be restored: %v", err)
			return
		}
		n.applied = snap.index
	}
	if n.s.knobs.Worker {
		n.host = newWorkerHost(n)
	}
	n.Restored(0)
	n.s.tracef("%s starts, applied %d of %d", n.ref, n.applied, len(n.s.raft.log))
	n.applySoon()
	n.pingLoop()
	if n.s.knobs.Store {
		n.workLoop()
	}
}

// key returns the shard that the model knows by the number k. The numbers below Knobs.Shards are the bot's initial
// shards. The higher numbers are the shards that it has after resharding.
func (s *Sim) key(k int) fsm.ShardKey {
	if n := s.knobs.Shards; k >= n {
		return fsm.ShardKey{Layout: uint32(2 * n), Index: uint32(k - n)}
	}
	return fsm.ShardKey{Layout: uint32(s.knobs.Shards), Index: uint32(k)}
}

// index is the inverse of key.
func (s *Sim) index(k fsm.ShardKey) int {
	if int(k.Layout) != s.knobs.Shards {
		return s.knobs.Shards + int(k.Index)
	}
	return int(k.Index)
}

// keys returns how many shards the model knows.
func (s *Sim) keys() int {
	if s.knobs.Grow {
		return 3 * s.knobs.Shards
	}
	return s.knobs.Shards
}

func (n *node) local() Time { return n.s.now + n.offset }

// kill ends the process, and with it every connection and handler.
func (n *node) kill() {
	n.s.tracef("%s dies", n.ref)
	n.s.stats.Kills++
	n.alive = false
	n.parked = nil
	n.s.clientsOf(n, n.life)
	n.life++
	for _, b := range n.owners {
		if n.s.knobs.Delay > 0 && b.o.BufferedEvents() > 1 {
			n.s.stats.KillsWhileWaiting++
		}
		for _, id := range slices.Sorted(maps.Keys(b.conns)) {
			b.conns[id].drop()
		}
	}
	if n.s.raft.leader == n {
		n.s.raft.leader = nil
	}
	n.lead = nil
}

// Applied implements fsm.Observer.
func (n *node) Applied(_ uint64, c fsm.Changes) {
	n.replan = n.replan || c.Topology || c.Sweep // as the manager of package shard does
	for _, ref := range c.Shards {
		n.owners[n.s.index(ref.Shard)].moved = true
	}
	if c.Topology && n.s.knobs.Grow { // as the manager of package shard does
		for _, b := range n.owners {
			b.moved = true
		}
	}
	n.cancel(n.lanes.Apply(c))
}

// Restored implements fsm.Observer. The state's lock only keeps out other goroutines, and the model has a single
// goroutine.
func (n *node) Restored(uint64) {
	n.replan = true
	n.permits.Forget()
	for _, b := range n.owners {
		b.moved = true
	}
	n.jobs++
	job := n.jobs
	n.s.on(n, 0, func() {
		if job == n.jobs {
			n.resetLanes()
			n.react()
		}
	})
}

func (n *node) resetLanes() {
	var all []*fsm.Entry
	n.view(func(_ *fsm.State, b *fsm.Bot) {
		if b != nil {
			for e := range b.PendingEntries() {
				all = append(all, e)
			}
		}
	})
	n.cancel(n.lanes.Reset(n.generation(), all))
}

func (n *node) view(f func(s *fsm.State, b *fsm.Bot)) {
	n.m.View(func(_ uint64, s *fsm.State) { f(s, s.Bot(botName)) })
}

// applySoon has the node apply what is committed, after its lag.
func (n *node) applySoon() {
	if n.applying || !n.alive || n.applied >= len(n.s.raft.log) {
		return
	}
	n.applying = true
	lag := n.s.between(100*time.Microsecond, n.s.knobs.Lag)
	if n.s.fault(0.02) {
		lag *= 10
	}
	n.s.on(n, lag, func() {
		n.applying = false
		if n.isolated {
			return // heal starts it again
		}
		n.applyTo(min(len(n.s.raft.log), n.applied+1+n.s.rng.IntN(8)))
		n.applySoon()
	})
}

// applyTo applies the log up to an index and reacts to what changed.
func (n *node) applyTo(index int) {
	if n.applied >= index {
		return
	}
	for n.applied < index && n.s.failure == nil {
		e := n.s.raft.log[n.applied]
		n.applied++
		if e.restore != nil {
			if err := n.m.Restore(bytes.NewReader(e.restore)); err != nil {
				n.s.fail("I8", "a snapshot can't be restored: %v", err)
				return
			}
		} else {
			n.m.Apply(uint64(n.applied), e.data)
		}
		n.s.oracle.checkDigest(n)
	}
	n.react()
}

// react brings owners, handlers, registration and the leader's plan in line
// with the applied state, as the loops of package shard do when poked.
func (n *node) react() {
	for _, b := range n.owners {
		if b.moved {
			n.step(b, protocol.Tick{})
		}
	}
	n.register()
	n.dispatch()
	n.pumpClients()
	if n.host != nil {
		n.host.stepIn(0)
	}
	if n.replan && n.lead == nil {
		n.plan()
	}
	if n.replan {
		n.planSoon(0)
	}
}

// register makes the process known, again after a restore.
func (n *node) register() {
	known := false
	n.view(func(s *fsm.State, _ *fsm.Bot) { known = s.IsUp(n.ref) })
	if known || n.registering {
		return
	}
	n.registering = true
	again := func() {
		n.s.on(n, 50*time.Millisecond, func() {
			n.registering = false
			n.register()
		})
	}
	gen := n.generation()
	up := func() {
		n.propose(&fsm.Up{Node: n.ref, Weight: n.weight()}, gen, func(fsm.Result, bool) { again() })
	}
	if !n.s.knobs.Programs {
		up()
		return
	}
	bots := []fsm.BotHandlers{{Bot: botName, Handlers: handlersOf(n.ref.Inc)}}
	n.propose(&fsm.RegisterHandlers{Node: n.ref, Bots: bots}, gen, func(r fsm.Result, unknown bool) {
		if unknown || r.Code != fsm.OK {
			again()
			return
		}
		up()
	})
}

// weight is the node's share of the shards.
func (n *node) weight() uint32 {
	if n.s.knobs.Idle && n.ref.ID == "c" {
		return 0
	}
	return 1
}

func (n *node) generation() (g uint64) {
	n.view(func(s *fsm.State, _ *fsm.Bot) { g = s.Generation })
	return g
}

func (s *Sim) node(id string) *node {
	for _, n := range s.nodes {
		if n.ref.ID == id {
			return n
		}
	}
	return nil
}

// park queues an event of a frozen node, until the node thaws.
func (n *node) park(e event) {
	n.parked = append(n.parked, e)
	if len(n.parked) == 1 {
		n.s.push(event{at: n.frozenUntil, fn: n.thaw})
	}
}

func (n *node) thaw() {
	if n.frozenUntil > n.s.now {
		n.s.push(event{at: n.frozenUntil, fn: n.thaw})
		return
	}
	parked := n.parked
	n.parked = nil
	for _, e := range parked {
		e.at = n.s.now
		n.s.push(e)
	}
}

// freeze stops the process as SIGSTOP does: sockets stay open.
func (n *node) freeze(d Time) {
	n.s.tracef("%s freezes for %v", n.ref, d)
	n.frozenUntil = max(n.frozenUntil, n.s.now+d)
	n.s.raft.check()
}
