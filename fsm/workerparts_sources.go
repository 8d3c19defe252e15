package fsm

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// This file decides which parts of a worker the supervisors start. See PartSource.

// PartsOfManager is the value of the setting worker_parts that spreads the children of a manager over the nodes.
const PartsOfManager = "manager"

// The limits of parts. The effects of commands depend on these values, so all nodes must have the same.
const (
	MaxRanges = 128
	MaxLaunch = 64 << 10
)

var errWorkerParts = errors.New(`must be "manager", a number of parts up to 128, or parts and shards, as in 4/12; ` +
	`each part needs at least one shard`)

// ParseRanges returns the parts that the setting worker_parts asks for. "4/12" means four parts with twelve shards in
// all, and "4" four parts with one shard each. There are no ranges for "" and for PartsOfManager.
func ParseRanges(setting string) (ranges []ShardList, err error) {
	if setting == "" || setting == PartsOfManager {
		return nil, nil
	}
	first, second, namesTotal := strings.Cut(setting, "/")
	parts, err := strconv.Atoi(first)
	total := parts
	if err == nil && namesTotal {
		total, err = strconv.Atoi(second)
	}
	if err != nil || parts < 1 || parts > MaxRanges || total < parts || total > MaxShards {
		return nil, errWorkerParts
	}
	for part := range parts {
		shards := ShardList{Total: total}
		for id := part * total / parts; id < (part+1)*total/parts; id++ {
			shards.IDs = append(shards.IDs, id)
		}
		ranges = append(ranges, shards)
	}
	return ranges, nil
}

// HasRanges reports whether the setting worker_parts asks for ranges of shards. The main consumer then has no process.
func (c *Config) HasRanges() bool { return c.WorkerParts != "" && c.WorkerParts != PartsOfManager }

// SpreadsManager reports whether the children of the worker's manager are to run on all nodes. They aren't if the
// worker has replicated files, which only one node can use.
func (w *Worker) SpreadsManager() bool {
	return w.config.WorkerParts == PartsOfManager && !w.HasReplicatedPaths()
}

// HasReplicatedPaths reports whether any of the worker's files are replicated, or are about to be.
func (w *Worker) HasReplicatedPaths() bool {
	return len(w.Files.Wanted) > 0 || len(w.Files.InForce) > 0
}

// changePartsSetting restarts the worker after the setting worker_parts has changed.
func (w *Worker) changePartsSetting() {
	if main := w.mainConsumer(); main != nil {
		main.Version++
		main.failedStarts = nil
		w.stopSupervisingPartsFrom(FromSetting)
		w.stopSupervisingPartsFrom(FromManager)
		w.addRanges()
	}
}

// addRanges creates the parts that the setting worker_parts asks for.
func (w *Worker) addRanges() {
	ranges, _ := ParseRanges(w.config.WorkerParts) // a setting that can't be parsed asks for none
	for _, shards := range ranges {
		if part := w.addConsumer(PartConsumer(shards), shards); part != nil {
			w.supervise(part, FromSetting)
		}
	}
}

// supervise makes supervisors start a part, with the worker's newest version.
func (w *Worker) supervise(part *Consumer, source PartSource) {
	if !part.IsSupervised() {
		part.Turn = Turn{Version: w.mainConsumer().Version, Release: w.Releases.Current}
		part.Version++ // a copy from before is replaced
	}
	part.Source = source
}

// stopSupervisingPartsFrom does stopSupervising for each part that a source has asked for.
func (cs *consumers) stopSupervisingPartsFrom(source PartSource) {
	for _, part := range cs.workerParts() {
		if part.Source == source {
			part.stopSupervising()
		}
	}
}

// stopSupervising makes supervisors end the copies that they have started for a part, and start no more of them.
func (c *Consumer) stopSupervising() {
	c.Source = NotSupervised
	c.Launch = ""
	c.Turn = Turn{}
	c.remove(func(cp *Copy) bool { return cp.State == CopyOffered })
}

// hasSource reports whether any part has a source.
func (cs *consumers) hasSource(source PartSource) bool {
	return slices.ContainsFunc(cs.workerParts(), func(part *Consumer) bool { return part.Source == source })
}

