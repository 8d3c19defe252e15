package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
)

// A part of a worker is a consumer for some of the program's shards. The consumer WorkerConsumer, here called the main
// consumer, runs the program as it was given, and has what all parts share, such as the stop. docs/design/parts.md
// explains parts.
//
// This file keeps the events of all parts apart. Its one rule is that an event is finished when any of the worker's
// consumers that has the event's guild has finished it. So guilds can pass from one consumer to another, as when the
// total of shards changes, without a position at which all consumers would have to stop.

// partPrefix begins the name of each part's consumer.
const partPrefix = WorkerConsumer + " "

// PartConsumer returns the name of the consumer of the part that has some shards.
func PartConsumer(shards ShardList) string {
	return fmt.Sprintf("%s%v/%d", partPrefix, shards, shards.Total)
}

// IsOfWorker reports whether a consumer's name is that of a worker, or of a part of a worker.
func IsOfWorker(consumer string) bool {
	return consumer == WorkerConsumer || strings.HasPrefix(consumer, partPrefix)
}

// HandlerOf returns the name under which a consumer appears in stories, in dead letters and in the names of requests.
// All parts of a worker have the same, so that it stays when a guild passes to another part.
func HandlerOf(consumer string) string {
	if IsOfWorker(consumer) {
		return ConsumerHandler + WorkerConsumer
	}
	return ConsumerHandler + consumer
}

// PartSource says why supervisors start a part.
type PartSource uint8

// The sources of a part.
const (
	// NotSupervised means that supervisors don't start the part: its copies are children of the main consumer's copy,
	// or it is no longer in use.
	NotSupervised  PartSource = iota
	FromSetting               // the setting worker_parts asks for ranges of shards
	FromManager               // a manager has asked for the process: see LaunchPart
	FromSupervisor            // a supervisor's environment names the shards
)

// WorkerPart has the fields of a consumer that only a worker with parts uses.
type WorkerPart struct {
	// Shards is the zero value for the main consumer.
	Shards ShardList
	Source PartSource
	// Launch says how a manager's child is started. The state doesn't read it, and it may contain secrets. launchedBy
	// and launchSeq are the fields Manager and Seq of the last LaunchPart.
	Launch                string
	launchedBy, launchSeq uint64
	// Turn is set while supervisors start the part.
	Turn Turn
	// failedStarts has, in the main consumer, the supervisor of each failed start of a part since the last restart of
	// the worker. It is never changed in place.
	failedStarts []uint64
	// trialCrashes counts the part's crashes since the current release, or that of its turn, has changed.
	trialCrashes uint64
	// arrival orders the parts by when they last came to another supervisor. It is highest for the latest.
	arrival uint64
	// Runs are those of all copies. EarlierRuns are those of the last copy that was no canary. Only nodes of an earlier
	// version report and read them.
	Runs, EarlierRuns Runs
}

// Runs counts the events that a part has finished, and those of them in which a listener has thrown or logged an error.
type Runs struct{ Ended, Failed uint64 }

// IsPart reports whether the consumer is a part of a worker.
func (c *Consumer) IsPart() bool { return !c.Shards.IsZero() }

// IsSupervised reports whether the consumer is a part that supervisors start.
func (c *Consumer) IsSupervised() bool { return c.Source != NotSupervised }

// getsEvents reports whether a copy has been started, and may log in for its consumer's shards.
func getsEvents(cp *Copy) bool { return hasBeenStarted(cp) && !cp.IsManager }

// mainConsumer returns the consumer WorkerConsumer, or nil.
func (cs *consumers) mainConsumer() *Consumer { return cs.byName[WorkerConsumer] }

// workerParts returns the worker's parts, ordered by their totals and shards.
func (cs *consumers) workerParts() []*Consumer { return cs.ofWorker[min(1, len(cs.ofWorker)):] }

