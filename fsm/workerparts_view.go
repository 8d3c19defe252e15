package fsm

import "slices"

// This file shows a worker with parts as a whole, for the status.

// WholeWorker returns the main consumer, with the copies and the counts of all parts added. Of the parts' offers it has
// only those of supervisors that make none for the main consumer. Its Progress is that of the main consumer alone.
func (cs *consumers) WholeWorker() (Consumer, bool) {
	whole, found := cs.Consumer(WorkerConsumer)
	for _, part := range cs.workerParts() {
		whole.takeCounts(part)
		whole.Intents |= part.Intents
		for _, cp := range part.Copies {
			if hasBeenStarted(&cp) || part.Source == FromSupervisor {
				whole.Copies = append(whole.Copies, cp)
			}
		}
	}
	return whole, found
}

// PartsInUse returns the worker's parts, without those whose guilds have passed to other consumers that serve.
func (cs *consumers) PartsInUse() (parts []Consumer) {
	for _, part := range cs.workerParts() {
		isSuccessor := func(other *Consumer) bool {
			isInUse := other.IsSupervised() || other.find(getsEvents) != nil
			return isInUse && other.Shards.Overlaps(part.Shards)
		}
		isUnused := !part.IsSupervised() && len(part.Copies) == 0
		if !isUnused || !slices.ContainsFunc(cs.ofWorker, isSuccessor) {
			c, _ := cs.Consumer(part.Name)
			parts = append(parts, c)
		}
	}
	return parts
}

// AwaitsLaunches reports whether a new manager has yet to ask for a child, while the parts of its predecessor run. It
// may ask for other shards, and that ends those parts.
func (cs *consumers) AwaitsLaunches() bool {
	if !cs.hasSource(FromManager) {
		return false
	}
	manager, isActive := cs.mainConsumer().Active()
	isLaunched := func(part *Consumer) bool { return part.launchedBy == manager.ID }
	return isActive && !slices.ContainsFunc(cs.workerParts(), isLaunched)
}

// UnservedShards returns the shards for which no part has an active copy. It has no ids if all guilds are served, or if
// the worker has no parts. If the parts differ in their totals, it goes by the highest.
func (cs *consumers) UnservedShards() ShardList {
	parts := cs.PartsInUse()
	if len(parts) == 0 {
		return ShardList{}
	}
	served := ShardList{Total: parts[len(parts)-1].Shards.Total}
	for _, part := range parts {
		if _, isActive := part.Active(); isActive && part.Shards.Total == served.Total {
			served = served.With(part.Shards)
		}
	}
	return served.Others()
}
