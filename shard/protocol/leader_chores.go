package protocol

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Fire fires the timers that are due, if some shard's owner has their function.
func (l *Leader) Fire(now Time, wall time.Time, s *fsm.State, b *fsm.Bot) {
	for function, next := range s.TimerFunctions(b) {
		if next.Due > wall.UnixMilli() || !next.Known || l.crowded(s, b, noTicksAbove) {
			continue
		}
		// One command fires only some of many timers, so each step needs its own key.
		step := fmt.Sprintf("fire %s/%s %d %d", b.Name, function, next.Due, next.Waiting)
		l.propose(now, s, step, &fsm.Fire{Bot: b.Name, Function: function, Now: wall.UnixMilli()})
	}
}

// planLocks frees the locks of silent processes. A dead process loses its locks with its Down.
func (l *Leader) planLocks(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	b.Locks(func(name string, lock fsm.LockState) {
		n, ok := live[lock.Holder.ID]
		if (!ok || n.ref != lock.Holder) && l.silent(lock.Holder, now) {
			l.propose(now, s, "unlock "+b.Name+"/"+name, &fsm.Unlock{Bot: b.Name, Name: name, Fence: lock.Fence})
		}
	})
}

// sweepObjects is how many cached objects one Sweep examines, which takes each node a few milliseconds.
const sweepObjects = 400

// planSweep proposes the next step of an incremental sweep of a bot's caches.
func (l *Leader) planSweep(now Time, s *fsm.State, b *fsm.Bot) {
	if b.Sweeping() {
		l.propose(now, s, fmt.Sprintf("sweep %s %d", b.Name, b.Sweeps), &fsm.Sweep{Bot: b.Name, Step: b.Sweeps, Most: sweepObjects})
	}
}
