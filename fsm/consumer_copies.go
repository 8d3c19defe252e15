package fsm

import "slices"

// ConsumerRef names a consumer in a command.
type ConsumerRef struct{ Bot, Consumer string }

func (c *ConsumerRef) encode(w *writer) {
	w.string(c.Bot)
	w.string(c.Consumer)
}

func (c *ConsumerRef) decode(r *reader) { c.Bot, c.Consumer = r.string(), r.string() }

// noCopy answers for a copy that is gone, or whose consumer is.
var noCopy = Result{Code: Old, Msg: "worker process not found"}

// change calls f with the consumer, if it exists, and settles it afterwards.
func (c *ConsumerRef) change(s *State, f func(*Bot, *Consumer) Result) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	consumer := b.consumers.byName[c.Consumer]
	if consumer == nil {
		return noCopy
	}
	res := f(b, consumer)
	consumer.reconcile(s, b)
	b.trimConsumers()
	return res
}

// Offer says that a supervisor would start a copy, and creates the consumer if it is new.
//
// Guard: the node's process is up, and the id is unused. A late repeat may bring back a copy that has ended; a node
// removes those of its copies that it doesn't know.
type Offer struct {
	ConsumerRef
	// Of Copy only the fields up to Exclusive are read.
	Copy Copy
	// Running is for a client that no supervisor has started. It replaces the active copy at once.
	Running bool
}

// Kind implements Command.
func (*Offer) Kind() Kind { return KindOffer }

func (c *Offer) encode(w *writer) {
	c.ConsumerRef.encode(w)
	c.Copy.encodeOffer(w)
	w.bool(c.Running)
}

func (c *Offer) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.Copy.decodeOffer(r)
	c.Running = r.bool()
}

func (c *Offer) apply(s *State) Result {
	b := s.bots[c.Bot]
	switch {
	case b == nil:
		return noBot
	case s.node(c.Copy.Node) == nil:
		return noNode
	case c.Copy.ID == 0 || c.Consumer == "" || len(c.Consumer) > MaxKey || len(c.Copy.Where) > MaxKey:
		return refused("can't register the worker process: " +
			"an id and a name are required, and the name and the host's name must each be at most 512 bytes")
	case b.consumers.byName[c.Consumer] != nil:
	case len(b.consumers.byName) >= MaxConsumers:
		return refused("all \"catchup\" keys together are limited to 256 shards; revoke a key, or use fewer shards")
	default:
		b.consumers.byName[c.Consumer] = &Consumer{Name: c.Consumer}
	}
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		if _, repeat := consumer.Copy(c.Copy.ID); repeat {
			return Result{}
		}
		if len(consumer.Copies) >= MaxCopies {
			return refused("limit of 64 processes per worker reached, counting those waiting to start; " +
				"run the worker's command on fewer nodes or hosts")
		}
		cp := c.Copy
		if c.Running {
			consumer.Version++
			cp.State = CopyReady
			cp.Version = consumer.Version
		}
		consumer.Copies = append(consumer.Copies, cp)
		return Result{}
	})
}

// BeginCopy records a copy's IDENTIFY. The result's Version is the position at which the copy gets the guilds; the
// journal keeps what follows until the copy reports that it has caught up. The first one begins the consumer.
//
// Guard: the copy has been started, and isn't stopping.
type BeginCopy struct {
	ConsumerRef
	ID      uint64
	Intents uint64
	Now     int64 // Unix milliseconds
}

// Kind implements Command.
func (*BeginCopy) Kind() Kind { return KindBeginCopy }

func (c *BeginCopy) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	w.uint(c.Intents)
	w.int(c.Now)
}

func (c *BeginCopy) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID, c.Intents, c.Now = r.uint(), r.uint(), r.int()
}

func (c *BeginCopy) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil || cp.State == CopyOffered || cp.State >= CopyStopping {
			return noCopy
		}
		if !consumer.Begun {
			consumer.Begun = true
			consumer.Read = b.LastPos
		}
		if cs := &b.consumers; len(cs.checkpoints) == 0 {
			cs.checkpoints = []checkpoint{b.checkpoint(c.Now)}
		}
		if !cp.Pinned && (cp.From == 0 || s.hasRules(rulesNewLogin)) {
			cp.Pinned, cp.From = true, consumer.Watermark()
		}
		cp.Intents |= c.Intents
		return Result{Version: cp.From}
	})
}