// dropLapsedSources ends the parts whose source is gone.
func (w *Worker) dropLapsedSources() {
	if !w.SpreadsManager() && w.hasSource(FromManager) {
		w.stopSupervisingPartsFrom(FromManager)
		w.mainConsumer().Version++ // the next manager forks its children itself
	}
	for _, part := range w.workerParts() {
		if part.Source == FromSupervisor && len(part.Copies) == 0 {
			part.stopSupervising()
		}
	}
}

// LaunchPart says that a manager wants a child process for some shards, or no longer wants it. The parts that share
// guilds with the new part are ended.
//
// Guard: Manager is the main consumer's active copy, and Seq is above that of its last LaunchPart for these shards.
type LaunchPart struct {
	Bot          string
	Manager, Seq uint64
	Shards       ShardList
	// Launch becomes WorkerPart.Launch. If it is "", the part is ended. A part that runs with another launch is
	// restarted when its turn comes.
	Launch string
	// Replaces restarts the part at once.
	Replaces bool
}

func (c *LaunchPart) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Manager)
	x.uint(&c.Seq)
	c.Shards.wire(x)
	x.string(&c.Launch)
	x.bool(&c.Replaces)
}

func (c *LaunchPart) apply(s *State) Result {
	ref := ConsumerRef{Bot: c.Bot, Consumer: WorkerConsumer}
	return ref.change(s, func(b *Bot, main *Consumer) Result {
		manager, _ := main.Active()
		switch {
		case manager.ID != c.Manager || !manager.IsManager || !b.SpreadsManager():
			return noCopy
		case c.Shards.IsZero() || len(c.Launch) > MaxLaunch:
			return refused("the arguments and the variables that a manager adds for a child are limited to 64 KiB")
		}
		part := b.addConsumer(PartConsumer(c.Shards), c.Shards)
		if part == nil {
			return errTooManyParts
		}
		if part.launchedBy != c.Manager || part.launchSeq < c.Seq {
			part.launchedBy = c.Manager
			part.launchSeq = c.Seq
			c.launch(s, b, part, &manager)
		}
		return Result{}
	})
}

var errTooManyParts = refused("a worker is limited to 255 parts; give each process more shards, and adjacent ones")

func (c *LaunchPart) launch(s *State, b *Bot, part *Consumer, manager *Copy) {
	if c.Launch == "" {
		part.stopSupervising()
		return
	}
	// The child has its manager's code, even if a newer release is on its way through the other parts.
	managersTurn := Turn{Version: manager.Version, Release: manager.Release}
	if !b.hasSource(FromManager) {
		b.mainConsumer().Turn = managersTurn
	}
	for _, other := range b.workerParts() {
		if other != part && other.Source == FromManager && other.Shards.Overlaps(c.Shards) {
			other.stopSupervising()
		}
	}
	switch {
	case !part.IsSupervised():
		b.supervise(part, FromManager)
		part.Turn = managersTurn
		if s.hasRules(rulesRelaunch) { // like a new part it has no offers, and mustn't take the first that comes
			part.Supervisor = 0
		}
	case c.Replaces:
		part.Version++
	case part.Launch != c.Launch:
		part.Turn.Again = true
	}
	part.Launch = c.Launch
}

// admitToPart is admit for an offer that names shards.
func (c *Offer) admitToPart(s *State, b *Bot) Result {
	if !s.hasRules(RulesParts) {
		return needsRules(RulesParts)
	}
	if c.Consumer != PartConsumer(c.Shards) {
		return refused("the name of the part doesn't match its shards")
	}
	if b.Config.HasRanges() {
		return refused("the setting worker_parts decides which shards the program has")
	}
	main := b.addConsumer(WorkerConsumer, ShardList{})
	if main == nil {
		return errTooManyParts
	}
	isChild := c.Parent != 0
	if parent, _ := main.Copy(c.Parent); isChild && !parent.isRunning() {
		return noCopy
	}
	part := b.addConsumer(c.Consumer, c.Shards)
	if part == nil {
		return errTooManyParts
	}
	if isChild {
		b.stopSupervisingPartsFrom(FromManager) // the program starts its children itself now
	} else if !part.IsSupervised() {
		b.supervise(part, FromSupervisor)
	}
	return Result{}
}
