package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// Time is an instant of the node's monotonic clock. Periodic work falls on the multiples of its period.
type Time = time.Duration

const (
	// RetryAfter is the pause before something that has failed is tried again.
	RetryAfter = 20 * time.Millisecond
	// beatEvery is the period of the beats that go to supervisors, and of the checks of timeouts.
	beatEvery = link.BeatMS * time.Millisecond
	// sweepEvery is how often the host looks in the replicated state for copies of its node that it doesn't know.
	sweepEvery = time.Second
)

// Moment is what a step knows besides the replicated state.
type Moment struct {
	Now  Time
	Wall int64 // Unix milliseconds
	// Contact means that the node is in contact with its cluster. The caller reads it after Now, so that it is not
	// older than Now.
	Contact bool
	// LeadsAlone means that the node is its cluster's only voter, so that nobody can replace its copies unnoticed.
	LeadsAlone bool
}

// Host makes the decisions for all supervisors and copies that are connected to one node.
type Host struct {
	// Self is the node's process.
	Self fsm.NodeRef
	// Warmup is how long a library without an add-on gets to take in its guilds, before events follow.
	Warmup time.Duration
	// KeepsOutput makes the add-ons repeat what the programs' listeners print.
	KeepsOutput bool
	// Rand returns a random number.
	Rand func() uint64
	// IsLinked, unless it is nil, reports whether the node has a link to a process of another node.
	IsLinked func(fsm.NodeRef) bool
	// MajorityStops, unless it is nil, reports whether the nodes that the majority needs have said that they stop.
	MajorityStops func(*fsm.State) bool

	at      Moment // of the current or last Step
	next    Time   // when the next Step is due
	actions []Action

	closed      bool
	supervisors []*Supervisor
	workers     []*WorkerCopy // the oldest first
	clients     []*ClientCopy

	// knownIDs are the ids of this host's copies and offers. sweep removes any other copy of this node from the state.
	knownIDs  []uint64
	sweepAt   Time
	sweepCall *Call

	commitTimer  commitTimer
	logSync      logSync
	interactions []*botInteractions
	// menuWrites counts the menus that the copies have written, and so numbers each write.
	menuWrites uint64
}

// Step makes the decisions that are due, given the time and the state that this node has applied. The caller has to
// call it after each input, after each change of the state unless the host is Idle, and at the time that it returns.
func (h *Host) Step(at Moment, state *fsm.State) (next Time) {
	h.at = at
	h.next = nextPeriod(at.Now, sweepEvery)
	h.commitTimer.noteEnd(at.Now)
	h.readInteractions(state)
	for _, s := range h.supervisors {
		s.step(state)
	}
	for _, c := range h.workers {
		c.step(state)
	}
	for _, c := range h.workers {
		if c.lingering.isLingering() { // it takes a second step, to follow what newer copies have just decided
			c.step(state)
		}
	}
	for _, c := range h.clients {
		c.step(state)
	}
	h.watchInteractions(state)
	h.supervisors = slices.DeleteFunc(h.supervisors, func(s *Supervisor) bool { return s.linkState == linkOver })
	h.workers = slices.DeleteFunc(h.workers, func(c *WorkerCopy) bool { return c.shutdown.phase == over })
	h.clients = slices.DeleteFunc(h.clients, func(c *ClientCopy) bool { return c.shutdown.phase == over })
	h.sweep(state)
	h.commitTimer.start(at.Now, h.actions)
	if !h.Idle() {
		h.due(nextPeriod(at.Now, beatEvery))
	}
	return h.next
}

// Actions returns, in order, what the inputs and steps since the last call have decided.
func (h *Host) Actions() []Action {
	actions := h.actions
	h.actions = nil
	return actions
}

// Idle reports whether the host has no supervisor, no copy, and no bot whose interactions it may have to defer.
func (h *Host) Idle() bool {
	return len(h.supervisors) == 0 && len(h.workers) == 0 && len(h.clients) == 0 && len(h.interactions) == 0
}

// Vacant reports whether all of the host's copies and offers have been reported as gone.
func (h *Host) Vacant() bool { return len(h.knownIDs) == 0 }

// Close ends the supervisors' links, and with them their copies. The host takes no new supervisors or copies.
func (h *Host) Close() {
	h.closed = true
	for _, s := range h.supervisors {
		h.emit(Close{s.conn})
	}
}

// Abort ends all copies without telling the cluster. The leader removes them when it notices that the node is gone.
func (h *Host) Abort() {
	h.Close()
	for _, c := range h.workers {
		c.life.abort()
	}
	for _, c := range h.clients {
		c.abort()
	}
	h.supervisors = nil
	h.workers = nil
	h.clients = nil
}

// NewID returns the id for a new copy. The host knows the id until Forget is called with it.
func (h *Host) NewID() uint64 {
	id := h.Rand()%(1<<53-1) + 1 // JavaScript's numbers are exact up to 2^53
	h.knownIDs = append(h.knownIDs, id)
	return id
}

// Forget drops the id of a copy or an offer. If the replicated state still lists it, the next sweep removes it there.
func (h *Host) Forget(id uint64) {
	h.knownIDs = slices.DeleteFunc(h.knownIDs, func(other uint64) bool { return other == id })
	h.sweepAt = 0
}

// sweep removes from the replicated state, one at a time, the copies of this node that the host doesn't know. They are
// left by proposals that committed after the host had given them up.
func (h *Host) sweep(state *fsm.State) {
	if h.sweepCall.pending() {
		return
	}
	removedOne := h.sweepCall.succeeded()
	h.sweepCall = nil
	if !removedOne && !h.due(h.sweepAt) {
		return
	}
	h.sweepAt = nextPeriod(h.at.Now, sweepEvery)
	for _, bot := range state.BotNames() {
		for _, name := range state.Bot(bot).ConsumerNames() {
			ref := fsm.ConsumerRef{Bot: bot, Consumer: name}
			for _, cp := range consumerOf(state, ref).Copies {
				if cp.Node == h.Self && !slices.Contains(h.knownIDs, cp.ID) {
					h.sweepCall = h.propose(&fsm.UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: fsm.CopyGone})
					return
				}
			}
		}
	}
}

// due reports whether the time t has come. If it hasn't, due sees to it that there is a Step at t.
func (h *Host) due(t Time) bool {
	if t > h.at.Now {
		h.next = min(h.next, t)
	}
	return t <= h.at.Now
}

// stepAgain asks for another Step at once.
func (h *Host) stepAgain() { h.next = h.at.Now }

// nextPeriod returns the first multiple of a period after now.
func nextPeriod(now Time, period time.Duration) Time { return now.Truncate(period) + period }

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
