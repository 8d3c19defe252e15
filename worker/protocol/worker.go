package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// WorkerCopy is one run of a worker's program: a tree of processes that a Supervisor has started. Its exported fields
// never change. The package comment lists its components.
type WorkerCopy struct {
	copyBase
	// Standby means that the copy was started as a standby. It stays true after the copy has taken over.
	Standby bool
	// Release is the number of the release whose code the copy runs; 0 for the code in the supervisor's own folder.
	Release uint64
	// Files are the paths that are replicated at the copy's start.
	Files []string
	// IsNodesOwn means that the node's own supervisor runs the copy, so that its files can be replicated.
	IsNodesOwn bool
	// Shards are those of the copy's part, and the zero value if the copy belongs to no part.
	Shards fsm.ShardList
	// Spreads means that the program's manager, if it has one, is to have the nodes start its children.
	Spreads bool
	// MatchByOrder is link.Settings.MatchByOrder.
	MatchByOrder bool
	// RemoteHost names the copy's supervisor if that is a `botnode run`, and is empty for the node's own.
	RemoteHost string

	supervisor *Supervisor
	settings   link.Settings

	addons       addons
	delivery     delivery
	ownChanges   ownChanges
	absence      absence
	interactions interactionRuns
	life         lifecycle
	voice        voiceJoins
	family       family
	autoRestart  autoRestart
	lingering    lingering
	requests     requests
	quietWait    quietWait
	handover     handover
	findings     findings
	trial        trial
	canary       canary

	// describeCall is the last proposal of reportDescription.
	describeCall *Call
}

var _ Copy = (*WorkerCopy)(nil)

// component is what the larger components of a WorkerCopy have in common. They reach each other through copy.
type component struct {
	*copyBase
	copy       *WorkerCopy
	supervisor *Supervisor
	settings   *link.Settings
	addons     *addons
}

// startWorker starts the copy that an offerer has offered. record is the copy's record in the replicated state.
func (h *Host) startWorker(o *offerer, state *fsm.State, record *fsm.Copy) {
	if h.closed {
		h.Forget(record.ID)
		return
	}
	s := o.supervisor
	b := state.Bot(o.ref.Bot)
	consumer := consumerOf(state, o.ref)
	c := h.newWorker(s, o.ref, record.ID, o.settings)
	c.Standby = record.Standby
	c.Release = record.Release
	c.Files = s.replicatedPaths(state)
	c.IsNodesOwn = !s.isRemote()
	c.Spreads = !consumer.IsPart() && b.SpreadsManager() && !s.keepsOneCursor
	c.setShards(consumer.Shards)
	s.copies = append(s.copies, c)
	h.emit(Start{Copy: c, Supervisor: s.conn, User: s.botUser, Part: describePart(b, consumer)})
}

// newWorker adds a copy whose processes a supervisor has, or is about to start.
func (h *Host) newWorker(s *Supervisor, ref fsm.ConsumerRef, id uint64, settings link.Settings) *WorkerCopy {
	c := &WorkerCopy{
		copyBase:     newCopyBase(h, ref, id),
		MatchByOrder: settings.MatchByOrder,
		supervisor:   s,
		settings:     settings,
	}
	shared := component{copyBase: &c.copyBase, copy: c, supervisor: s, settings: &c.settings, addons: &c.addons}
	c.delivery = delivery{component: shared}
	c.ownChanges = ownChanges{component: shared}
	c.absence = absence{component: shared}
	c.interactions = interactionRuns{component: shared}
	c.life = lifecycle{
		component: shared, processes: processes{state: processesStarted}, startup: startup{beganAt: h.at.Now},
	}
	c.voice = voiceJoins{component: shared}
	c.family = family{component: shared}
	c.autoRestart = autoRestart{component: shared}
	c.lingering = lingering{component: shared}
	if s.isRemote() {
		c.RemoteHost = s.settings.Name
	}
	h.workers = append(h.workers, c)
	return c
}

func (c *WorkerCopy) setShards(shards fsm.ShardList) {
	c.Shards = shards
	c.connections.ofPart = shards
}

// describePart returns what a supervisor has to know to start a consumer's copy, or nil if the consumer is no part.
func describePart(b *fsm.Bot, consumer *fsm.Consumer) *link.Part {
	if !consumer.IsPart() {
		return nil
	}
	part := &link.Part{Shards: consumer.Shards.IDs, Total: consumer.Shards.Total, Launch: consumer.Launch}
	if consumer.Source == fsm.FromSetting {
		ranges, _ := fsm.ParseRanges(b.Config.WorkerParts) // the part exists because the setting was parsed
		part.Count = len(ranges)
		part.Number = slices.IndexFunc(ranges, consumer.Shards.Overlaps)
	}
	return part
}

