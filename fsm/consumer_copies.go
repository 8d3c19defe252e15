package fsm

// This file holds the commands that take a copy through its life. A consumer is a program outside of the nodes that
// reads a bot's events, such as a worker, and a copy is one run of that program. A supervisor starts and stops the
// processes of copies.

// ConsumerRef names a consumer in a command.
type ConsumerRef struct{ Bot, Consumer string }

func (c *ConsumerRef) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Consumer)
}

// noCopy is the result of a command whose copy or consumer is gone.
var noCopy = Result{Code: Old, Msg: "worker process not found"}

// change calls f with the consumer, if the consumer exists. Afterwards change starts, promotes and stops copies as
// needed, and drops what no consumer needs any more.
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

// Offer says that a supervisor is willing to start a copy. The command creates the consumer if the consumer is new.
//
// Guard: the node's process is up, and the copy's id is unused. A late repeat may bring back a copy that has ended.
// That does no harm, because each node removes the copies that the state lists for it and that it doesn't know.
type Offer struct {
	ConsumerRef
	// Copy is the offered copy. Only its fields up to Exclusive are encoded.
	Copy Copy
	// Running is set for a client that is running already, without a supervisor. Such a copy replaces the active copy
	// at once.
	Running bool
	// Shards are set if the offer may create a part of the worker. With Parent, the copy is a child: the program of the
	// main consumer's copy with that id has started its process already.
	Shards ShardList
	Parent uint64
}

func (c *Offer) wire(x codec) {
	c.ConsumerRef.wire(x)
	c.Copy.wireOffer(x)
	x.bool(&c.Running)
	if x.hasMore(!c.Shards.IsZero()) {
		c.Shards.wire(x)
		x.uint(&c.Parent)
		x.require(!c.Shards.IsZero(), "the offer for a part names no shards")
	}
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
	}
	if res := c.admit(s, b); res.Code != OK {
		return res
	}
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		if repeated := consumer.find(func(cp *Copy) bool { return cp.ID == c.Copy.ID }); repeated != nil {
			repeated.IsPaused = false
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
		if parent, isChild := b.parentOf(c); isChild {
			cp.State = CopyStarting
			cp.Version = consumer.Version
			cp.Parent = parent.ID
			cp.Release = parent.Release
			cp.Standby = parent.Standby
		}
		consumer.Copies = append(consumer.Copies, cp)
		return Result{}
	})
}

// admit creates the offer's consumer if it is new, and says why the offer is refused.
func (c *Offer) admit(s *State, b *Bot) Result {
	consumer := b.byName[c.Consumer]
	switch {
	case !c.Shards.IsZero():
		return c.admitToPart(s, b)
	case c.Consumer != WorkerConsumer && IsOfWorker(c.Consumer):
		if consumer == nil || !consumer.IsSupervised() {
			return noCopy
		}
	case consumer == nil:
		if b.addConsumer(c.Consumer, ShardList{}) == nil {
			return refused("all \"catchup\" keys together are limited to 256 shards; revoke a key, or use fewer shards")
		}
		if c.Consumer == WorkerConsumer {
			b.addRanges()
		}
	}
	return Result{}
}

// parentOf returns the parent of the copy that an offer names, if that copy is a child.
func (w *Worker) parentOf(c *Offer) (parent Copy, isChild bool) {
	if c.Shards.IsZero() || c.Parent == 0 {
		return Copy{}, false
	}
	return w.mainConsumer().Copy(c.Parent)
}

// BeginCopy records that a copy has sent IDENTIFY. The result's Version is the journal position as of which the copy
// gets its guilds. The journal keeps the events after that position until the copy reports that it has caught up. The
// first BeginCopy of a consumer sets Consumer.Begun.
//
// Guard: the copy has been started, and isn't stopping.
type BeginCopy struct {
	ConsumerRef
	ID      uint64
	Intents uint64
	Now     int64 // Unix milliseconds
}

func (c *BeginCopy) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.uint(&c.Intents)
	x.int(&c.Now)
}

func (c *BeginCopy) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil || !cp.isRunning() {
			return noCopy
		}
		if !consumer.Begun {
			b.begin(consumer)
		}
		if cs := &b.consumers; len(cs.checkpoints) == 0 {
			cs.checkpoints = []checkpoint{b.checkpoint(c.Now)}
		}
		mayBegin := cp.From == 0 || s.hasRules(rulesNewLogin) // under older rules a copy begins only once
		if !cp.Pinned && mayBegin {
			cp.Pinned = true
			cp.From = consumer.Watermark()
		}
		cp.Intents |= c.Intents
		return Result{Version: cp.From}
	})
}

