package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// reconcileConsumers starts, promotes and stops the copies of all consumers, after a change of nodes or placements.
func (s *State) reconcileConsumers() {
	for _, b := range s.bots {
		for _, c := range b.consumers.byName {
			c.reconcile(s, b)
		}
	}
}

// reconciler decides about the copies of one consumer.
type reconciler struct {
	*Consumer
	s         *State
	b         *Bot
	placement Placement
}

// reconcile starts, promotes and stops copies until one is active that needs no replacement.
func (c *Consumer) reconcile(s *State, b *Bot) {
	placement, _ := ParsePlacement(b.Config.Placement) // one that can't be read spreads
	x := reconciler{c, s, b, placement}
	if x.isWorker() {
		b.followInstalls(c)
	}
	x.dropNeedlessWait()
	x.stopNeedless()
	if active := c.in(CopyActive); x.settlePut() {
		x.endAll(active)
	} else if active == nil || x.leaves(active) || x.outdated(active) {
		x.replace(active)
		x.stopNeedless()
	}
	x.dropNeedlessWait() // the active copy may have begun to drain
	// While a successor waits for the end of jobs or for a quiet moment, a new standby would only be stopped again.
	pending := func(cp *Copy) bool { return x.waits(cp) || cp.State == CopyStopping && cp.Handover != "" }
	replacing := c.find(pending) != nil || c.WaitsForQuiet()
	if active := c.in(CopyActive); active != nil && active.WantsStandby && !replacing {
		x.start(x.bestOffer(active, true), true)
	}
	var intents uint64
	for _, cp := range c.Copies {
		if cp.State < CopyStopping {
			intents |= cp.Intents
		}
	}
	c.Intents = cmp.Or(intents, c.Intents)
}

func (x reconciler) isWorker() bool { return x.Name == WorkerConsumer }

// isOld reports whether a copy was started before a restart, or runs another release than the current one.
func (x reconciler) isOld(cp *Copy) bool {
	return cp.Version < x.Version || x.isWorker() && cp.Release != x.b.Releases.Current
}

// mayStart reports whether a copy's node has what the program needs.
func (x reconciler) mayStart(cp *Copy) bool {
	obstacle, _ := x.b.ObstacleOf(cp)
	return !x.leaves(cp) && (!x.isWorker() || obstacle == NoObstacle)
}

// endAll ends all copies that have been started. active may be nil.
func (x reconciler) endAll(active *Copy) {
	x.endFirst(active)
	for i := range x.Copies {
		cp := &x.Copies[i]
		cp.Dismissed = cp.Dismissed || cp.State == CopyDraining
		if x.waits(cp) {
			cp.State = CopyStopping
		}
	}
}

// waits reports whether a copy has been started and not promoted.
func (reconciler) waits(cp *Copy) bool { return cp.State == CopyStarting || cp.State == CopyReady }

// leaves reports whether a copy can't stay where it is.
func (x reconciler) leaves(cp *Copy) bool {
	n := x.s.node(cp.Node)
	return cp.Leaving || n == nil || n.Draining
}

// outdated reports whether the active copy is to be replaced, by a newer version or on a node that is preferred.
func (x reconciler) outdated(active *Copy) bool {
	if x.isOld(active) {
		return !x.WaitsForQuiet()
	}
	// A fail-back that ends the copy first would do so again and again if the preferred node can't start the program.
	failback := x.b.Config.Failback && active.Hazard.Level < HazardExclusive && active.Handover == "" &&
		!x.hasFiles(active)
	if !failback && active.Placement == x.b.Config.Placement {
		return false
	}
	return nil != x.find(func(cp *Copy) bool {
		return cp.State < CopyActive && !cp.Standby && x.mayStart(cp) && x.group(cp) < x.group(active)
	})
}

func (x reconciler) group(cp *Copy) int { return x.placement.Group(cp.Node.ID) }

// stopNeedless stops the waiting copies that will never be promoted.
func (x reconciler) stopNeedless() {
	active := x.in(CopyActive)
	settled := active != nil && !x.leaves(active) && !x.outdated(active)
	for i := range x.Copies {
		cp := &x.Copies[i]
		old := x.isOld(cp)
		standsByDuringWait := cp.Standby && x.WaitsForQuiet()
		if standsByDuringWait {
			old = false
		}
		switch {
		case !x.waits(cp):
		case x.leaves(cp), x.b.Releases.hasFailed(cp.Release),
			!settled && x.hindered(cp, HazardExclusive),
			!cp.Standby && (old || settled),
			cp.Standby && settled && (old || !active.WantsStandby || cp.Supervisor == active.Supervisor):
			cp.State = CopyStopping
		}
	}
}

// replace takes the next step towards a new active copy. active may be nil.
func (x reconciler) replace(active *Copy) {
	urgent := active == nil || x.leaves(active)
	// A standby has run for a while, so it isn't the new version, and its node was chosen by other rules.
	fits := func(cp *Copy) bool { return x.waits(cp) && (urgent || !cp.Standby) }
	switch next := x.nextReady(fits); {
	case next != nil && x.hindered(next, HazardReads):
		x.endFirst(active)
		return
	case next != nil && x.jobsRemain(next):
		return
	case next != nil:
		x.drain(active)
		x.promote(next)
		return
	case x.find(fits) != nil:
		return
	}
	offer := x.bestOffer(active, false)
	switch {
	case offer == nil:
		if active != nil && active.Leaving {
			x.drain(active)
		}
	case nil != x.find(func(cp *Copy) bool { return x.writesElsewhere(cp, offer) }):
		// After a start the active copy's supervisor offers the next in a moment, and then the files needn't move.
		if urgent || x.group(offer) < x.group(active) || !x.mayStart(active) || !x.hasFiles(active) {
			x.endAll(active)
		}
	case x.hindered(offer, HazardExclusive),
		nil != x.find(func(cp *Copy) bool { return cp.State >= CopyActive && (cp.Exclusive || offer.Exclusive) }):
		x.endFirst(active)
	case !x.jobsRemain(offer):
		x.start(offer, false)
	}
}

