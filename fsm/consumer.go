package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
)

// WorkerConsumer is the name of the consumer of a bot's worker.
const WorkerConsumer = "worker"

// KeyConsumer returns the name of the consumer for one shard of a client key that has RightCatchUp.
func KeyConsumer(key string, shard, shards int) string {
	return fmt.Sprintf("%s%d/%d", keyConsumers(key), shard, shards)
}

// keyConsumers is how the names of a key's consumers begin.
func keyConsumers(key string) string { return fmt.Sprintf("key %q shard ", key) }

// The limits of consumers. Apply depends on them.
const (
	MaxConsumers = 256 // per bot
	MaxCopies    = 64  // per consumer, offers included
	// AloneAfter is the number of crashes after which an event runs alone. One more makes it a dead letter.
	AloneAfter = 2
)

// Consumer is a program outside of the nodes whose progress through the journal the cluster keeps.
// docs/design/workers.md explains it.
type Consumer struct {
	Name string
	// Begun is false until a copy has identified. Until then no event waits.
	Begun   bool
	Intents uint64 // of all copies that have begun and haven't stopped, or else of the last one
	Progress
	Copies []Copy // the oldest first

	// Version counts the restarts that were asked for. Started is the version of the last copy that became active,
	// and Failed that of the last one that ended before.
	Version, Started, Failed uint64
	// Supervisor is that of the last active copy.
	Supervisor uint64
	// Why says where and how the last copy has ended that wasn't meant to.
	Why string
	// Defers means that the nodes defer the interactions which it doesn't answer in time.
	Defers bool
	// Quiet is the restart that waits for a quiet moment. deployWait is the limit for the release that is being
	// installed.
	Quiet      QuietWait
	deployWait WaitLimit

	Crashes uint64 // copies that have ended unplanned
	Lost    uint64 // events that were dropped unfinished, because they had waited too long
	Counters
}

// Progress says which events are finished: those up to Read, except for Open.
type Progress struct {
	Read uint64
	Open []OpenEvent // by position; never changed in place
}

// OpenEvent is an event that a copy was given, and that isn't finished.
type OpenEvent struct {
	Pos      uint64
	Deaths   uint32 // crashes while it was running
	Answered bool   // an interaction that has had its first answer
}

// Counters count what went wrong with single events.
type Counters struct {
	Stale    uint64 // interactions that were left out, being too old to answer
	Thrown   uint64 // listeners that ended with an error
	Late     uint64 // requests for an event that was finished already
	TimedOut uint64 // events that were closed after their timeout
}

func (c *Counters) fields() []*uint64 { return []*uint64{&c.Stale, &c.Thrown, &c.Late, &c.TimedOut} }

// Watermark returns the position up to which all events are finished.
func (p *Progress) Watermark() uint64 {
	if len(p.Open) > 0 {
		return p.Open[0].Pos - 1
	}
	return p.Read
}

// Opened returns the record of an open event.
func (p *Progress) Opened(pos uint64) (OpenEvent, bool) {
	i, ok := slices.BinarySearchFunc(p.Open, pos, func(e OpenEvent, pos uint64) int { return cmp.Compare(e.Pos, pos) })
	if !ok {
		return OpenEvent{}, false
	}
	return p.Open[i], true
}

// Finished reports whether the event at a position is finished.
func (p *Progress) Finished(pos uint64) bool {
	_, open := p.Opened(pos)
	return pos <= p.Read && !open
}

// merge counts as finished what either has finished. So reports may come twice, and in any order.
func (p *Progress) merge(o Progress) {
	var open []OpenEvent
	for _, e := range p.Open {
		if !o.Finished(e.Pos) {
			other, _ := o.Opened(e.Pos)
			e.Answered = e.Answered || other.Answered
			open = append(open, e)
		}
	}
	for _, e := range o.Open {
		if e.Pos > p.Read {
			open = append(open, OpenEvent{Pos: e.Pos, Answered: e.Answered})
		}
	}
	p.Read = max(p.Read, o.Read)
	p.Open = open
}

// CopyState is the stage of a copy's life. It only rises.
type CopyState uint8

// The states of a copy.
const (
	CopyOffered  CopyState = iota // a supervisor would start it
	CopyStarting                  // its program isn't ready yet
	CopyReady                     // it follows the journal with its listeners muted
	CopyActive                    // it runs the new events
	CopyDraining                  // it finishes the events up to its drain limit
	CopyStopping                  // its processes are being ended
	CopyGone                      // it is in the state no more
)

// String returns the state's name.
func (s CopyState) String() string {
	return [...]string{"offered", "starting", "ready", "active", "draining", "stopping", "gone"}[min(s, CopyGone)]
}