// UpdateCopy raises a copy's state to CopyReady, CopyDraining, CopyStopping or CopyGone.
//
// Guard: State is higher than the copy's present state. Only an active copy can begin to drain.
type UpdateCopy struct {
	ConsumerRef
	ID    uint64
	State CopyState
	// Why says how the copy has crashed, and is empty for a planned end. With CopyGone, Why may replace the reason that
	// was given with CopyStopping.
	Why string
	// Failed means that the copy has crashed before it had served for long. The offers of its supervisor are then
	// paused, or removed so that another supervisor is tried.
	Failed bool
	// Suspects are the open events that a crash counts against.
	Suspects []uint64
	// IsManager, with CopyReady, sets Copy.IsManager.
	IsManager bool
	// Ending is set only from RulesInterruptions on.
	Ending Ending
}

// Ending says more about the end of a copy.
type Ending struct {
	// Interrupted counts the events that were running, and don't run again.
	Interrupted uint64
	// Blameless means that the program is not the cause of the crash, which then doesn't count against its release.
	Blameless bool
	// IsShortLived means that the program has crashed before it had served for a minute. It is set from RulesHome on.
	IsShortLived bool
	// IsLost means that the copy's node or supervisor is gone. It is set from RulesLostCopies on.
	IsLost bool
}

func (c *UpdateCopy) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.byte(&c.State)
	x.string(&c.Why)
	x.bool(&c.Failed)
	x.uints(&c.Suspects)
	if !x.hasMore(c.IsManager || c.Ending != Ending{}) {
		return
	}
	x.bool(&c.IsManager)
	if !x.hasMore(c.Ending != Ending{}) {
		x.require(c.IsManager, "a copy is marked as no manager")
		return
	}
	c.Ending.wireLast(x)
}

// wireLast stores the ending as the last field of a command. The flags at its end are left out if they are false.
func (e *Ending) wireLast(x codec) {
	x.uint(&e.Interrupted)
	x.bool(&e.Blameless)
	endsWithFalse := false
	if x.hasMore(e.IsShortLived || e.IsLost) {
		x.bool(&e.IsShortLived)
		endsWithFalse = !e.IsShortLived
	}
	if x.hasMore(e.IsLost) {
		x.bool(&e.IsLost)
		endsWithFalse = !e.IsLost
	}
	x.require(*e != Ending{} && !endsWithFalse, "a copy's end is reported with empty fields")
}

func (c *UpdateCopy) apply(s *State) Result {
	if c.Ending != (Ending{}) && !s.hasRules(RulesInterruptions) {
		return needsRules(RulesInterruptions)
	}
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		switch {
		case cp == nil || c.State <= cp.State:
			return noCopy
		case c.State == CopyReady && cp.State == CopyStarting:
			cp.State = CopyReady
			cp.IsManager = c.IsManager && consumer.Name == WorkerConsumer && s.hasRules(RulesParts)
			cp.Pinned = cp.Pinned && !cp.IsManager // a script may have logged in before the manager
		case c.State == CopyDraining && cp.State == CopyActive:
			cp.State = CopyDraining
			cp.DrainLimit = s.limitWithoutSuccessor(b, consumer)
		case c.State == CopyStopping || c.State == CopyGone:
			c.stop(s, b, consumer, cp)
		default:
			return refused("invalid worker state transition from " + cp.State.String() + " to " + c.State.String())
		}
		return Result{}
	})
}

// Leave says that a supervisor is about to stop. Its offers are removed, and its other copies will be replaced.
//
// Guard: none is needed. After a supervisor has left, its id isn't used again. The same holds for a node's process.
type Leave struct {
	ConsumerRef
	Supervisor uint64
	// Node limits the effect to the copies at that node. The zero value means all nodes.
	Node NodeRef
}

func (c *Leave) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.Supervisor)
	x.ref(&c.Node)
}

func (c *Leave) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		c.leave(consumer)
		if consumer.Name == WorkerConsumer {
			for _, part := range b.workerParts() {
				c.leave(part)
			}
		}
		return Result{}
	})
}

func (c *Leave) leave(consumer *Consumer) {
	for i := range consumer.Copies {
		cp := &consumer.Copies[i]
		atNode := c.Node.None() || cp.Node == c.Node
		if cp.Supervisor == c.Supervisor && atNode {
			cp.Leaving = true
		}
	}
	consumer.remove(func(cp *Copy) bool { return cp.Leaving && cp.State == CopyOffered })
}
