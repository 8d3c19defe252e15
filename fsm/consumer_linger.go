package fsm

import "slices"

// Lingering is what the state knows of a copy that lingers. A draining copy lingers when it keeps running beside its
// successor to finish its conversations, such as a menu that waits for a click. The copy's node makes all decisions
// about lingering.
type Lingering struct {
	// Handover describes, for people, a periodic job or a port that the copy gives up when a successor starts at the
	// same node. A successor at any other node has to wait until the copy has ended. Handover becomes "" once a
	// successor serves. Only nodes of older versions report it.
	Handover string
	// Lingers describes, for people, why the copy lingers. It is "" if the copy doesn't linger.
	Lingers string
	// Dismissed means that an operator has ended the lingering.
	Dismissed bool
}

// keepsJobsFrom reports whether the copy has jobs or ports that it can't hand over to the copy next.
func (c *Copy) keepsJobsFrom(next *Copy) bool {
	canHandOver := next.Node == c.Node && !next.Standby
	return c.Handover != "" && !canHandOver
}

// DescribeCopy records what a copy's node knows about the copy.
//
// Guard: none. If a late repeat brings back an old description, the node sends the right one again.
type DescribeCopy struct {
	ConsumerRef
	ID                uint64
	Handover, Lingers string
	// Defers becomes Consumer.Defers if the copy is active.
	Defers bool
}

func (c *DescribeCopy) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.string(&c.Handover)
	x.string(&c.Lingers)
	x.bool(&c.Defers)
}

// Changes reports whether the command would have an effect on a consumer's copy.
func (c *DescribeCopy) Changes(consumer *Consumer, cp *Copy) bool {
	lingering, defers := c.effect(consumer, cp)
	return lingering != cp.Lingering || defers != consumer.Defers
}

// effect returns the values that cp.Lingering and consumer.Defers have after the command.
func (c *DescribeCopy) effect(consumer *Consumer, cp *Copy) (l Lingering, defers bool) {
	l = cp.Lingering
	defers = consumer.Defers
	l.Lingers = c.Lingers[:min(len(c.Lingers), MaxKey)]
	if cp.State <= CopyActive && l.Handover == "" {
		l.Handover = c.Handover[:min(len(c.Handover), MaxKey)]
	}
	if cp.State == CopyActive {
		defers = c.Defers
	}
	return l, defers
}

func (c *DescribeCopy) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil {
			return noCopy
		}
		cp.Lingering, consumer.Defers = c.effect(consumer, cp)
		return Result{}
	})
}

// EndLingering tells a lingering copy to end although it has open conversations.
//
// Guard: the copy is draining.
type EndLingering struct {
	ConsumerRef
	ID uint64
}

func (c *EndLingering) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
}

func (c *EndLingering) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID && cp.State == CopyDraining })
		if cp == nil {
			return noCopy
		}
		cp.Dismissed = true
		return Result{}
	})
}

// allConsumers returns the consumers of all bots, in the order in which a snapshot stores them.
func (s *State) allConsumers() (all []*Consumer) {
	for _, b := range s.botsWithConsumers() {
		all = append(all, sortedValues(b.consumers.byName)...)
	}
	return all
}

func (s *State) anyLingering() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool {
		return c.Defers || c.find(func(cp *Copy) bool { return cp.Lingering != Lingering{} }) != nil
	})
}

func (s *State) wireLingering(x codec) {
	for _, c := range s.allConsumers() {
		x.bool(&c.Defers)
		for i := range c.Copies {
			cp := &c.Copies[i]
			x.string(&cp.Handover)
			x.string(&cp.Lingers)
			x.bool(&cp.Dismissed)
		}
	}
}
