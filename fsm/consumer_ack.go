package fsm

// Ack reports which events a copy of a consumer has finished.
//
// Guard: the copy isn't stopping. The progress counts only if the copy is active or draining.
type Ack struct {
	ConsumerRef
	ID uint64
	Progress
	// Counters are the copy's totals since its start.
	Counters Counters
	// CaughtUp means that the copy has caught up, so the journal needn't keep the events after Copy.From any more.
	CaughtUp bool
	// Last means that a draining copy runs no event after Read. The copy's drain limit is lowered to Read.
	Last bool
	// Runs are the copy's totals since its start. Only nodes of an earlier version report them, for a part.
	Runs Runs
	// Awaited is reported by a worker's copy, from RulesInterruptions on.
	Awaited AwaitedAnswers
}

func (c *Ack) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	c.Progress.wire(x)
	c.Counters.wire(x)
	x.bool(&c.CaughtUp)
	x.bool(&c.Last)
	if !x.hasMore(c.Runs != Runs{} || c.Awaited.Seq != 0) {
		return
	}
	c.Runs.wire(x)
	if !x.hasMore(c.Awaited.Seq != 0) {
		x.require(c.Runs != Runs{}, "a report has empty counts of runs")
		return
	}
	c.Awaited.wire(x)
	longest := max(len(c.Awaited.Interactions), len(c.Awaited.Interrupted))
	x.require(c.Awaited.Seq != 0 && longest <= MaxAwaited, "a report has an invalid list of unanswered interactions")
}

func (c *Ack) apply(s *State) Result {
	if c.Awaited.Seq != 0 && !s.hasRules(RulesInterruptions) {
		return needsRules(RulesInterruptions)
	}
	b := s.bots[c.Bot]
	if b == nil || b.byName[c.Consumer] == nil || !b.byName[c.Consumer].IsPart() {
		return c.change(s, c.record)
	}
	// A report starts and stops no copy, and there are too many reports of parts to look at all parts for each.
	res := c.record(b, b.byName[c.Consumer])
	b.dropReplacedParts()
	b.trimConsumers()
	return res
}

func (c *Ack) record(b *Bot, consumer *Consumer) Result {
	cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
	switch {
	case cp == nil || cp.State >= CopyStopping || !consumer.Begun:
		return noCopy
	case c.Read > b.LastPos:
		return refused("can't acknowledge an event that doesn't exist yet")
	}
	if c.CaughtUp {
		cp.Pinned = false
	}
	if cp.Serves() {
		consumer.merge(c.Progress)
		cp.noteAwaited(c.Awaited)
	}
	if c.Last && cp.State == CopyDraining {
		cp.DrainLimit = min(cp.DrainLimit, c.Read)
	}
	ofCopy := cp.fields()
	ofConsumer := consumer.fields()
	for i, reported := range c.Counters.fields() {
		raiseTotals(ofCopy[i], ofConsumer[i], *reported)
	}
	if consumer.IsPart() {
		raiseTotals(&cp.Runs.Ended, &consumer.Runs.Ended, c.Runs.Ended)
		raiseTotals(&cp.Runs.Failed, &consumer.Runs.Failed, c.Runs.Failed)
		if cp.State == CopyActive && !b.IsCanary(consumer, cp) {
			consumer.EarlierRuns = cp.Runs
		}
	}
	return Result{}
}

// raiseTotals sets a copy's total to the reported one, and raises its consumer's total by as much. It ignores a report
// that comes late.
func raiseTotals(ofCopy, ofConsumer *uint64, reported uint64) {
	if reported > *ofCopy {
		*ofConsumer += reported - *ofCopy
		*ofCopy = reported
	}
}
