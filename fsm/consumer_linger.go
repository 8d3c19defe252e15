package fsm

import "slices"

// Lingering is what the state knows of a draining copy that stays for its conversations. Its node decides all else.
type Lingering struct {
	// Handover says for people which job or port the copy gives up when a successor starts at its node. Any other
	// successor has to wait for its end. It is "" once a successor serves. Only older nodes report it.
	Handover string
	// Lingers says for people what the copy stays for; "" if it doesn't.
	Lingers string
	// Dismissed means that an operator has ended that.
	Dismissed bool
}

// keepsJobsFrom reports whether the copy has jobs or ports that it can't hand over to another one.
func (c *Copy) keepsJobsFrom(next *Copy) bool {
	return c.Handover != "" && (next.Node != c.Node || next.Standby)
}

// DescribeCopy records what a copy's node knows of it.
//
// Guard: none. The node corrects what a late repeat has changed.
type DescribeCopy struct {
	ConsumerRef
	ID                uint64
	Handover, Lingers string
	// Defers is the consumer's, if the copy is active.
	Defers bool
}

// Kind implements Command.
func (*DescribeCopy) Kind() Kind { return KindDescribeCopy }

func (c *DescribeCopy) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	w.string(c.Handover)
	w.string(c.Lingers)
	w.bool(c.Defers)
}

func (c *DescribeCopy) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID, c.Handover, c.Lingers, c.Defers = r.uint(), r.string(), r.string(), r.bool()
}

// Changes reports whether the command would have an effect on a consumer's copy.
func (c *DescribeCopy) Changes(consumer *Consumer, cp *Copy) bool {
	lingering, defers := c.effect(consumer, cp)
	return lingering != cp.Lingering || defers != consumer.Defers
}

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

// EndLingering has a copy end though it has open conversations.
//
// Guard: the copy is draining.
type EndLingering struct {
	ConsumerRef
	ID uint64
}

// Kind implements Command.
func (*EndLingering) Kind() Kind { return KindEndLingering }

func (c *EndLingering) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
}

func (c *EndLingering) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID = r.uint()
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

// allConsumers returns them in the order of a snapshot.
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

func (s *State) encodeLingering(w *writer) {
	for _, c := range s.allConsumers() {
		w.bool(c.Defers)
		for _, cp := range c.Copies {
			w.string(cp.Handover)
			w.string(cp.Lingers)
			w.bool(cp.Dismissed)
		}
	}
}

func (s *State) decodeLingering(r *reader) {
	for _, c := range s.allConsumers() {
		c.Defers = r.bool()
		for i := range c.Copies {
			c.Copies[i].Lingering = Lingering{Handover: r.string(), Lingers: r.string(), Dismissed: r.bool()}
		}
	}
}
