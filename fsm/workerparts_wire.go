package fsm

import "slices"

// This file encodes what only a worker with parts has, for snapshots and the digest.

func (n *Runs) encode(w *writer) {
	w.uint(n.Ended)
	w.uint(n.Failed)
}

func (n *Runs) decode(r *reader) {
	n.Ended = r.uint()
	n.Failed = r.uint()
}

func (p *WorkerPart) numbers() []*uint64 {
	return []*uint64{
		&p.launchedBy, &p.launchSeq, &p.Turn.Version, &p.Turn.Release, &p.trialCrashes, &p.arrival,
		&p.Runs.Ended, &p.Runs.Failed, &p.EarlierRuns.Ended, &p.EarlierRuns.Failed,
	}
}

func (s *State) anyParts() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool {
		isManager := func(cp *Copy) bool { return cp.IsManager }
		hasHadParts := c.Turn != Turn{} || c.Rollout != Rollout{} || c.trialCrashes > 0 || c.failedStarts != nil
		return c.IsPart() || hasHadParts || c.find(isManager) != nil
	})
}

func (s *State) encodeParts(w *writer) {
	for _, c := range s.allConsumers() {
		c.Shards.encode(w)
		w.byte(byte(c.Source))
		w.string(c.Launch)
		w.bool(c.Turn.Again)
		for _, n := range c.WorkerPart.numbers() {
			w.uint(*n)
		}
		w.uint(uint64(len(c.failedStarts)))
		for _, supervisor := range c.failedStarts {
			w.uint(supervisor)
		}
		w.string(c.Rollout.Canary)
		w.int(int64(c.Rollout.wait))
		for _, cp := range c.Copies {
			w.uint(cp.Release)
			w.uint(cp.Parent)
			w.bool(cp.IsManager)
			cp.Runs.encode(w)
		}
	}
}

func (s *State) decodeParts(r *reader) {
	for _, c := range s.allConsumers() {
		c.Shards.decode(r)
		c.Source = PartSource(r.byte())
		c.Launch = r.string()
		c.Turn.Again = r.bool()
		for _, n := range c.WorkerPart.numbers() {
			*n = r.uint()
		}
		for range r.count(1) {
			c.failedStarts = append(c.failedStarts, r.uint())
		}
		c.Rollout = Rollout{Canary: r.string(), wait: WaitLimit(r.int())}
		for i := range c.Copies {
			cp := &c.Copies[i]
			cp.Release = r.uint()
			cp.Parent = r.uint()
			cp.IsManager = r.bool()
			cp.Runs.decode(r)
		}
	}
	for _, b := range s.botsWithConsumers() {
		b.indexWorker()
		if b.HasParts() && b.mainConsumer() == nil {
			r.fail("the parts of a worker are saved without the worker")
		}
	}
}