// indexWorker brings ofWorker up to date after a consumer was added or removed.
func (cs *consumers) indexWorker() {
	cs.ofWorker = nil
	for _, c := range cs.byName {
		if IsOfWorker(c.Name) {
			cs.ofWorker = append(cs.ofWorker, c)
		}
	}
	slices.SortFunc(cs.ofWorker, func(a, b *Consumer) int {
		return cmp.Or(a.Shards.Total-b.Shards.Total, slices.Compare(a.Shards.IDs, b.Shards.IDs))
	})
}

// addConsumer returns the consumer with a name, and creates it if it is new. shards are those of a part. It returns nil
// if the bot has no room for another consumer.
func (cs *consumers) addConsumer(name string, shards ShardList) *Consumer {
	if cs.byName[name] == nil && len(cs.byName) < MaxConsumers && len(name) <= MaxKey {
		cs.byName[name] = &Consumer{Name: name, WorkerPart: WorkerPart{Shards: shards}}
		cs.indexWorker()
	}
	return cs.byName[name]
}

// HasParts reports whether the worker has parts.
func (cs *consumers) HasParts() bool { return len(cs.ofWorker) > 1 }

// WorkerConsumers calls f with the worker's main consumer, and then with each part. f must not change or keep them.
func (cs *consumers) WorkerConsumers(f func(*Consumer)) {
	for _, c := range cs.ofWorker {
		f(c)
	}
}

// findWorkerCopy returns the first copy of the worker or of one of its parts that matches, or nil.
func (cs *consumers) findWorkerCopy(match func(*Copy) bool) *Copy {
	for _, c := range cs.ofWorker {
		if cp := c.find(match); cp != nil {
			return cp
		}
	}
	return nil
}

// AnyWorkerCopy reports whether match is true for a copy of the worker or of one of its parts.
func (cs *consumers) AnyWorkerCopy(match func(*Copy) bool) bool {
	return cs.findWorkerCopy(match) != nil
}

// WorkerDefers reports whether the nodes defer the interactions that the worker doesn't answer in time.
func (cs *consumers) WorkerDefers() bool {
	return slices.ContainsFunc(cs.ofWorker, func(c *Consumer) bool { return c.Defers })
}

// WorkerHasFinished reports whether the worker has finished the event at a position, which belongs to a guild.
func (cs *consumers) WorkerHasFinished(guild discord.Snowflake, pos uint64) bool {
	return slices.ContainsFunc(cs.ofWorker, func(c *Consumer) bool {
		return c.Begun && c.Finished(pos) && c.Shards.HasGuild(guild)
	})
}

// WorkerAwaits reports whether the worker has yet to finish the event at a position, which belongs to a guild.
func (cs *consumers) WorkerAwaits(guild discord.Snowflake, pos uint64) bool {
	return cs.WorkerHasBegun() && !cs.WorkerHasFinished(guild, pos)
}

// WorkerHasBegun reports whether the journal keeps events for the worker, as it does from the worker's first login on.
func (cs *consumers) WorkerHasBegun() bool {
	return slices.ContainsFunc(cs.ofWorker, func(c *Consumer) bool { return c.Begun })
}

// WorkerRun is what the state knows about the worker's run of one event.
type WorkerRun struct {
	// Node is where the copy is that has to run the event. HasOwner is false if there is no such copy.
	Node     NodeRef
	HasOwner bool
	// IsRead means that the copy has reported the event as read, and IsAnswered that it has answered the interaction.
	IsRead, IsAnswered bool
}

// WorkerRunOf tells who runs the event of a guild at a position. It copies no consumer, since a node asks for each
// young interaction at each of its steps.
func (cs *consumers) WorkerRunOf(guild discord.Snowflake, pos uint64) WorkerRun {
	c := cs.byName[WorkerConsumer]
	for _, part := range cs.workerParts() {
		if part.Shards.HasGuild(guild) && part.find((*Copy).Serves) != nil {
			c = part
		}
	}
	if c == nil {
		return WorkerRun{}
	}
	owner := c.find(func(cp *Copy) bool { return !cp.IsManager && cp.mayRun(pos) })
	if owner == nil {
		return WorkerRun{}
	}
	progress, _ := c.Opened(pos)
	return WorkerRun{Node: owner.Node, HasOwner: true, IsRead: pos <= c.Read, IsAnswered: progress.Answered}
}

