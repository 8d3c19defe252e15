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
			if !IsOfWorker(c.Name) {
				c.reconcile(s, b)
			}
		}
		if main := b.mainConsumer(); main != nil {
			main.reconcile(s, b)
		}
	}
}

// reconciler decides which copies of one consumer start, become active and stop. A copy is one run of the consumer's
// program. These decisions are part of the state machine, so all nodes make them alike, and in the same log entry as
// their cause: a standby is active in the entry that records the death of its predecessor.
type reconciler struct {
	*Consumer
	s         *State
	b         *Bot
	placement Placement
}

func newReconciler(s *State, b *Bot, c *Consumer) reconciler {
	placement, _ := ParsePlacement(b.Config.Placement) // a placement that can't be parsed prefers no node
	return reconciler{c, s, b, placement}
}

// reconcile takes the next steps towards the goal that one copy is active and needs no replacement. For a consumer of
// the worker, it does so for all of them.
func (c *Consumer) reconcile(s *State, b *Bot) {
	if !IsOfWorker(c.Name) {
		x := newReconciler(s, b, c)
		x.prepareStep()
		x.step(false)
	} else if b.mainConsumer() != nil {
		b.reconcileWorker(s)
	}
}

// prepareStep gives up what has lost its purpose.
func (x reconciler) prepareStep() {
	x.dropNeedlessWait()
	x.stopNeedless()
}

// step starts, promotes and drains the consumer's copies. With mustEnd, it ends all of them.
func (x reconciler) step(mustEnd bool) {
	if active := x.inState(CopyActive); mustEnd {
		x.endAll()
	} else if active == nil || x.mustLeave(active) || x.outdated(active) {
		x.replace(active)
		x.stopNeedless()
	}
	x.dropNeedlessWait() // the active copy may have begun to drain
	// While a successor waits for the end of jobs or for a quiet moment, a new standby would only be stopped again.
	pending := func(cp *Copy) bool {
		stillHasJobs := cp.State == CopyStopping && cp.Handover != ""
		return x.awaitsPromotion(cp) || stillHasJobs
	}
	replacing := x.find(pending) != nil || x.WaitsForQuiet()
	if active := x.inState(CopyActive); active != nil && active.WantsStandby && !replacing {
		x.start(x.bestOffer(active, true), true)
	}
	x.noteIntents()
}

func (x reconciler) noteIntents() {
	var intents uint64
	for _, cp := range x.Copies {
		if cp.State < CopyStopping && !cp.IsManager {
			intents |= cp.Intents
		}
	}
	x.Intents = cmp.Or(intents, x.Intents)
}

func (x reconciler) isWorker() bool { return IsOfWorker(x.Name) }

// isOld reports whether a copy was started before the last restart, or runs another release than it should.
func (x reconciler) isOld(cp *Copy) bool {
	version, release := x.wanted()
	if cp.Version < version {
		return true
	}
	return x.isWorker() && cp.Release != release
}

// mayStart reports whether a copy may stay at its node, and the node has the files and the code that the program needs.
func (x reconciler) mayStart(cp *Copy) bool {
	_, release := x.wanted()
	obstacle, _ := x.b.obstacleFor(cp, release)
	nodeIsPrepared := !x.isWorker() || obstacle == NoObstacle
	return !x.mustLeave(cp) && nodeIsPrepared && !x.execHasFilesElsewhere(cp)
}

// endAll ends all copies that have been started.
func (x reconciler) endAll() {
	for i := range x.Copies {
		x.end(&x.Copies[i])
	}
}

// end makes a copy end without a successor, if it has been started.
func (x reconciler) end(cp *Copy) {
	if cp.State == CopyActive {
		x.endFirst(cp)
	}
	if cp.State == CopyDraining {
		cp.Dismissed = true
	}
	if x.awaitsPromotion(cp) {
		cp.State = CopyStopping
	}
}

// awaitsPromotion reports whether a copy has been started, and hasn't become active yet.
func (reconciler) awaitsPromotion(cp *Copy) bool {
	return cp.State == CopyStarting || cp.State == CopyReady
}

// mustLeave reports whether a copy can't stay where it is.
func (x reconciler) mustLeave(cp *Copy) bool { return x.losesItsNode(cp) || x.leavesHandicap(cp) }

