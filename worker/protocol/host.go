// Package protocol (not public API) makes a node's decisions about workers, and about clients that catch up: when a
// copy is offered, started and stopped, which events it gets, and what is reported of it. docs/design/workers.md
// explains them.
//
// It reads no clock and does no I/O, and nothing in it is safe for concurrent use. Inputs are methods, Host.Step
// decides, and Host.Actions says what is to be done. worker/controller carries that out, and so does test/model.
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
	// beatEvery is the period of the beats, and of the checks of timeouts.
	beatEvery = link.BeatMS * time.Millisecond
	// sweepEvery is how often the host looks for copies of its node that it doesn't know.
	sweepEvery = time.Second
)

// Moment is what a decision knows besides the applied state.
type Moment struct {
	Now  Time
	Wall int64 // Unix milliseconds
	// Contact means that the node is in contact with its cluster. It is read after Now.
	Contact bool
}

// Host has the supervisors and copies of one node's process.
type Host struct {
	// Self is the process.
	Self fsm.NodeRef
	// Warmup is how long a library without an add-on gets to handle its guilds, before events follow.
	Warmup time.Duration
	// Rand returns a random number.
	Rand func() uint64

	at      Moment // of the last Step
	next    Time   // when the next Step is due
	actions []Action

	closed      bool
	supervisors []*Supervisor
	copies      []*Copy
	known       []uint64 // the ids of the copies and offers that the state may have
	sweepAt     Time
	sweeping    *Call
	logSync     logSync
	bots        []*interactions
	writes      uint64 // counts the menus that the copies have written
}

// Step decides. It is due after each input, after each change of the state unless the host is Idle, and at next.
func (h *Host) Step(at Moment, state *fsm.State) (next Time) {
	h.at, h.next = at, nextPeriod(at.Now, sweepEvery)
	h.readInteractions(state)
	for _, s := range h.supervisors {
		s.step(state)
	}
	for _, c := range h.copies {
		c.step(state)
	}
	for _, c := range h.copies {
		if c.lingers { // it follows what newer copies have just decided
			c.step(state)
		}
	}
	h.watchInteractions(state)
	h.supervisors = slices.DeleteFunc(h.supervisors, func(s *Supervisor) bool { return s.over })
	h.copies = slices.DeleteFunc(h.copies, func(c *Copy) bool { return c.phase == over })
	h.sweep(state)
	if !h.Idle() {
		h.due(nextPeriod(at.Now, beatEvery))
	}
	return h.next
}

// Actions returns, in order, what the inputs and steps since the last call have decided.
func (h *Host) Actions() (actions []Action) {
	actions, h.actions = h.actions, nil
	return actions
}

// Idle reports whether the host has no supervisor, no copy, and no bot whose interactions it may defer.
func (h *Host) Idle() bool { return len(h.supervisors) == 0 && len(h.copies) == 0 && len(h.bots) == 0 }

// Vacant reports whether all copies and offers have been reported as gone.
func (h *Host) Vacant() bool { return len(h.known) == 0 }

// Close ends the supervisors' links, and with them their copies. The host takes no new ones.
func (h *Host) Close() {
	h.closed = true
	for _, s := range h.supervisors {
		h.emit(Close{s.conn})
	}
}

// Abort ends all copies without a word to the cluster, whose leader then removes them.
func (h *Host) Abort() {
	h.Close()
	for _, c := range h.copies {
		c.abort()
	}
	h.supervisors = nil
	h.copies = nil
}

// NewID returns the id of a new copy. The host knows it until Forget.
func (h *Host) NewID() uint64 {
	id := h.Rand()%(1<<53-1) + 1 // exact in JavaScript
	h.known = append(h.known, id)
	return id
}

// Forget drops a copy or an offer. If the state still has it, a sweep removes it.
func (h *Host) Forget(id uint64) {
	h.known = slices.DeleteFunc(h.known, func(other uint64) bool { return other == id })
	h.sweepAt = 0
}

// sweep removes those copies of this process from the state that the host doesn't know, one after the other.
func (h *Host) sweep(state *fsm.State) {
	if h.sweeping.pending() {
		return
	}
	removed := h.sweeping.succeeded()
	h.sweeping = nil
	if !removed && !h.due(h.sweepAt) {
		return
	}
	h.sweepAt = nextPeriod(h.at.Now, sweepEvery)
	for _, bot := range state.BotNames() {
		for _, name := range state.Bot(bot).ConsumerNames() {
			ref := fsm.ConsumerRef{Bot: bot, Consumer: name}
			for _, cp := range consumerOf(state, ref).Copies {
				if cp.Node == h.Self && !slices.Contains(h.known, cp.ID) {
					h.sweeping = h.propose(&fsm.UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: fsm.CopyGone})
					return
				}
			}
		}
	}
}

// due reports whether a time has come. If not, there will be a Step then.
func (h *Host) due(t Time) bool {
	if t > h.at.Now {
		h.next = min(h.next, t)
	}
	return t <= h.at.Now
}

// again asks for another Step at once.
func (h *Host) again() { h.next = h.at.Now }

// nextPeriod returns the first multiple of a period after now.
func nextPeriod(now Time, period time.Duration) Time { return now.Truncate(period) + period }

// consumerOf returns an empty consumer if there is none.
func consumerOf(state *fsm.State, ref fsm.ConsumerRef) *fsm.Consumer {
	var c fsm.Consumer
	if b := state.Bot(ref.Bot); b != nil {
		c, _ = b.Consumer(ref.Consumer)
	}
	return &c
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
