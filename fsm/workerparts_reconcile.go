package fsm

import (
	"cmp"
	"slices"
)

// This file has the decisions about a worker's copies that involve several of its consumers.

// reconcileWorker is reconcile for the main consumer and all parts together.
func (b *Bot) reconcileWorker(s *State) {
	main := newReconciler(s, b, b.mainConsumer())
	main.takeRound()
	// A step of one consumer may be what another consumer, or the next turn, has waited for. The rounds end, since a
	// copy's state only rises, and a version rises once for each cause.
	for hasMoved := b.HasParts(); hasMoved; {
		before := b.stages()
		main.takeRound()
		hasMoved = !slices.Equal(before, b.stages())
	}
	b.dropReplacedParts()
}

// takeRound makes each decision about the worker once. x is the main consumer.
func (x reconciler) takeRound() {
	x.b.dropOrphans()
	x.b.dropLapsedSources()
	x.b.followInstalls(x.Consumer) // it waits for the nodes that still have copies
	x.endNeedlessMoves()
	x.roll()
	x.rebalance()
	x.stepAll()
}

// stages returns the versions of the worker's consumers and the states of their copies.
func (cs *consumers) stages() (numbers []uint64) {
	for _, c := range cs.ofWorker {
		numbers = append(numbers, c.Version, c.Turn.Version)
		for i := range c.Copies {
			numbers = append(numbers, uint64(c.Copies[i].State))
		}
	}
	return numbers
}

// stepAll takes a step for each consumer of the worker. x is the main consumer.
func (x reconciler) stepAll() {
	x.prepareStep()
	x.endIdleManager()
	pathsWait := x.settlePaths()
	putWaits := x.settlePut()
	execWaits := x.settleExecs()
	allMustEnd := pathsWait || putWaits || execWaits || x.Stop.InForce || x.partsMoveWithFiles()
	x.step(allMustEnd || x.b.Config.HasRanges())
	for _, c := range x.b.workerParts() {
		part := x
		part.Consumer = c
		if c.find(isChild) != nil {
			part.followParents()
			continue
		}
		part.prepareStep()
		part.step(allMustEnd || !c.IsSupervised())
	}
}

// endIdleManager ends a manager that is to be replaced and has lost all its parts. It doesn't ask for them again, so no
// shard would be served if it stayed active because its successor fails to start. x is the main consumer.
func (x reconciler) endIdleManager() {
	active := x.inState(CopyActive)
	if active == nil || !active.IsManager || !x.isOld(active) || x.b.hasSource(FromManager) {
		return
	}
	if !x.b.AnyWorkerCopy(func(cp *Copy) bool { return cp.Parent == active.ID }) {
		x.endFirst(active)
	}
}

// isChild reports whether the program has started a copy's process, and no supervisor has.
func isChild(cp *Copy) bool { return cp.Parent != 0 }

// dropOrphans removes the children whose parent is gone. Its supervisor has ended all their processes.
func (b *Bot) dropOrphans() {
	isOrphan := func(cp *Copy) bool {
		_, hasParent := b.mainConsumer().Copy(cp.Parent)
		return isChild(cp) && !hasParent
	}
	for _, part := range b.workerParts() {
		for i := range part.Copies {
			if cp := &part.Copies[i]; isOrphan(cp) {
				b.loseCopy(part, cp, "the process that started it is gone")
			}
		}
		part.remove(isOrphan)
	}
}

// followParents is the step of a part that has children. A child serves while its parent is active, and drains with
// it. Of two children of one parent, the newer one serves when the program has begun to end the older one.
func (x reconciler) followParents() {
	main := x.b.mainConsumer()
	for i := range x.Copies {
		if cp := &x.Copies[i]; isChild(cp) {
			parent, _ := main.Copy(cp.Parent)
			x.followParent(cp, &parent)
		} else if hasBeenStarted(cp) {
			x.end(cp)
		}
	}
	activeParent, _ := main.Active()
	next := x.find(func(cp *Copy) bool { return cp.State == CopyReady && isChild(cp) && cp.Parent == activeParent.ID })
	if next != nil && x.inState(CopyActive) == nil && !x.anotherConsumerServes() {
		x.promote(next)
	}
	x.noteIntents()
}

func (x reconciler) followParent(child, parent *Copy) {
	child.Leaving = parent.Leaving
	child.Dismissed = child.Dismissed || parent.Dismissed
	switch {
	case child.State == CopyActive && parent.State >= CopyDraining:
		x.drain(child)
		if parent.State == CopyDraining {
			child.DrainLimit = parent.DrainLimit
		}
	case child.State == CopyActive && child.Version < x.Version: // an operator restarts this part alone
		x.endFirst(child)
	case child.State == CopyDraining && parent.State == CopyDraining:
		child.DrainLimit = min(child.DrainLimit, parent.DrainLimit)
	}
}

// anyOverlapping reports whether match is true for a copy of another consumer of the worker that shares guilds with x.
func (x reconciler) anyOverlapping(match func(*Consumer, *Copy) bool) bool {
	return x.isWorker() && slices.ContainsFunc(x.b.ofWorker, func(other *Consumer) bool {
		hasMatch := other != x.Consumer && other.find(func(cp *Copy) bool { return match(other, cp) }) != nil
		return hasMatch && other.Shards.Overlaps(x.Shards)
	})
}

// anotherConsumerServes reports whether a copy of another consumer may run events of the guilds of x. No copy of x is
// promoted meanwhile, since only the copies of one consumer can divide events between them.
func (x reconciler) anotherConsumerServes() bool {
	return x.anyOverlapping(func(_ *Consumer, cp *Copy) bool { return cp.Serves() && !cp.IsManager })
}