// losesItsNode reports whether a copy's supervisor or node stops, is gone or drains.
func (x reconciler) losesItsNode(cp *Copy) bool {
	n := x.s.node(cp.Node)
	drainsNow := n != nil && n.Draining && !x.staysUntilQuiet(cp)
	return cp.Leaving || n == nil || drainsNow
}

// outdated reports whether the active copy is to be replaced, either by a newer version or by a copy on a node that the
// placement prefers.
func (x reconciler) outdated(active *Copy) bool {
	if x.isOld(active) {
		return !x.WaitsForQuiet()
	}
	if x.IsPart() { // parts move one at a time: see rebalance
		return false
	}
	if x.followsHomeRules() {
		return x.movesNow(active)
	}
	// Older rules don't remember failed moves. So they have no fail-back if the active copy would have to end before
	// its successor starts: each new try would end the running copy again.
	failback := x.b.Config.Failback && active.Hazard.Level < HazardExclusive && active.Handover == "" &&
		!x.hasFiles(active)
	if !failback && active.Placement == x.b.Config.Placement {
		return false
	}
	return nil != x.find(func(cp *Copy) bool {
		return cp.State < CopyActive && !cp.Standby && x.mayStart(cp) && x.group(cp) < x.group(active)
	})
}

// stopNeedless stops the copies that await a promotion which will never come.
func (x reconciler) stopNeedless() {
	active := x.inState(CopyActive)
	activeStays := active != nil && !x.mustLeave(active) && !x.outdated(active)
	for i := range x.Copies {
		if cp := &x.Copies[i]; x.awaitsPromotion(cp) && x.isNeedless(cp, active, activeStays) {
			cp.State = CopyStopping
		}
	}
}

// isNeedless reports whether a copy that awaits its promotion will never be promoted. activeStays means that there is
// an active copy, and that it needs no replacement.
func (x reconciler) isNeedless(cp, active *Copy, activeStays bool) bool {
	if x.mustLeave(cp) || x.b.Releases.hasFailed(cp.Release) {
		return true
	}
	if !activeStays && x.hindered(cp, HazardExclusive) {
		return true
	}
	if !cp.Standby {
		return x.isOld(cp) || activeStays
	}
	if !activeStays {
		return false // the standby may have to take over
	}
	// While a restart waits for a quiet moment, the active copy is old too, and keeps its standby.
	old := x.isOld(cp) && !x.WaitsForQuiet()
	return old || !active.WantsStandby || cp.Supervisor == active.Supervisor
}

// replace takes the next step towards a new active copy. active may be nil.
func (x reconciler) replace(active *Copy) {
	urgent := active == nil || x.mustLeave(active)
	// A standby is promoted only in an urgent case: if there is no active copy, or that copy has to leave. Otherwise a
	// new copy is better. The standby has run for a while, so it isn't the new version, and its node was chosen by
	// other rules than a successor's.
	fits := func(cp *Copy) bool {
		if cp.Standby && !urgent {
			return false
		}
		return x.awaitsPromotion(cp)
	}
	next := x.nextReady(fits)
	if next != nil && !next.IsManager && x.Name == WorkerConsumer { // the program has all shards in one process now
		x.b.stopSupervisingPartsFrom(FromManager)
	}
	switch {
	case next != nil && x.hindered(next, HazardReads):
		x.endFirst(active)
		return
	case next != nil && x.jobsRemain(next):
		return
	case next != nil && !next.IsManager && x.anotherConsumerServes():
		x.endFirst(active)
		return
	case next != nil:
		x.drain(active)
		x.promote(next)
		return
	case x.find(fits) != nil: // a successor is starting
		return
	}
	offer := x.bestOffer(active, false)
	switch {
	case offer == nil:
		if active != nil && active.Leaving {
			x.drain(active)
			active.DrainLimit = x.s.limitWithoutSuccessor(x.b, x.Consumer)
		}
	case offer.IsPaused: // its supervisor is about to repeat it
	case nil != x.find(func(cp *Copy) bool { return x.writesElsewhere(cp, offer) }):
		// The worker's replicated files are in use under another supervisor than the offer's. If the active copy's own
		// supervisor can start the successor, the files needn't move, so wait for that supervisor's offer. It makes a
		// new offer a moment after each start. Otherwise end all copies, so that the files can move.
		if urgent || x.group(offer) < x.group(active) || !x.mayStart(active) || !x.hasFiles(active) {
			x.endAll()
		}
	case x.hindered(offer, HazardExclusive), x.mustNotOverlap(offer):
		x.endFirst(active)
	case x.awaitsOtherConsumers(offer):
		if active != nil && x.IsPart() { // the other parts may wait for this one's end, too
			x.endFirst(active)
		}
	case !x.jobsRemain(offer) && !x.awaitsMoreOffers():
		x.start(offer, false)
	}
}