// nextReady returns the ready copy to promote, or nil. A new version that has waited for its predecessor's end goes
// before a standby.
func (x reconciler) nextReady(fits func(*Copy) bool) *Copy {
	ready := func(cp *Copy) bool { return fits(cp) && cp.State == CopyReady }
	newer := x.find(func(cp *Copy) bool { return ready(cp) && !cp.Standby && x.s.hasRules(rulesHazards) })
	return cmp.Or(newer, x.find(ready))
}

// hindered reports whether a copy that serves or stops has a hazard of at least a level. After a crash a standby takes
// over in any case: that is what it was asked for.
func (x reconciler) hindered(next *Copy, level HazardLevel) bool {
	return nil != x.find(func(cp *Copy) bool {
		noHandover := cp.Serves() && cp.keepsJobsFrom(next)
		return cp.State >= CopyActive && (cp.Hazard.Level >= level || noHandover) && (!cp.Crashed || !next.Standby)
	})
}

// jobsRemain reports whether the next copy has to wait for the jobs of one that stops. That may be a failed successor,
// so it is no reason for the active copy to end.
func (x reconciler) jobsRemain(next *Copy) bool {
	return nil != x.find(func(cp *Copy) bool {
		return cp.State == CopyStopping && cp.keepsJobsFrom(next) && (!cp.Crashed || !next.Standby)
	})
}

// endFirst has the active copy, if there is one, end before its successor serves.
func (x reconciler) endFirst(active *Copy) {
	x.drain(active)
	if active != nil && x.s.hasRules(rulesHazards) {
		active.DrainLimit = NoDrainLimit
	}
}

// drain gives the active copy, if there is one, its drain limit.
func (x reconciler) drain(active *Copy) {
	if active != nil {
		active.State = CopyDraining
		active.DrainLimit = x.b.LastPos
	}
}

// promote makes a copy the active one, and moves it to the end of the list, where Owner expects it.
func (x reconciler) promote(cp *Copy) {
	for i := range x.Copies {
		old := &x.Copies[i]
		if old.DrainLimit == NoDrainLimit {
			old.DrainLimit = x.b.LastPos
		}
		if old.State == CopyDraining {
			old.Handover = ""
		}
	}
	next := *cp
	next.State = CopyActive
	x.Started = max(x.Started, next.Version)
	x.Supervisor = next.Supervisor
	x.remove(func(o *Copy) bool { return o.ID == next.ID })
	x.Copies = append(x.Copies, next)
	x.b.releaseServes(next.Release)
	x.noteFolder(&next)
}

// start accepts an offer, which may be nil.
func (x reconciler) start(offer *Copy, standby bool) {
	if offer != nil {
		offer.State = CopyStarting
		offer.Standby = standby
		offer.Version = x.Version
		offer.Placement = x.b.Config.Placement
		if x.isWorker() {
			offer.Release = x.b.Releases.Current
		}
	}
}

// bestOffer returns the offer to start beside the active copy, or nil. active may be nil, except for a standby.
func (x reconciler) bestOffer(active *Copy, standby bool) *Copy {
	var offers []*Copy
	for i := range x.Copies {
		cp := &x.Copies[i]
		fits := !standby || cp.Supervisor != active.Supervisor && !cp.Exclusive && !x.writesElsewhere(active, cp)
		if fits && cp.State == CopyOffered && x.mayStart(cp) {
			offers = append(offers, cp)
		}
	}
	if len(offers) == 0 {
		return nil
	}
	last := func(is bool) int {
		if is {
			return 1
		}
		return 0
	}
	return slices.MinFunc(offers, func(a, b *Copy) int {
		return cmp.Or(
			last(standby && a.Node == active.Node)-last(standby && b.Node == active.Node),
			last(!x.bringsFiles(a))-last(!x.bringsFiles(b)),
			x.group(a)-x.group(b),
			last(a.Supervisor != x.Supervisor)-last(b.Supervisor != x.Supervisor), // its files are there
			cmp.Compare(a.Node.ID, b.Node.ID),
		)
	})
}

// dropCopies removes the copies of a process that is gone. The caller settles the consumers.
func (b *Bot) dropCopies(gone func(NodeRef) bool, why string) {
	maps.DeleteFunc(b.workerNodes, func(_ string, n WorkerNode) bool { return gone(n.Node) })
	for _, c := range b.consumers.byName {
		for i := range c.Copies {
			if cp := &c.Copies[i]; gone(cp.Node) && cp.State > CopyOffered && cp.State < CopyStopping {
				c.crash(cp, why)
			}
		}
		c.remove(func(cp *Copy) bool { return gone(cp.Node) })
	}
}

// crash records that a copy ends unplanned. If it was a new version, the restart is called off.
func (c *Consumer) crash(cp *Copy, why string) {
	cp.Crashed = true
	c.Crashes++
	c.Why = cp.Where + ": " + why
	if cp.Standby || cp.State >= CopyActive {
		return
	}
	c.Failed = max(c.Failed, cp.Version)
	for i := range c.Copies {
		if other := &c.Copies[i]; other.State > CopyOffered {
			other.Version = max(other.Version, cp.Version)
		}
	}
}