// awaitsOtherConsumers reports whether an offer can't start because of a copy of another consumer of the worker.
func (x reconciler) awaitsOtherConsumers(offer *Copy) bool {
	if !x.isWorker() {
		return false
	}
	// A manager and the parts that it has asked for belong together, as do a copy and its children.
	hasOurShards := func(other *Consumer, cp *Copy) bool {
		isOurManager := x.Source == FromManager && !other.IsPart()
		isOurPart := !x.IsPart() && (isChild(cp) || other.Source == FromManager)
		return hasBeenStarted(cp) && !isOurManager && !isOurPart
	}
	// Replicated files are in one folder, of one release, on one node.
	_, release := x.wanted()
	hasFilesElsewhere := func(cp *Copy) bool {
		isElsewhere := cp.Supervisor != offer.Supervisor || cp.Release != release
		return hasBeenStarted(cp) && isElsewhere && x.hasFiles(cp)
	}
	return x.anyOverlapping(hasOurShards) || (x.IsPart() && x.b.AnyWorkerCopy(hasFilesElsewhere))
}

// load counts the parts other than x that a supervisor runs. It is 0 unless x is a part.
func (x reconciler) load(supervisor uint64) (parts int) {
	if !x.IsPart() {
		return 0
	}
	for _, other := range x.b.workerParts() {
		runsThere := other.find(func(cp *Copy) bool { return cp.isRunning() && cp.Supervisor == supervisor }) != nil
		if other != x.Consumer && runsThere {
			parts++
		}
	}
	return parts
}

// isWithFiles reports whether x is a part, and the supervisor of a copy runs a part with replicated files.
func (x reconciler) isWithFiles(cp *Copy) bool {
	return x.IsPart() && x.b.AnyWorkerCopy(func(other *Copy) bool {
		return hasBeenStarted(other) && other.Supervisor == cp.Supervisor && x.hasFiles(other)
	})
}

// awaitsMoreOffers reports whether x is a new part for which a supervisor has yet to make its offer. Without this wait
// the quickest supervisor would get all parts.
func (x reconciler) awaitsMoreOffers() bool {
	isNew := x.Supervisor == 0 && x.Crashes == 0
	if !x.IsPart() || !isNew || x.Source == FromSupervisor {
		return false
	}
	return nil != x.b.mainConsumer().find(func(offer *Copy) bool {
		offersHere := x.find(func(cp *Copy) bool { return cp.Supervisor == offer.Supervisor }) != nil
		return offer.State == CopyOffered && x.mayStart(offer) && !offersHere
	})
}

// noteFailedStart records that a part has failed under a supervisor, before it had served for long.
func (w *Worker) noteFailedStart(supervisor uint64) {
	main := w.mainConsumer()
	newest := main.failedStarts[max(len(main.failedStarts)+1-MaxCopies, 0):]
	main.failedStarts = append(slices.Clip(newest), supervisor)
}

// hasFailedToStart reports whether x is a part, and the starts of parts have failed twice under the supervisor of a
// copy. A single failure may have had any cause.
func (x reconciler) hasFailedToStart(cp *Copy) bool {
	if !x.IsPart() {
		return false
	}
	failures := x.b.mainConsumer().failedStarts
	first := slices.Index(failures, cp.Supervisor)
	return first >= 0 && slices.Contains(failures[first+1:], cp.Supervisor)
}

// noteArrival records that a part becomes active under a supervisor, if that is another one than before.
func (x reconciler) noteArrival(supervisor uint64) {
	if !x.IsPart() || supervisor == x.Supervisor {
		return
	}
	latest := slices.MaxFunc(x.b.workerParts(), func(a, b *Consumer) int { return cmp.Compare(a.arrival, b.arrival) })
	x.arrival = latest.arrival + 1
}

// hasArrivedLast reports whether none of some parts has come to the supervisor of x after x.
func (x reconciler) hasArrivedLast(parts []*Consumer) bool {
	return !slices.ContainsFunc(parts, func(other *Consumer) bool {
		return other.Supervisor == x.Supervisor && other.arrival > x.arrival
	})
}

// rebalance restarts one part if its next copy would start on a node that is preferred, or that has at least two parts
// less. It does so only while all parts serve. A supervisor gives up the part that has arrived last. So a node that
// returns gets its own share back, and no other part's users have a pause. x is the main consumer.
func (x reconciler) rebalance() {
	members := x.b.rollingOrder()
	isBusy := func(c *Consumer) bool { return x.isBehind(c) || !x.isSettled(c) }
	if x.Stop.InForce || x.b.HasReplicatedPaths() || slices.ContainsFunc(members, isBusy) {
		return
	}
	var chosen *Consumer
	mostGain := 0
	for _, c := range members {
		part := x
		part.Consumer = c
		gain := part.gainOfMove()
		isForPlacement := gain == MaxConsumers
		if gain > mostGain && (isForPlacement || part.hasArrivedLast(members)) {
			chosen = c
			mostGain = gain
		}
	}
	if chosen != nil {
		chosen.Version++
		chosen.beginQuietWait(DefaultWait)
	}
}

// gainOfMove says how much better the best offer of a part is than the place of its active copy; 0 if it isn't better.
func (x reconciler) gainOfMove() int {
	active := x.inState(CopyActive)
	if !x.IsPart() || active == nil {
		return 0
	}
	offer := x.bestOffer(active, false)
	switch {
	case offer == nil || x.hasFailedToStart(offer) || x.group(offer) > x.group(active):
		return 0
	case x.group(offer) == x.group(active):
		return max(x.load(active.Supervisor)-x.load(offer.Supervisor), 0)
	case x.mayFailBack() || x.isOrderedTo(active, offer):
		return MaxConsumers
	}
	return 0
}