func (c *WorkerCopy) step(state *fsm.State) {
	c.family.followParent()
	c.life.noteServingPredecessor(state)
	if c.isServing() {
		c.serve(state)
	}
	if c.isServing() {
		c.findings.report(c.host, c.Ref, c.ID)
		c.reportPort()
		c.reports.send(c.host, c.ack)
		return
	}
	for !c.life.staysInPhase(state) {
		c.life.nextPhase(state)
	}
}

// serve is the step of a copy that has no reason to stop yet. Any of the checks may halt the copy.
func (c *WorkerCopy) serve(state *fsm.State) {
	v, goesOn := c.look(state)
	if !goesOn {
		return
	}
	c.delivery.unlistLongRuns()
	c.delivery.readPage(&v)
	if tookOver := c.status.update(&v.me, v.bot.LastPos, c.now()); tookOver {
		c.absence.noteTakeover(&v)
		c.voice.sendWaitingJoins(v.bot)
		c.continueTrial(v.bot)
	}
	c.voice.joinAfterGhosts(v.bot)
	c.checkTrial(&v)
	c.checkCanary(&v)
	c.checkHandover(&v)
	c.followOverlapSetting()
	c.life.checkLoading()
	c.autoRestart.check(&v)
	c.checkQuietWait(&v)
	c.delivery.followAllow(&v)
	c.absence.observe(&v)
	more := false
	if !c.life.login.hasUnexplainedClose() {
		more = c.follow(&v)
	}
	c.ownChanges.step(&v)
	c.absence.reportCount(&v)
	c.delivery.lowerUnusedAllowance(&v)
	c.interactions.awaited.committedSeq = v.me.Awaited().Seq
	c.interactions.updateAwaited()
	c.life.checkUnexplainedClose()
	c.life.checkBlocked(&v)
	c.lingering.check(&v)
	c.reportDescription(&v)
	c.life.checkStartup(&v)
	c.life.checkDrain(&v, more)
	if more {
		c.host.stepAgain()
	}
}

// follow gives the copy its next events, and reports whether there is more to read.
func (c *WorkerCopy) follow(v *view) (more bool) {
	if c.lingering.isLingering() && c.cursor.isFollowing() {
		return c.lingering.follow(v)
	}
	tookEvents := !c.cursor.takesNoMore
	more = c.delivery.follow(v)
	if hasJustBeenReplaced := tookEvents && c.cursor.takesNoMore; hasJustBeenReplaced {
		c.lingering.beginIfAllowed(v)
	}
	return more
}

// ack returns the copy's progress.
func (c *WorkerCopy) ack() *fsm.Ack {
	policy := c.delivery.rerunPolicy()
	countsAsFinished := func(e *Event) bool { return policy.isLastRun(e) || c.lingering.leavesToDelegate(e) }
	ack := c.progress(c.readAsOwner(), countsAsFinished)
	ack.Awaited = c.interactions.awaited.report()
	return ack
}

// reportDescription keeps two facts in the replicated state up to date: what the copy lingers for, which the status
// shows, and whether the nodes should defer the copy's interactions.
func (c *WorkerCopy) reportDescription(v *view) {
	if !c.host.committed(c.describeCall) {
		return
	}
	cmd := fsm.DescribeCopy{ConsumerRef: c.Ref, ID: c.ID, Lingers: c.lingering.staysFor, Defers: c.settings.Defer}
	if cmd.Changes(v.consumer, &v.me) {
		c.describeCall = c.host.propose(new(cmd))
	}
}

// anyOther reports whether match is true for another copy of the same consumer at this node.
func (c *WorkerCopy) anyOther(match func(*WorkerCopy) bool) bool {
	return slices.ContainsFunc(c.host.workers, func(other *WorkerCopy) bool {
		return other != c && other.Ref == c.Ref && match(other)
	})
}

// NoteLogin records that the program has sent an IDENTIFY, which may have to wait for the bot's sessions.
func (c *WorkerCopy) NoteLogin() {
	c.life.processes.noteContact()
	c.life.startup.hasSentLogin = true
}

// Serves implements Copy. A copy without an add-on gets its connections only when it has taken over.
func (c *WorkerCopy) Serves() (serves, standby bool) {
	serves = c.status.hasServed || !c.addons.reportEvents()
	return serves, c.Standby && !serves
}

// isWaitingStandby reports whether the copy is a standby that has not taken over.
func (c *WorkerCopy) isWaitingStandby() bool { return c.Standby && !c.status.hasServed }