// mustNotOverlap reports whether an offer can't start yet because a copy serves or stops, and one of the two is
// exclusive.
func (x reconciler) mustNotOverlap(offer *Copy) bool {
	return nil != x.find(func(cp *Copy) bool {
		eitherIsExclusive := cp.Exclusive || offer.Exclusive
		return cp.State >= CopyActive && eitherIsExclusive
	})
}

// nextReady returns the ready copy to promote, or nil. A copy of a new version, which has waited for the end of its
// predecessor, is preferred to a standby.
func (x reconciler) nextReady(fits func(*Copy) bool) *Copy {
	ready := func(cp *Copy) bool { return fits(cp) && cp.State == CopyReady }
	newer := x.find(func(cp *Copy) bool { return ready(cp) && !cp.Standby && x.s.hasRules(rulesHazards) })
	return cmp.Or(newer, x.find(ready))
}

// hindered reports whether the copy next has to wait for a copy that serves or stops. That is so if the other copy has
// a hazard of at least the given level, or serves with jobs that it can't hand over to next.
func (x reconciler) hindered(next *Copy, level HazardLevel) bool {
	return nil != x.find(func(cp *Copy) bool {
		if cp.State < CopyActive || next.standsInFor(cp) {
			return false
		}
		keepsJobs := cp.Serves() && cp.keepsJobsFrom(next)
		return cp.Hazard.Level >= level || keepsJobs
	})
}

// jobsRemain reports whether the copy next has to wait for the jobs of a stopping copy. The stopping copy may be a
// successor that has failed, so this wait is no reason to end the active copy.
func (x reconciler) jobsRemain(next *Copy) bool {
	return nil != x.find(func(cp *Copy) bool {
		return cp.State == CopyStopping && cp.keepsJobsFrom(next) && !next.standsInFor(cp)
	})
}

// standsInFor reports whether the copy is a standby and the other copy has crashed. Then the standby takes over
// whatever the other's hazards and jobs are, because a standby exists for this case.
func (c *Copy) standsInFor(other *Copy) bool { return c.Standby && other.Crashed }

// endFirst makes the active copy, if there is one, end before its successor serves.
func (x reconciler) endFirst(active *Copy) {
	x.drain(active)
	if active != nil && x.s.hasRules(rulesHazards) {
		active.DrainLimit = NoDrainLimit
	}
}

// limitWithoutSuccessor returns the drain limit of a copy that ends although no successor is in sight. A worker's next
// copy wouldn't run the events that come meanwhile.
func (s *State) limitWithoutSuccessor(b *Bot, c *Consumer) uint64 {
	if IsOfWorker(c.Name) && s.hasRules(rulesDrainsOn) {
		return NoDrainLimit
	}
	return b.LastPos
}

// drain makes the active copy, if there is one, drain: the copy finishes the events that the journal has by now.
func (x reconciler) drain(active *Copy) {
	if active != nil {
		x.noteRanWell(active)
		active.State = CopyDraining
		active.DrainLimit = x.b.LastPos
	}
}

// promote makes a copy the active one. The copy moves to the end of the list, because Consumer.Owner expects the copies
// in the order of their promotions.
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
	x.LostCopies.noteSuccessor(&next)
	x.noteArrival(next.Supervisor)
	x.notePromotion(&next)
	x.Supervisor = next.Supervisor
	x.remove(func(o *Copy) bool { return o.ID == next.ID })
	x.Copies = append(x.Copies, next)
	x.b.noteStarted(x.Consumer, &next)
	x.noteFolder(&next)
}

// start accepts an offer, so that its supervisor starts the copy. If offer is nil, start does nothing.
func (x reconciler) start(offer *Copy, standby bool) {
	if offer != nil {
		version, release := x.wanted()
		offer.State = CopyStarting
		offer.Standby = standby
		offer.Version = version
		offer.Placement = x.b.Config.Placement
		if x.isWorker() {
			offer.Release = release
		}
		if !standby {
			x.LostCopies.noteSuccessor(offer)
		}
	}
}