// Copy is one run of a consumer's program.
type Copy struct {
	ID         uint64 // random
	Node       NodeRef
	Supervisor uint64
	Where      string // names the supervisor for people
	// WantsStandby asks for a standby while this copy is active. Exclusive means that it runs beside no other.
	WantsStandby, Exclusive bool

	State   CopyState
	Standby bool   // it was started as a standby
	Leaving bool   // its supervisor or its node is about to stop
	Crashed bool   // it is stopping, and wasn't meant to
	Version uint64 // the consumer's at its start
	Release uint64 // the bot's current one at its start
	// Placement is the bot's at its start.
	Placement string
	// Intents are those of its IDENTIFY. While Pinned, the journal keeps the events after From for it.
	Intents uint64
	Pinned  bool
	From    uint64
	// DrainLimit is the last position that a draining copy may run.
	DrainLimit uint64
	Hazard     Hazard
	Findings   Findings
	Lingering
	Counters
}

// Serves reports whether the copy may run events.
func (c *Copy) Serves() bool { return c.State == CopyActive || c.State == CopyDraining }

// Copy returns a copy by its id.
func (c *Consumer) Copy(id uint64) (Copy, bool) {
	if cp := c.find(func(cp *Copy) bool { return cp.ID == id }); cp != nil {
		return *cp, true
	}
	return Copy{}, false
}

// Active returns the active copy.
func (c *Consumer) Active() (Copy, bool) {
	if cp := c.in(CopyActive); cp != nil {
		return *cp, true
	}
	return Copy{}, false
}

// Owner returns the id of the copy that is to run an unfinished event, or 0 if there is none.
func (c *Consumer) Owner(pos uint64) (id uint64) {
	for i := range c.Copies { // they are in the order of their promotions
		if cp := &c.Copies[i]; cp.State == CopyActive || cp.State == CopyDraining && pos <= cp.DrainLimit {
			return cp.ID
		}
	}
	return 0
}

func (c *Consumer) find(match func(*Copy) bool) *Copy {
	for i := range c.Copies {
		if match(&c.Copies[i]) {
			return &c.Copies[i]
		}
	}
	return nil
}

func (c *Consumer) in(state CopyState) *Copy {
	return c.find(func(cp *Copy) bool { return cp.State == state })
}

func (c *Consumer) remove(match func(*Copy) bool) {
	c.Copies = slices.DeleteFunc(c.Copies, func(cp Copy) bool { return match(&cp) })
}

// consumers are a bot's consumers, with what the journal keeps for them.
type consumers struct {
	byName      map[string]*Consumer
	checkpoints []checkpoint // the oldest first; empty while no consumer has begun
}

// Consumer returns a consumer, which shares no memory that a later command changes.
func (cs *consumers) Consumer(name string) (Consumer, bool) {
	c := cs.byName[name]
	if c == nil {
		return Consumer{}, false
	}
	out := *c
	out.Copies = slices.Clone(c.Copies)
	return out, true
}

// ConsumerNames returns the names of the bot's consumers, sorted.
func (cs *consumers) ConsumerNames() []string { return sortedNames(cs.byName) }

// wants reports whether the journal takes events of a type for the consumers. It takes all, since the guilds at a
// watermark are made from it, and the next copy may have other intents.
func (cs *consumers) wants(event string) bool {
	return len(cs.checkpoints) > 0 && event != discord.EventResumed
}

// Awaited reports whether any consumer has yet to finish the event at a position.
func (cs *consumers) Awaited(pos uint64) bool {
	for _, c := range cs.byName {
		if c.Begun && !c.Finished(pos) {
			return true
		}
	}
	return false
}

// dropKeyConsumers removes the consumers of a client key.
func (b *Bot) dropKeyConsumers(key string) {
	for name := range b.consumers.byName {
		if strings.HasPrefix(name, keyConsumers(key)) {
			delete(b.consumers.byName, name)
		}
	}
	b.trimConsumers()
}

// trimConsumers drops what the consumers need no more.
func (b *Bot) trimConsumers() {
	cs := &b.consumers
	cs.trimCheckpoints()
	// While all keep up, two checkpoints follow them, so that few events lie between a checkpoint and a watermark.
	if len(cs.checkpoints) == 1 && cs.checkpoints[0].pos < b.LastPos {
		cs.checkpoints = append(cs.checkpoints, b.checkpoint(cs.checkpoints[0].at))
		cs.trimCheckpoints()
	}
	for pos := range b.answers.byEvent {
		b.releaseAnswers(pos)
	}
}

// answersClock returns the time by which answers expire. It stands still while an event waits for a consumer: a run
// of that event may have sent messages that only the gateway has told of.
func (b *Bot) answersClock(now int64) int64 {
	for _, c := range b.consumers.byName {
		if e, waits := b.journal.retained.Get(c.Watermark() + 1); waits && c.Begun {
			now = min(now, e.At)
		}
	}
	return now
}
