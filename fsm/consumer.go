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

// keyConsumers returns the prefix that the names of all consumers of a client key share.
func keyConsumers(key string) string { return fmt.Sprintf("key %q shard ", key) }

// The limits of consumers. The effects of commands depend on these values, so all nodes must have the same.
const (
	MaxConsumers = 256 // per bot
	MaxCopies    = 64  // per consumer, offers included
	// AloneAfter is the number of crashes after which an event runs alone. One more crash makes the event a dead
	// letter.
	AloneAfter = 2
)

// Consumer records how far a program outside of the nodes has finished the journal, which is the list of a bot's
// committed events. The program is a worker (a bot in another language that botnode runs), or a client of the proxy
// that catches up on missed events. Each run of the program is a Copy. docs/design/workers.md explains consumers.
type Consumer struct {
	Name string
	// Begun is false until a copy has sent IDENTIFY. Until then the journal keeps no event for the consumer.
	Begun bool
	// Intents is the union of the intents of all copies that have begun and haven't stopped. While there is no such
	// copy, Intents keeps its last value.
	Intents uint64
	Progress
	Copies []Copy // the oldest first

	// Version counts the restarts that were asked for. Started is the version of the last copy that became active and
	// had loaded. Failed is the version of the last copy that crashed before that.
	Version, Started, Failed uint64
	// lastRestart is the version of a worker's last restart that wasn't for a release, as after `botnode env set`.
	lastRestart uint64
	// Supervisor is the supervisor of the last active copy. A supervisor starts and stops the processes of copies.
	Supervisor uint64
	// Why says where and how the last crashed copy has ended.
	Why string
	// Defers means that the nodes defer the interactions which the program doesn't answer in time.
	Defers bool
	// Quiet is the restart that waits for a quiet moment. deployWait is how long the switch to the release that is
	// being installed may wait for such a moment.
	Quiet      QuietWait
	deployWait WaitLimit
	// Stop keeps a worker from running while it is in force.
	Stop Stop
	// autoRestarts is set only in a worker's main consumer.
	autoRestarts autoRestarts
	// WorkerPart and Rollout are used only if the worker has parts.
	WorkerPart
	Rollout Rollout

	LostCopies LostCopies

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

// merge adds the progress o to p: an event is finished afterwards if p or o has finished it. So reports of progress may
// come twice, and in any order.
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

// CopyState is the stage of a copy's life. A copy never goes back to a lower state.
type CopyState uint8

// The states of a copy.
const (
	CopyOffered  CopyState = iota // a supervisor is willing to start the copy
	CopyStarting                  // the copy's program isn't ready yet
	CopyReady                     // the copy follows the journal with its listeners muted
	CopyActive                    // the copy runs the new events
	CopyDraining                  // the copy finishes the events up to its drain limit
	CopyStopping                  // the copy's processes are being ended
	CopyGone                      // the copy is removed from the state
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
	// WantsStandby asks for a standby while this copy is active: a second copy that is kept ready to take over.
	// Exclusive means that this copy runs beside no other copy.
	WantsStandby, Exclusive bool

	State   CopyState
	Standby bool   // the copy was started as a standby
	Leaving bool   // the copy's supervisor or node is about to stop
	Crashed bool   // the copy is stopping, and its end wasn't planned
	Version uint64 // the consumer's Version when the copy was started
	Release uint64 // the bot's current release when the copy was started
	// IsPaused means that an offered copy waits for its supervisor's pause after a crash.
	IsPaused bool
	// Placement is the bot's placement setting when the copy was started.
	Placement string
	// Intents are the intents in the copy's IDENTIFY. From is the journal position as of which the copy gets its
	// guilds. While Pinned is set, the journal keeps the events after From, so that the copy can catch up.
	Intents uint64
	Pinned  bool
	From    uint64
	// DrainLimit is the last position that a draining copy may run.
	DrainLimit uint64
	Hazard     Hazard
	Findings   Findings
	Lingering
	Counters
	// Parent is the id of the main consumer's copy whose program has started this copy's process, or 0 if a supervisor
	// has. IsManager means that the copy gets no events itself, and leaves them to the parts.
	Parent    uint64
	IsManager bool
	Runs      Runs // counted only for a part
	// Allowance and awaited are set only for a worker's copy. awaited is a pointer, so that copies stay comparable.
	Allowance Allowance
	awaited   *AwaitedAnswers
	// Superseded is the copy's last CountSuperseded.
	Superseded uint64
	// IsLoading is explained at ReportLoading.
	IsLoading bool
	// IsDrained is explained at ReportDrained.
	IsDrained bool
}

// Serves reports whether the copy may run events.
func (c *Copy) Serves() bool { return c.State == CopyActive || c.State == CopyDraining }

// isRunning reports whether the copy has been started, and isn't stopping yet.
func (c *Copy) isRunning() bool { return c.State > CopyOffered && c.State < CopyStopping }

// mayRun reports whether the copy may run the event at a position.
func (c *Copy) mayRun(pos uint64) bool {
	if c.State == CopyActive {
		return true
	}
	return c.State == CopyDraining && pos <= c.DrainLimit
}

// Copy returns a copy by its id.
func (c *Consumer) Copy(id uint64) (Copy, bool) {
	if cp := c.find(func(cp *Copy) bool { return cp.ID == id }); cp != nil {
		return *cp, true
	}
	return Copy{}, false
}

// placeOf says, for people, where a copy of the consumer runs, and which part it is.
func (c *Consumer) placeOf(cp *Copy) string {
	if c.IsPart() {
		return cp.Where + ", part " + c.Shards.String()
	}
	return cp.Where
}

// Active returns the active copy.
func (c *Consumer) Active() (Copy, bool) {
	if cp := c.inState(CopyActive); cp != nil {
		return *cp, true
	}
	return Copy{}, false
}

// Owner returns the id of the copy that is to run an unfinished event, or 0 if there is none.
func (c *Consumer) Owner(pos uint64) (id uint64) {
	for i := range c.Copies { // the copies that serve are in the order of their promotions
		if cp := &c.Copies[i]; cp.mayRun(pos) {
			return cp.ID
		}
	}
	return 0
}

// find returns the first copy that matches, or nil.
func (c *Consumer) find(match func(*Copy) bool) *Copy {
	for i := range c.Copies {
		if match(&c.Copies[i]) {
			return &c.Copies[i]
		}
	}
	return nil
}

// inState returns the first copy that is in a state, or nil.
func (c *Consumer) inState(state CopyState) *Copy {
	return c.find(func(cp *Copy) bool { return cp.State == state })
}

func (c *Consumer) remove(match func(*Copy) bool) {
	c.Copies = slices.DeleteFunc(c.Copies, func(cp Copy) bool { return match(&cp) })
}

// consumers are a bot's consumers, with what the journal keeps for them.
type consumers struct {
	byName      map[string]*Consumer
	ofWorker    []*Consumer  // the worker's main consumer, followed by its parts
	checkpoints []checkpoint // the oldest first; empty while no consumer has begun
}

// Consumer returns a consumer by its name. Later commands don't change the returned value.
func (cs *consumers) Consumer(name string) (Consumer, bool) {
	c := cs.byName[name]
	if c == nil {
		return Consumer{}, false
	}
	out := *c
	out.Copies = slices.Clone(c.Copies)
	return out, true
}

// PeekConsumer is Consumer without the cost of copying. It returns nil if there is none. The result is part of the
// state: don't change it, and don't keep it beyond the view.
func (cs *consumers) PeekConsumer(name string) *Consumer { return cs.byName[name] }

// ConsumerNames returns the names of the bot's consumers, sorted.
func (cs *consumers) ConsumerNames() []string { return sortedNames(cs.byName) }

// wants reports whether the journal takes events of a type for the consumers. The journal takes every type but RESUMED,
// whatever intents the copies have. There are two reasons: a new copy's guilds are rebuilt from the journal's events,
// and the next copy may have other intents.
func (cs *consumers) wants(event string) bool {
	return len(cs.checkpoints) > 0 && event != discord.EventResumed
}

// Awaited reports whether any consumer has yet to pass the event at a position, even one that lacks the event's guild.
func (cs *consumers) Awaited(pos uint64) bool {
	for _, c := range cs.byName {
		if c.Begun && !c.Finished(pos) {
			return true
		}
	}
	return false
}

// NeedsRun reports whether the worker or a client that catches up has yet to finish the event at a position.
func (b *Bot) NeedsRun(pos uint64) bool {
	e, isRetained := b.journal.retained.Get(pos)
	if !b.HasParts() || !isRetained {
		return b.Awaited(pos)
	}
	for _, c := range b.consumers.byName {
		if !IsOfWorker(c.Name) && c.Begun && !c.Finished(pos) {
			return true
		}
	}
	return b.WorkerAwaits(e.Guild, pos)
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

// trimConsumers drops the checkpoints and the remembered answers that no consumer needs any more.
func (b *Bot) trimConsumers() {
	cs := &b.consumers
	cs.trimCheckpoints()
	// A checkpoint is a saved cache, from which a new copy's guilds are rebuilt. If only one is left, take another at
	// the journal's end. So while all consumers keep up, two checkpoints follow them closely, and a rebuild has few
	// events to apply.
	if len(cs.checkpoints) == 1 && cs.checkpoints[0].pos < b.LastPos {
		cs.checkpoints = append(cs.checkpoints, b.checkpoint(cs.checkpoints[0].at))
		cs.trimCheckpoints()
	}
	for pos := range b.answers.byEvent {
		b.releaseAnswers(pos)
	}
}

// answersClock returns the time by which remembered answers expire. This time doesn't advance past the oldest event
// that waits for a consumer. An earlier run of that event may have sent messages which the cluster knows only from the
// gateway, and the next run needs these answers.
func (b *Bot) answersClock(now int64) int64 {
	for _, c := range b.consumers.byName {
		if e, waits := b.journal.retained.Get(c.Watermark() + 1); waits && c.Begun {
			now = min(now, e.At)
		}
	}
	return now
}