// bestOffer returns the best offer for a successor of the active copy or, if standby is set, for its standby. It
// returns nil if no offer fits. active may be nil only if standby is false.
func (x reconciler) bestOffer(active *Copy, standby bool) *Copy {
	var offers []*Copy
	for i := range x.Copies {
		cp := &x.Copies[i]
		if standby && !x.mayStandBy(cp, active) {
			continue
		}
		if cp.State == CopyOffered && x.mayStart(cp) {
			offers = append(offers, cp)
		}
	}
	if len(offers) == 0 {
		return nil
	}
	// lastIf compares two offers by one drawback. An offer that has the drawback sorts last.
	lastIf := func(a, b bool) int {
		switch {
		case a == b:
			return 0
		case a:
			return 1
		}
		return -1
	}
	return slices.MinFunc(offers, func(a, b *Copy) int {
		return cmp.Or(
			lastIf(standby && a.Node == active.Node, standby && b.Node == active.Node),
			lastIf(!x.bringsFiles(a), !x.bringsFiles(b)),
			lastIf(!x.isWithFiles(a), !x.isWithFiles(b)),
			x.group(a)-x.group(b),
			lastIf(x.hasFailedToStart(a), x.hasFailedToStart(b)),
			x.load(a.Supervisor)-x.load(b.Supervisor),
			// The program's own files are where the last active copy ran.
			lastIf(a.Supervisor != x.Supervisor, b.Supervisor != x.Supervisor),
			cmp.Compare(a.Node.ID, b.Node.ID),
		)
	})
}

// mayStandBy reports whether a copy may run as the standby of the active copy.
func (x reconciler) mayStandBy(cp, active *Copy) bool {
	return cp.Supervisor != active.Supervisor && !cp.Exclusive && !cp.IsPaused && !x.writesElsewhere(active, cp)
}

// dropCopies removes the copies and the execs at node processes that are gone. The caller has to reconcile the
// consumers afterwards.
func (b *Bot) dropCopies(s *State, gone func(NodeRef) bool, why string) {
	maps.DeleteFunc(b.workerNodes, func(_ string, n WorkerNode) bool { return gone(n.Node) })
	b.dropExecs(gone, why)
	b.Home.forgetFailedMoves(func(f FailedMove) bool { return gone(f.Node) })
	for _, c := range sortedValues(b.consumers.byName) {
		for i := range c.Copies {
			if cp := &c.Copies[i]; gone(cp.Node) && cp.isRunning() {
				b.loseCopy(c, cp, why)
				b.recordCrash(s, c, cp, crashCause{why: why, isLoss: true})
			}
		}
		c.remove(func(cp *Copy) bool { return gone(cp.Node) })
	}
}

// explainCrash records why a copy has crashed. The main consumer has the last crash of all parts too, so a late
// explanation doesn't replace another part's crash there.
func (w *Worker) explainCrash(c *Consumer, cp *Copy, why string) {
	earlier := c.Why
	c.Why = c.placeOf(cp) + ": " + why
	if main := w.mainConsumer(); c.IsPart() && (cp.isRunning() || main.Why == earlier) {
		main.Why = c.Why
	}
}

// recordCrash records that a copy ends unplanned. If the copy was starting as a new version, the restart is called off:
// the other copies get that version, so that they are no longer old.
func (w *Worker) recordCrash(s *State, c *Consumer, cp *Copy, cause crashCause) {
	cp.Crashed = true
	w.countUnplannedEnd(s, c, cp, cause)
	if main := w.mainConsumer(); main != nil && IsOfWorker(c.Name) {
		main.autoRestarts.last.ServedMS = 0 // a trial begins anew after a crash
	}
	if hadStarted := cp.State >= CopyActive && !cp.IsLoading; cp.Standby || hadStarted {
		return
	}
	c.Failed = max(c.Failed, cp.Version)
	if main := w.mainConsumer(); c.IsSupervised() && c.Started < cp.Version {
		main.Failed = max(main.Failed, c.Turn.Version)
	}
	for i := range c.Copies {
		if other := &c.Copies[i]; other.State > CopyOffered {
			other.Version = max(other.Version, cp.Version)
		}
	}
}
