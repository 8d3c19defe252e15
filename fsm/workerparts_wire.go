package fsm

import "slices"

// This file encodes what only a worker with parts has, for snapshots and the digest.

func (n *Runs) wire(x codec) {
	x.uint(&n.Ended)
	x.uint(&n.Failed)
}

func (s *State) anyParts() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool {
		isManager := func(cp *Copy) bool { return cp.IsManager }
		hasHadParts := c.Turn != Turn{} || c.Rollout != Rollout{} || c.trialCrashes > 0 || c.failedStarts != nil
		return c.IsPart() || hasHadParts || c.find(isManager) != nil
	})
}

func (s *State) wireParts(x codec) {
	for _, c := range s.allConsumers() {
		c.wirePart(x)
	}
	if !x.isReading() {
		return
	}
	for _, b := range s.botsWithConsumers() {
		b.indexWorker()
		x.require(!b.HasParts() || b.mainConsumer() != nil, "the parts of a worker are saved without the worker")
	}
}

func (c *Consumer) wirePart(x codec) {
	p := &c.WorkerPart
	p.Shards.wire(x)
	x.byte(&p.Source)
	x.string(&p.Launch)
	x.bool(&p.Turn.Again)
	x.uint(&p.launchedBy)
	x.uint(&p.launchSeq)
	x.uint(&p.Turn.Version)
	x.uint(&p.Turn.Release)
	x.uint(&p.trialCrashes)
	x.uint(&p.arrival)
	p.Runs.wire(x)
	p.EarlierRuns.wire(x)
	x.uints(&c.failedStarts)
	x.string(&c.Rollout.Canary)
	x.int(&c.Rollout.wait)
	for i := range c.Copies {
		cp := &c.Copies[i]
		x.uint(&cp.Release)
		x.uint(&cp.Parent)
		x.bool(&cp.IsManager)
		cp.Runs.wire(x)
	}
}
