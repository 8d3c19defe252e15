package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
)

// partsBench plays three nodes with their supervisors, and the programs that they start.
type partsBench struct {
	*bench
	nodes   []NodeRef // those that are up
	folders WorkerSetup
	lastID  uint64
	// wantedChildren are the shards of the children that the program asks for at its next start. childrenOf has them
	// for each main copy that has started, and spreaders are those copies that leave the start to the supervisors.
	wantedChildren []ShardList
	childrenOf     map[uint64][]ShardList
	spreaders      map[uint64]bool
	// starts names the copies that have got ready, in that order.
	starts []string
	// ran has the positions of the events that a copy has reported as finished.
	ran map[uint64]bool
}

// newPartsBench has release 1 deployed, and nothing started yet. children is read like the setting worker_parts.
func newPartsBench(t *testing.T, setting, children string, folders WorkerSetup) *partsBench {
	b := &partsBench{
		bench: workerBench(t, ""), folders: folders,
		childrenOf: map[uint64][]ShardList{}, spreaders: map[uint64]bool{}, ran: map[uint64]bool{},
	}
	b.wantedChildren, _ = ParseRanges(children)
	b.configure(setting)
	for _, node := range []NodeRef{joe, mike, robert} {
		b.up(node)
		b.keepOffer(WorkerConsumer, node)
	}
	b.deploy()
	return b
}

func (b *partsBench) configure(setting string) {
	config := fmt.Appendf(nil, `{"intents":513,"catch_up_bytes":6000,"worker_parts":%q}`, setting)
	b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: config})
}

func (b *partsBench) up(node NodeRef) {
	b.must(&Up{Node: node}, setUp(node, b.folders))
	b.nodes = append(b.nodes, node)
}

func (b *partsBench) down(node NodeRef) {
	b.must(&Down{Node: node})
	b.nodes = slices.DeleteFunc(b.nodes, func(other NodeRef) bool { return other == node })
}

func (b *partsBench) restartAll() {
	b.must(&RestartConsumer{ConsumerRef: theWorker, Version: b.worker().Version + 1})
}

// propose applies a command twice, as after a lost answer.
func (b *partsBench) propose(cmd Command) {
	b.t.Helper()
	b.do(cmd)
	digest := b.state.Digest()
	if b.do(cmd); b.state.Digest() != digest {
		b.t.Fatalf("%T %+v: the repeat has changed the state to\n%s", cmd, cmd, b.describe())
	}
}

func (b *partsBench) describe() string {
	var text strings.Builder
	for _, c := range b.bot().ofWorker {
		fmt.Fprintf(&text, "%s: source %d, version %d, %+v, %+v:", c.Name, c.Source, c.Version, c.Turn, c.Progress)
		for _, cp := range c.Copies {
			fmt.Fprintf(&text, " %d %v at %s;", cp.ID, cp.State, cp.Where)
		}
		text.WriteString("\n")
	}
	return text.String()
}

func refOf(c *Consumer) ConsumerRef { return ConsumerRef{Bot: testBot, Consumer: c.Name} }

func labelOf(c *Consumer) string {
	if c.IsPart() {
		return c.Shards.String()
	}
	return "main"
}

func (b *partsBench) newOffer(consumer string, node NodeRef) *Offer {
	b.lastID++
	o := offer(b.lastID, node)
	o.Consumer = consumer
	return o
}

// supervise has a node install the releases and make the offers that it lacks.
func (b *partsBench) supervise(node NodeRef) {
	rs := &b.bot().Releases
	for _, number := range []uint64{rs.Current, rs.Previous, rs.Next} {
		if n, _ := b.bot().WorkerNode(node); number != 0 && n.Installs[number].State != InstallDone {
			b.install(number, InstallDone, node)
		}
	}
	b.keepOffer(WorkerConsumer, node)
	for _, part := range b.bot().workerParts() {
		if part.IsSupervised() {
			b.keepOffer(part.Name, node)
		}
	}
}

func (b *partsBench) keepOffer(consumer string, node NodeRef) {
	c, _ := b.bot().Consumer(consumer)
	if offered := c.find(func(cp *Copy) bool { return cp.Node == node && cp.State == CopyOffered }); offered == nil {
		b.propose(b.newOffer(consumer, node))
	} else if offered.IsPaused {
		b.propose(offer(offered.ID, node))
	}
}

// eachCopy calls f for each copy that has been started, and is still there when its turn comes.
func (b *partsBench) eachCopy(f func(*Consumer, Copy)) {
	for _, c := range b.bot().ofWorker {
		for _, listed := range slices.Clone(c.Copies) {
			if cp, _ := c.Copy(listed.ID); hasBeenStarted(&cp) {
				f(c, cp)
			}
		}
	}
}

// advance takes a copy's next step, if it has one.
func (b *partsBench) advance(c *Consumer, cp Copy) {
	if _, hasStarted := b.childrenOf[cp.ID]; !hasStarted && !c.IsPart() {
		b.childrenOf[cp.ID] = b.wantedChildren
		b.spreaders[cp.ID] = b.bot().SpreadsManager()
	}
	isManager := len(b.childrenOf[cp.ID]) > 0
	update := &UpdateCopy{ConsumerRef: refOf(c), ID: cp.ID}
	switch {
	case cp.State >= CopyDraining:
		update.State = CopyGone
		b.propose(update)
	case isManager && b.startChild(cp):
	case !isManager && cp.Intents == 0:
		b.propose(&BeginCopy{ConsumerRef: refOf(c), ID: cp.ID, Intents: uint64(discord.IntentsAll), Now: 2000})
	case cp.State == CopyStarting:
		update.State = CopyReady
		update.IsManager = isManager
		b.starts = append(b.starts, labelOf(c))
		b.propose(update)
	}
}

