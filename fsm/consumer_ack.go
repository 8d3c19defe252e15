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
}

// Kind implements Command.
func (*Ack) Kind() Kind { return KindAck }

func (c *Ack) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	c.Progress.encode(w)
	c.Counters.encode(w)
	w.bool(c.CaughtUp)
	w.bool(c.Last)
}

func (c *Ack) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID = r.uint()
	c.Progress.decode(r)
	c.Counters.decode(r)
	c.CaughtUp = r.bool()
	c.Last = r.bool()
}

func (c *Ack) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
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
		}
		if c.Last && cp.State == CopyDraining {
			cp.DrainLimit = min(cp.DrainLimit, c.Read)
		}
		// The consumer's counters rise by as much as the copy's have risen since its last report.
		ofCopy := cp.fields()
		ofConsumer := consumer.fields()
		for i, reported := range c.Counters.fields() {
			if *reported > *ofCopy[i] {
				*ofConsumer[i] += *reported - *ofCopy[i]
				*ofCopy[i] = *reported
			}
		}
		return Result{}
	})
}
