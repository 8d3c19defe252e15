package fsm

// Ack reports a copy's progress.
//
// Guard: the copy isn't stopping. Its progress counts only if it is active or draining.
type Ack struct {
	ConsumerRef
	ID uint64
	Progress
	// Counters are the copy's totals.
	Counters Counters
	// CaughtUp releases the events that the journal keeps for the copy's start.
	CaughtUp bool
	// Last means that a draining copy runs nothing after Read. Its drain limit is lowered to that.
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
	c.CaughtUp, c.Last = r.bool(), r.bool()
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
		cp.Pinned = cp.Pinned && !c.CaughtUp
		if cp.Serves() {
			consumer.merge(c.Progress)
		}
		if c.Last && cp.State == CopyDraining {
			cp.DrainLimit = min(cp.DrainLimit, c.Read)
		}
		had := cp.fields()
		sums := consumer.fields()
		for i, now := range c.Counters.fields() {
			if *now > *had[i] {
				*sums[i] += *now - *had[i]
				*had[i] = *now
			}
		}
		return Result{}
	})
}
