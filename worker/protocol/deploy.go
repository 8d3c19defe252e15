package protocol

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A deploy replaces a running copy: an operator has asked for a restart (fsm.RestartConsumer), or the copy's
// supervisor or node is stopping. The old copy drains and stops, and then the successor starts as in restart.go. With
// link.Settings.Overlap the successor starts first, and the old copy drains once the state has promoted that.

// longestPause is how long new events wait for one listener of a copy that has to end before its successor serves.
const longestPause = 5 * time.Second

// checkStart proposes that the copy is ready, or stops one that takes too long.
func (c *Copy) checkStart(v *view) {
	limit := millis(c.settings.StartTimeoutMS)
	deadline := c.started + limit
	if c.following { // it has logged in, and the time for its loading has a bound of its own
		deadline += millis(c.settings.LoadTimeoutMS)
	}
	loaded := c.following && !c.isLoading()
	mayTakeOver := !v.hasActive() || c.hasCaughtUp()
	if loaded && c.state == fsm.CopyStarting && mayTakeOver {
		c.propose(fsm.CopyReady)
		return
	}
	pastStart := c.following && c.state > fsm.CopyStarting
	hasTimeLeft := limit == 0 || c.host.at.Now < deadline
	if pastStart || hasTimeLeft {
		return
	}
	switch {
	case c.loggedOut:
		c.halt(end{why: fmt.Sprintf("the program logged out, and neither exited nor logged in again within %v", limit)})
	case !c.contacted:
		c.haltStart(fmt.Sprintf("the worker didn't connect to the node within %v: it hasn't logged in, "+
			"or not through botnode. It needs discord.js 14, or discord.py 2 or a fork, "+
			"and has to keep NODE_OPTIONS and PYTHONPATH; other libraries use %s", limit, link.EnvURL))
	default:
		c.haltStart(fmt.Sprintf("the worker wasn't ready within %v (%d of %d shards have identified); "+
			"check its output, or raise --worker-start-timeout", limit, len(c.streams), max(c.shards, 1)))
	}
}

// haltStart stops a copy that hasn't got ready in time.
func (c *Copy) haltStart(why string) { c.halt(end{why: why, timedOut: true}) }

// checkStop drains a copy that is to end, and stops it when it has.
func (c *Copy) checkStop(v *view, more bool) {
	limit := millis(c.settings.DrainTimeoutMS)
	switch asked := c.signaled || c.draining; {
	case c.stays():
	case c.state == fsm.CopyDraining && c.running == 0 && !more && !c.hasDelegated():
		c.halt(end{})
	case c.state == fsm.CopyDraining && !c.lingers && (c.lingered || !v.hasActive()) && c.waitsInVain(),
		c.state == fsm.CopyDraining && c.host.at.Now-c.since >= limit && (c.last || !c.anyRunning(c.endsSoon)):
		c.giveUp("")
	case asked && c.state == fsm.CopyActive:
		c.propose(fsm.CopyDraining)
	case asked && c.state < fsm.CopyActive:
		c.halt(end{})
	}
}

// waitsInVain reports whether all that a draining copy still runs waits for users, whose answers it won't get.
func (c *Copy) waitsInVain() bool {
	getsNoAnswers := c.last || c.hurried
	return getsNoAnswers && c.host.at.Now-c.since >= youngFor && !c.hasDelegated() &&
		!c.anyRunning(func(e *Event) bool { return !e.final })
}

// servesOn reports whether a copy that drains with fsm.NoDrainLimit takes new events. It does while it has to wait for a slow
// one anyway, so that the bot is silent only for the restart itself.
func (c *Copy) servesOn() bool {
	return c.host.at.Now-c.since < millis(c.settings.DrainTimeoutMS) &&
		slices.ContainsFunc(c.open, func(e *Event) bool {
			run := cmp.Or(e.run, e) // it waits for a delegate too
			worthWaiting := !run.final || !c.hurried
			return run.running && worthWaiting && !c.endsSoon(run)
		})
}

// endsSoon reports whether new events wait for a running one. One that began during the drain gets longer, or a bot
// that always has a slow command running would never be idle.
func (c *Copy) endsSoon(e *Event) bool {
	age := c.host.at.Now - e.begun
	return age < youngFor || age < longestPause && e.begun > c.since && !e.final
}

// leaveScope says what a supervisor leaves.
type leaveScope uint8

const (
	nothing leaveScope = iota
	thisNode
	allNodes
)

// leave has the copies replaced, and tells the supervisor when they have ended.
func (s *Supervisor) leave(consumer *fsm.Consumer) {
	cmd := &fsm.Leave{ConsumerRef: s.ref, Supervisor: s.settings.Supervisor}
	if s.leaves == 0 {
		cmd.Node = s.host.Self
	}
	if s.left < scopeOf(cmd) {
		if s.host.due(s.leaveAt) {
			s.call = s.host.propose(cmd)
		}
		return
	}
	for _, c := range s.copies {
		c.draining = c.draining || s.leaves > 1
	}
	// If all nodes stop at once, the one with the active copy needs the others' votes until it has drained.
	needed := !s.remote() && s.leaves < 2 && slices.ContainsFunc(consumer.Copies, func(cp fsm.Copy) bool {
		return cp.Leaving && cp.Serves()
	})
	if len(s.copies) > 0 || s.offer != 0 || needed {
		return
	}
	s.vacant = true
	if s.leaves > 0 && !s.toldLeft {
		s.toldLeft = true
		s.send(link.Message{Op: link.OpLeft})
	}
}

func (s *Supervisor) leaveEnded(cmd *fsm.Leave, committed bool) {
	if !committed {
		s.leaveAt = s.host.at.Now + RetryAfter
		return
	}
	if s.offer != 0 && !s.offered { // its outcome is unknown
		s.host.Forget(s.offer)
		s.offer = 0
	}
	s.left = scopeOf(cmd)
}

func scopeOf(cmd *fsm.Leave) leaveScope {
	if cmd.Node.None() {
		return allNodes
	}
	return thisNode
}

// HandOver has the copies of remote supervisors replaced at other nodes. It reports whether they have ended.
func (h *Host) HandOver() (done bool) {
	done = true
	for _, s := range h.supervisors {
		if s.remote() {
			s.evicted = true
			done = done && s.vacant
		}
	}
	return done
}