// UpdateCopy raises a copy's state to CopyReady, CopyDraining, CopyStopping or CopyGone.
//
// Guard: the state is higher than the copy's. Only an active copy drains.
type UpdateCopy struct {
	ConsumerRef
	ID    uint64
	State CopyState
	// Why is empty for a planned end. With CopyGone it may tell better how a copy has crashed.
	Why string
	// Failed takes the offers of the copy's supervisor away.
	Failed bool
	// Suspects are the open events that a crash counts against.
	Suspects []uint64
}

// Kind implements Command.
func (*UpdateCopy) Kind() Kind { return KindUpdateCopy }

func (c *UpdateCopy) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	w.byte(byte(c.State))
	w.string(c.Why)
	w.bool(c.Failed)
	w.uint(uint64(len(c.Suspects)))
	for _, pos := range c.Suspects {
		w.uint(pos)
	}
}

func (c *UpdateCopy) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID, c.State, c.Why, c.Failed = r.uint(), CopyState(r.byte()), r.string(), r.bool()
	for range r.count(1) {
		c.Suspects = append(c.Suspects, r.uint())
	}
}

func (c *UpdateCopy) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		switch {
		case cp == nil || c.State <= cp.State:
			return noCopy
		case c.State == CopyReady && cp.State == CopyStarting:
			cp.State = CopyReady
		case c.State == CopyDraining && cp.State == CopyActive:
			cp.State = CopyDraining
			cp.DrainLimit = b.LastPos
		case c.State == CopyStopping || c.State == CopyGone:
			c.stop(b, consumer, cp)
		default:
			return refused("invalid worker state transition from " + cp.State.String() + " to " + c.State.String())
		}
		return Result{}
	})
}

func (c *UpdateCopy) stop(b *Bot, consumer *Consumer, cp *Copy) {
	why := c.Why[:min(len(c.Why), MaxKey)]
	supervisor := cp.Supervisor
	running := cp.State > CopyOffered && cp.State < CopyStopping
	failed := c.Failed && running
	switch {
	case why == "":
	case running:
		consumer.crash(cp, why)
		if b.blameRelease(consumer, cp, c.Failed) {
			failed = false
		} else if consumer.Name != WorkerConsumer || cp.Release == b.Releases.Current {
			b.countCrash(consumer, c.Suspects)
		}
	case cp.Crashed:
		consumer.Why = cp.Where + ": " + why
		b.Releases.explainFailure(cp.Release, consumer.Why)
	}
	cp.State = c.State
	cp.Pinned = false
	consumer.remove(func(o *Copy) bool {
		return o.State == CopyGone || failed && o.State == CopyOffered && o.Supervisor == supervisor
	})
}

// ConsumerHandler begins the handler's name in a dead letter of a consumer.
const ConsumerHandler = "botnode: "

// countCrash counts a crash against open events, and makes dead letters of those that have had too many.
func (b *Bot) countCrash(c *Consumer, suspects []uint64) {
	var open []OpenEvent
	found := false
	for _, e := range c.Open {
		if slices.Contains(suspects, e.Pos) {
			e.Deaths++
		}
		entry, retained := b.journal.retained.Get(e.Pos)
		if e.Deaths <= AloneAfter || !retained {
			open = append(open, e)
			continue
		}
		letter := *entry
		letter.Handlers, letter.Deaths, letter.Attempts = []string{ConsumerHandler + c.Name}, e.Deaths, e.Deaths
		b.journal.mergeDeadLetter(&letter, reasonWorkerCrashed)
		found = true
	}
	if found { // the others were only running beside it
		for i := range open {
			open[i].Deaths = 0
		}
	}
	c.Open = open
}

// Leave takes a supervisor's offers away, and has its copies replaced.
//
// Guard: none. A supervisor's id isn't used again after it has left, nor is a node's process.
type Leave struct {
	ConsumerRef
	Supervisor uint64
	// Node, unless it is none, limits the effect to the copies at that node.
	Node NodeRef
}

// Kind implements Command.
func (*Leave) Kind() Kind { return KindLeave }

func (c *Leave) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.Supervisor)
	w.ref(c.Node)
}

func (c *Leave) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.Supervisor, c.Node = r.uint(), r.ref()
}

func (c *Leave) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		for i := range consumer.Copies {
			cp := &consumer.Copies[i]
			cp.Leaving = cp.Leaving || cp.Supervisor == c.Supervisor && (c.Node.None() || cp.Node == c.Node)
		}
		consumer.remove(func(cp *Copy) bool { return cp.Leaving && cp.State == CopyOffered })
		return Result{}
	})
}
