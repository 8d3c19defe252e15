package model

import "time"

// stage is a step of a hand-over, of lingering or of a deferral. Most stages are too short for a random fault to hit,
// so reach injects deaths into them on purpose.
type stage int

const (
	pausing     stage = iota // a program has been told to pause, and hasn't answered
	paused                   // its successor has started
	succeeding               // it is that successor
	resuming                 // it has been told to resume
	untold                   // it has been told to linger, and hasn't answered
	feeding                  // it lingers, and gets another's event
	clicked                  // it lingers, and runs a click
	singing                  // it lingers, and runs an event of its voice guild
	delegating               // a lingering program runs one of its events
	recorded                 // a deferral is committed, and not sent
	unsaved                  // Discord has it, and the record doesn't say so
	deferred                 // the record says so
	claimed                  // an answer is about to fill it
	delivered                // Discord has that answer, and the record doesn't say so
	withdrawing              // the record says that the deferral is to be deleted
	stages
)

// String returns the stage's name.
func (st stage) String() string {
	return [stages]string{
		"pausing", "paused", "succeeding", "resuming", "untold", "feeding", "clicked", "singing", "delegating",
		"recorded", "unsaved", "deferred", "claimed", "delivered", "withdrawing",
	}[st]
}

// reach is called when a stage begins. It may kill the node or the program p, before any time passes. p may be nil.
// Each history aims at only a few stages, because a history with deaths in every stage would seldom get to the later
// stages.
func (h *workerHost) reach(st stage, p *program) {
	const groups = 5
	s := h.s
	rare := st == resuming || st == clicked || st == singing || st == withdrawing
	aimedAt := rare || uint64(st)%groups == s.seed%groups
	if !aimedAt || !s.fault(0.3) {
		return
	}
	s.on(h.node, 0, func() {
		if !s.faults {
			return
		}
		switch {
		case s.chance(0.5):
			s.stats.NodeDeaths[st]++
			s.Kill(h.ref.ID, s.between(50*time.Millisecond, 3*time.Second))
		case p != nil && p.lives():
			s.stats.ProcessDeaths[st]++
			p.exit("signal: killed")
		}
	})
}