// startChild asks for one child that a manager lacks, and reports whether there was one.
func (b *partsBench) startChild(manager Copy) bool {
	for _, shards := range b.childrenOf[manager.ID] {
		part, _ := b.bot().Consumer(PartConsumer(shards))
		hasChild := part.find(func(cp *Copy) bool { return cp.Parent == manager.ID }) != nil
		mayLaunch := manager.State == CopyActive && b.bot().SpreadsManager()
		switch {
		case b.spreaders[manager.ID] && mayLaunch && part.launchedBy != manager.ID:
			b.propose(&LaunchPart{Bot: testBot, Manager: manager.ID, Seq: 1, Shards: shards, Launch: "{}"})
			return true
		case !b.spreaders[manager.ID] && !hasChild && !b.bot().Config.HasRanges():
			child := b.newOffer(PartConsumer(shards), manager.Node)
			child.Shards = shards
			child.Parent = manager.ID
			b.propose(child)
			return true
		}
	}
	return false
}

// work has a copy that serves finish those of its events that finishes picks, and report that.
func (b *partsBench) work(c *Consumer, cp Copy, finishes func() bool) {
	if !cp.Serves() || cp.IsManager || c.Watermark() == b.bot().LastPos {
		return
	}
	report := &Ack{ConsumerRef: refOf(c), ID: cp.ID, Progress: Progress{Read: b.bot().LastPos}, CaughtUp: true}
	for e := range b.bot().RetainedFrom(c.Watermark() + 1) {
		switch {
		case !c.Shards.HasGuild(e.Guild) || b.bot().WorkerHasFinished(e.Guild, e.Pos):
		case c.Owner(e.Pos) != cp.ID || !finishes():
			report.Open = append(report.Open, OpenEvent{Pos: e.Pos})
		case b.ran[e.Pos]:
			b.t.Fatalf("copy %d runs event %d a second time\n%s", cp.ID, e.Pos, b.describe())
		default:
			b.ran[e.Pos] = true
		}
	}
	b.propose(report)
}

// settle lets all supervisors and copies go on until nothing changes. It judges no canary.
func (b *partsBench) settle() {
	b.t.Helper()
	for range 200 {
		before := b.state.Digest()
		for _, node := range b.nodes {
			b.supervise(node)
		}
		b.eachCopy(b.advance)
		b.eachCopy(func(c *Consumer, cp Copy) { b.work(c, cp, func() bool { return true }) })
		b.eachCopy(b.reportQuiet)
		if b.state.Digest() == before {
			return
		}
	}
	b.t.Fatalf("the worker never comes to rest\n%s", b.describe())
}

func (b *partsBench) reportQuiet(c *Consumer, cp Copy) {
	if c.WaitsForQuiet() && cp.State == CopyActive {
		b.propose(&ReportUse{ConsumerRef: refOf(c), ID: cp.ID, Version: c.Version})
	}
}

// judge gives the verdict on the canary, and reports whether there is an active one.
func (b *partsBench) judge(failure string) bool {
	canary, _ := b.bot().Consumer(b.worker().Rollout.Canary)
	cp, isActive := canary.Active()
	if isActive {
		b.propose(&JudgeCanary{ConsumerRef: refOf(&canary), ID: cp.ID, Failure: failure})
	}
	return isActive
}

// crashPart makes the active copy of the part with a label crash.
func (b *partsBench) crashPart(label string) {
	b.eachCopy(func(c *Consumer, cp Copy) {
		if labelOf(c) == label && cp.State == CopyActive {
			b.propose(&UpdateCopy{ConsumerRef: refOf(c), ID: cp.ID, State: CopyStopping, Why: "killed"})
		}
	})
}

// wantActive settles, and compares one property of the active copies, in the order of their consumers.
func (b *partsBench) wantActive(property func(Copy) any, want string) {
	b.t.Helper()
	b.settle()
	b.throughSnapshot()
	var got []string
	for _, c := range b.bot().ofWorker {
		if cp, isActive := c.Active(); isActive {
			got = append(got, fmt.Sprint(property(cp)))
		}
	}
	if strings.Join(got, " ") != want {
		b.t.Fatalf("%v, want %s\n%s", got, want, b.describe())
	}
}

func placeOfCopy(cp Copy) any   { return cp.Where }
func releaseOfCopy(cp Copy) any { return cp.Release }

// wantStarts settles, and compares the copies that have got ready since the last call.
func (b *partsBench) wantStarts(want string) {
	b.t.Helper()
	b.settle()
	if got := strings.Join(b.starts, " "); got != want {
		b.t.Fatalf("started %q, want %q\n%s", got, want, b.describe())
	}
	b.starts = nil
}

// runningParts returns a bench whose parts all serve.
func runningParts(t *testing.T, setting, children string) *partsBench {
	b := newPartsBench(t, setting, children, emptyFolder)
	b.settle()
	b.starts = nil
	return b
}