// begin makes the journal keep events for a consumer. A consumer of the worker begins before the first event that any
// other consumer of its guilds hasn't finished.
func (b *Bot) begin(c *Consumer) {
	main := b.mainConsumer()
	// The main consumer keeps the events of the shards whose processes are yet to come.
	if c.IsPart() && !b.WorkerHasBegun() {
		b.begin(main)
	}
	c.Read = b.LastPos
	for _, other := range b.ofWorker {
		if IsOfWorker(c.Name) && other.Begun && other.Shards.Overlaps(c.Shards) {
			c.Read = min(c.Read, other.Watermark())
		}
	}
	c.Begun = true
}

// dropReplacedParts removes the parts that are no longer in use, once other consumers have all their guilds, and have
// passed all events that they have finished. In the same case the main consumer ceases to wait for events.
func (w *Worker) dropReplacedParts() {
	if !w.HasParts() {
		return
	}
	if main := w.mainConsumer(); main.Begun && main.find(getsEvents) == nil && w.isReplaced(main) {
		main.Begun = false
		main.Progress = Progress{}
		main.Intents = 0
	}
	for _, part := range w.workerParts() {
		isUnused := !part.IsSupervised() && len(part.Copies) == 0
		if isUnused && (!part.Begun || w.isReplaced(part)) {
			w.mainConsumer().takeCounts(part)
			delete(w.byName, part.Name)
			w.indexWorker()
		}
	}
}

// isReplaced reports whether running consumers with one total of shards have all guilds of c, and need nothing of c.
func (w *Worker) isReplaced(c *Consumer) bool {
	var successors ShardList
	for _, other := range w.ofWorker {
		if other == c || !other.Begun || other.Watermark() < c.Read || other.find(getsEvents) == nil {
			continue
		}
		shards := other.Shards.orAll()
		if shards.Total != successors.Total { // the consumers are ordered by their totals
			successors = ShardList{}
		}
		successors = successors.With(shards)
		if c.Shards.isWithin(successors) {
			return true
		}
	}
	return false
}

// takeCounts adds the counts of a part that is removed, so that the worker's totals never fall.
func (c *Consumer) takeCounts(part *Consumer) {
	c.Crashes += part.Crashes
	c.LostCopies.Count += part.LostCopies.Count
	for i, n := range part.fields() {
		*c.fields()[i] += *n
	}
}

// slowestOfWorker returns the worker's consumer with the lowest watermark, or nil if none has begun.
func (cs *consumers) slowestOfWorker() (slowest *Consumer) {
	for _, c := range cs.ofWorker {
		if c.Begun && (slowest == nil || c.Watermark() < slowest.Watermark()) {
			slowest = c
		}
	}
	return slowest
}

// skipPartsTo is skipTo for all consumers of a worker with parts. It counts each lost event once.
func (b *Bot) skipPartsTo(pos uint64, at int64) {
	slowest := b.slowestOfWorker()
	if slowest == nil || slowest.Watermark() >= pos {
		return
	}
	main := b.mainConsumer()
	if main.dropsEvents() {
		b.dropUpTo(pos)
		return
	}
	from := slowest.Watermark()
	var lost uint64
	for e := range b.RetainedFrom(from + 1) {
		if e.Pos > pos {
			break
		}
		if !b.WorkerHasFinished(e.Guild, e.Pos) {
			lost++
		}
	}
	b.finishUpTo(pos)
	if lost > 0 {
		main.countLost(lost)
		b.recordGap(consumerGap(from, pos, at))
	}
}

// finishUpTo counts the events up to a position as finished, for all consumers of the worker.
func (cs *consumers) finishUpTo(pos uint64) {
	for _, c := range cs.ofWorker {
		if c.Begun {
			c.merge(Progress{Read: pos})
		}
	}
}
