package fsm

// A worker's listener that has begun must not be called again, even if its node is lost and can't say which events had
// begun. So a copy begins only events that a committed entry of the log has allowed it, and all of those count as begun
// if the copy ends without a last report. docs/design/interruptions.md has the reasons.

// Allowance says which events a copy may begin. It is the zero value for a copy whose events may run again.
type Allowance struct {
	// Seq is that of the last Allow.
	Seq uint64
	// UpTo is the position of the last event that the copy may begin, if the copy owns it.
	UpTo uint64
	// IsLast means that the copy has begun to stop, so that no batch extends the allowance.
	IsLast bool
}

// followsJournal reports whether the allowance has all events up to the position last, and may be extended.
func (a *Allowance) followsJournal(last uint64) bool {
	return a.UpTo > 0 && a.UpTo == last && !a.IsLast
}

// Allow sets the allowance of a copy. It may lower the allowance, but not below an event that the copy has begun.
//
// Guard: the copy serves, and Seq is higher than that of its last Allow.
type Allow struct {
	ConsumerRef
	ID uint64
	Allowance
}

func (a *Allowance) wire(x codec) {
	x.uint(&a.Seq)
	x.uint(&a.UpTo)
	x.bool(&a.IsLast)
}

func (c *Allow) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	c.Allowance.wire(x)
}

func (c *Allow) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	consumer := b.byName[c.Consumer]
	if consumer == nil || !IsOfWorker(c.Consumer) {
		return noCopy
	}
	cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
	if cp == nil || !cp.Serves() || c.Seq <= cp.Allowance.Seq {
		return noCopy
	}
	cp.Allowance = c.Allowance
	cp.Allowance.UpTo = min(c.UpTo, b.LastPos)
	return Result{}
}

// extendAllowances is called when a batch from the node reader has added the events after the position from. It extends
// the allowance of each active copy that was allowed all earlier events, so that such a copy needs no Allow.
//
// Only a copy at the reader is allowed the batch's events. Any other node may be dead already, and the events would
// then count as begun for nothing.
func (b *Bot) extendAllowances(reader NodeRef, from uint64) {
	for _, c := range b.ofWorker {
		active := c.inState(CopyActive)
		if active == nil || !active.Allowance.followsJournal(from) {
			continue
		}
		if active.Node == reader {
			active.Allowance.UpTo = b.LastPos
			continue
		}
		for e := range b.RetainedFrom(from + 1) { // a part never begins the events of other parts
			if c.Shards.HasGuild(e.Guild) {
				break
			}
			active.Allowance.UpTo = e.Pos
		}
	}
}
