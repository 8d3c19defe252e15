package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A supervisor starts and stops a worker's processes; each run of them is a copy. A remote supervisor is one that runs
// outside the node's process. A supervisor also keeps an offer in the replicated state: a copy that it would start
// next.
//
// When a supervisor or its node is about to stop, the supervisor leaves: it proposes fsm.Leave, which has its copies
// replaced elsewhere, and waits until they have ended.

// leaveScope says at which nodes a supervisor's copies are to be replaced.
type leaveScope uint8

const (
	noNode leaveScope = iota
	// thisNode is for a node that stops. A remote supervisor goes on at the other nodes.
	thisNode
	// allNodes is for a supervisor that stops.
	allNodes
)

// leave is how far a supervisor has got with leaving.
type leave struct {
	// requests counts the supervisor's link.OpLeave messages. It sends the second when it can't wait any longer.
	requests int
	// nodeIsStopping means that Host.HandOver was called.
	nodeIsStopping bool

	// committed is the widest scope for which an fsm.Leave has committed. If a proposal has failed, the next one is due
	// at retryAt.
	committed leaveScope
	retryAt   Time
	// lacksCluster means that the copies are ended without the cluster: see leavesWithoutCluster. It stays set.
	lacksCluster bool
	// done means that the supervisor has no copy or offer left, and toldDone that it has been sent link.OpLeft.
	done     bool
	toldDone bool
}

// wanted returns the scope that has been asked for.
func (l *leave) wanted() leaveScope {
	switch {
	case l.requests > 0:
		return allNodes
	case l.nodeIsStopping:
		return thisNode
	}
	return noNode
}

func (l *leave) isWanted() bool { return l.wanted() != noNode }

// isUrgent reports whether the copies have to drain now, without waiting for a successor.
func (l *leave) isUrgent() bool { return l.requests > 1 }

// stepLeave has the supervisor's copies replaced, and tells the supervisor when they have ended.
func (s *Supervisor) stepLeave() {
	l := &s.leave
	if slices.ContainsFunc(s.offerers, (*offerer).awaitsCall) { // an offer must not commit after the fsm.Leave
		return
	}
	if l.committed < l.wanted() { // the cluster hasn't been told yet, or only of a narrower scope
		if s.host.due(l.retryAt) {
			s.proposeLeave()
		}
		return
	}
	if l.isUrgent() {
		for _, c := range s.copies {
			c.life.askedToDrain = true
		}
	}
	hasOffer := slices.ContainsFunc(s.offerers, func(o *offerer) bool { return o.offer.id != 0 })
	if len(s.copies) > 0 || hasOffer {
		return
	}
	s.finishLeave()
}

// finishLeave tells a supervisor that has asked to leave that it may, once.
func (s *Supervisor) finishLeave() {
	l := &s.leave
	l.done = true
	if l.requests > 0 && !l.toldDone {
		l.toldDone = true
		s.send(link.Message{Op: link.OpLeft})
	}
}

// leavesWithoutCluster reports whether the supervisor has to leave after the majority of the nodes was shut down. No
// successor can have started then, so the programs may save their data. At a node that is merely cut off they stay
// paused, and are killed, since they might overwrite a successor's data.
func (s *Supervisor) leavesWithoutCluster(state *fsm.State) bool {
	h := s.host
	if s.leave.isWanted() && !h.at.Contact && h.MajorityStops != nil && h.MajorityStops(state) {
		s.leave.lacksCluster = true
	}
	return s.leave.lacksCluster
}

// stepLeaveWithoutCluster signals the copies as a plain supervisor would, and lets them run until they have ended.
// Their ends are recorded when the cluster is back, like those of a lost node.
func (s *Supervisor) stepLeaveWithoutCluster() {
	haveEnded := true
	for _, c := range s.copies {
		if c.isChild() || c.life.processes.haveEnded() {
			continue
		}
		haveEnded = false
		c.life.tellToStop()
	}
	for _, c := range s.copies {
		c.life.releaseSIGTERMs()
	}
	if s.host.due(s.beats.nextAt) {
		s.beats.nextAt = nextPeriod(s.host.at.Now, beatEvery)
		s.send(link.Message{Op: link.OpBeat, Fresh: true})
	}
	if haveEnded {
		s.finishLeave()
	}
}

func (s *Supervisor) proposeLeave() {
	cmd := &fsm.Leave{ConsumerRef: s.ref, Supervisor: s.settings.Supervisor}
	if s.leave.wanted() == thisNode {
		cmd.Node = s.host.Self
	}
	s.call = s.host.propose(cmd)
}

// takeLeaveResult acts on the end of the proposal of an fsm.Leave.
func (s *Supervisor) takeLeaveResult(cmd *fsm.Leave, committed bool) {
	if !committed {
		s.leave.retryAt = s.host.at.Now + RetryAfter
		return
	}
	for _, o := range s.offerers {
		if o.offer.id != 0 && !o.offer.recorded { // if this offer commits after all, the host's sweep removes it
			s.host.Forget(o.offer.id)
			o.offer.id = 0
		}
	}
	s.leave.committed = thisNode
	if cmd.Node.None() {
		s.leave.committed = allNodes
	}
}

// HandOver is called when the node is about to stop. It has the copies of remote supervisors replaced at other nodes,
// and reports whether they have all ended.
func (h *Host) HandOver() (done bool) {
	done = true
	for _, s := range h.supervisors {
		if s.isRemote() {
			s.leave.nodeIsStopping = true
			done = done && s.leave.done
		}
	}
	return done
}
