package fsm

import (
	"cmp"
	"slices"
)

// MaxExecs bounds the execs of a bot. The effects of commands depend on this value, so all nodes must have the same.
const MaxExecs = 16

// Exec is one run of an operator's command where the worker's code and files are: a `botnode exec`, or the migration of
// a deploy. The state records it, so that the files stay at its node until it has ended. docs/design/execs.md explains
// execs.
type Exec struct {
	ID      uint64 // random; for a migration, the ID of its release
	Node    NodeRef
	Release uint64
	Mode    ExecMode
}

// ExecMode says what becomes of the worker while an exec runs.
type ExecMode uint8

// The modes of an exec.
const (
	ExecBeside    ExecMode = iota // the worker goes on
	ExecAlone                     // the worker is stopped meanwhile
	ExecMigration                 // as ExecAlone, and a failure undoes the deploy and the writes to the files
)

// Execs returns the bot's execs, the oldest first.
func (w *Worker) Execs() []Exec { return slices.Clone(w.execs) }

// Exec returns an exec by its id, if it is at the given node.
func (w *Worker) Exec(id uint64, node NodeRef) (Exec, bool) {
	return w.findExec(func(e Exec) bool { return e.ID == id && e.Node == node })
}

// LoneExec returns the exec for which the worker is stopped.
func (w *Worker) LoneExec() (Exec, bool) {
	return w.findExec(func(e Exec) bool { return e.Mode != ExecBeside })
}

func (w *Worker) findExec(match func(Exec) bool) (Exec, bool) {
	if i := slices.IndexFunc(w.execs, match); i >= 0 {
		return w.execs[i], true
	}
	return Exec{}, false
}

// ExecWaits reports whether an exec has to wait for the end of the worker's copies, or for its release's install.
func (w *Worker) ExecWaits(e Exec) bool {
	obstacle, _ := w.execObstacle(e)
	return e.Mode != ExecBeside && (obstacle != NoObstacle || w.AnyWorkerCopy(hasBeenStarted))
}

// WhyExecEnds says why an exec's node has to end it now, or returns "". An exec beside the worker gives way to all that
// needs the files elsewhere, so that a forgotten shell holds up no deploy.
func (s *State) WhyExecEnds(b *Bot, e Exec) string {
	isOutdated := e.Release != b.Releases.Current
	node, _ := s.Node(e.Node.ID)
	worker, _ := b.Consumer(WorkerConsumer)
	obstacle, why := b.execObstacle(e)
	switch {
	case e.Mode == ExecMigration && isOutdated:
		return "its deploy was cancelled"
	case obstacle == FailedToInstall:
		return why
	case e.Mode != ExecBeside:
		return ""
	case isOutdated:
		return "another release has become the current one"
	case b.filesChangeWaits():
		return "the replicated files or their paths are being changed"
	case node.Draining && !worker.Stop.InForce: // a stopped worker doesn't move, so each new exec would come here
		return "its node is being drained"
	}
	return ""
}

// filesChangeWaits reports whether a put or a change of the paths waits until nothing uses the files.
func (w *Worker) filesChangeWaits() bool {
	_, blocked := w.PathsBlocked()
	pathsWait := w.Files.PathsWait() && blocked == ""
	return pathsWait || w.Files.Put.Len() > 0
}

// ExecNode returns the node at which a new exec has to run, because the worker's files are there. Its result says why
// no exec can start now.
func (w *Worker) ExecNode(mode ExecMode) (NodeRef, Result) {
	return w.execNode(mode, func(n *WorkerNode) (ObstacleKind, string) { return n.obstacleFor(w.Releases.Current) })
}

// codeCheck says why a node lacks the code for an exec, or returns NoObstacle.
type codeCheck func(*WorkerNode) (ObstacleKind, string)

func (w *Worker) execNode(mode ExecMode, checkCode codeCheck) (NodeRef, Result) {
	if why := w.whyNoExec(mode); why != "" {
		return NodeRef{}, refused(why)
	}
	worker, _ := w.Consumer(WorkerConsumer)
	n := w.idleExecNode(&worker, checkCode)
	if len(w.execs) > 0 {
		n, _ = w.WorkerNode(w.execs[0].Node)
	}
	isActive := func(cp *Copy) bool { return cp.State == CopyActive }
	if cp := cmp.Or(w.findWorkerCopy(isActive), w.findWorkerCopy(hasBeenStarted)); cp != nil {
		n = w.nodeOf(cp)
		if n.Node.None() {
			return NodeRef{}, refused("the bot runs under `botnode run` on " + cp.Where + "; run the command there")
		}
		if mode == ExecBeside && cp.Release != w.Releases.Current {
			return NodeRef{}, refused("the bot is changing to another release; try again when that serves")
		}
	}
	if n.Node.None() {
		return NodeRef{}, refused("no node that is up has the bot's code and files; `botnode status` says why")
	}
	if !n.AcceptsDeploys {
		return NodeRef{}, refused("node " + n.Node.ID + " has the bot's files, and lacks --accept-deploys")
	}
	if _, why := checkCode(&n); why != "" {
		return NodeRef{}, refused("node " + n.Node.ID + " has the bot's files, but " + why)
	}
	return n.Node, Result{}
}

// whyNoExec says why a new exec has to wait for something else, or returns "".
func (w *Worker) whyNoExec(mode ExecMode) string {
	_, hasLone := w.LoneExec()
	switch {
	case w.Releases.awaitsMigration():
		return "a deploy's migration is due; try again when the deploy is over"
	case hasLone:
		return "the bot is stopped for another `botnode exec`; try again when that has ended"
	case mode == ExecAlone && len(w.execs) > 0:
		return "another `botnode exec` is running, so this one wouldn't be alone; try again when that has ended"
	case len(w.execs) >= MaxExecs:
		return "16 commands are running already; end one of them"
	case w.filesChangeWaits():
		return "the replicated files or their paths are being changed; try again in a moment"
	}
	return ""
}

// idleExecNode returns the node for an exec while no copy has been started, or an empty record. It prefers a node with
// an offer, since a silent node has none. Next it prefers that of the last supervisor, which also has the files that
// aren't replicated.
func (w *Worker) idleExecNode(worker *Consumer, checkCode codeCheck) (best WorkerNode) {
	bestRank := 0
	for _, n := range w.WorkerNodes() {
		filesObstacle, _ := w.Files.obstacle(&n)
		codeObstacle, _ := checkCode(&n)
		rank := 1
		switch {
		case filesObstacle != NoObstacle || codeObstacle != NoObstacle:
			continue
		case n.Supervisor == worker.Supervisor:
			rank = 4
		case n.Node.ID == w.Files.Node:
			rank = 3
		case n.AcceptsDeploys:
			rank = 2
		}
		hasOffer := w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Node == n.Node })
		if hasOffer {
			rank += 4
		}
		if rank > bestRank {
			best = n
			bestRank = rank
		}
	}
	return best
}

// filesAreInUse reports whether a copy or an exec may have the worker's files open.
func (x reconciler) filesAreInUse() bool {
	return x.b.AnyWorkerCopy(hasBeenStarted) || len(x.b.execs) > 0
}

// execHasFilesElsewhere reports whether an exec keeps a copy from starting, by using the replicated files at another
// node.
func (x reconciler) execHasFilesElsewhere(cp *Copy) bool {
	_, isElsewhere := x.b.findExec(func(e Exec) bool { return e.Node != cp.Node })
	return isElsewhere && x.hasFiles(cp)
}

// settleExecs gives a migration that is due to a node, once nothing uses the files. It reports whether the worker has
// to be stopped, for that migration or for another exec. Changes of the files have been settled before.
func (x reconciler) settleExecs() (stops bool) {
	x.takeBackMigration()
	if _, hasLone := x.b.LoneExec(); hasLone {
		return true
	}
	if !x.b.Releases.awaitsMigration() || x.WaitsForQuiet() {
		return false
	}
	// The migration runs where the new copy would start. If there is no such place yet, the old copy serves on.
	var offer *Copy
	for _, c := range x.b.ofWorker { // a supervisor that has shards of its own makes offers only for their part
		offer = cmp.Or(offer, newReconciler(x.s, x.b, c).bestOffer(nil, false))
	}
	if offer != nil && !x.filesAreInUse() {
		x.b.assignMigration(offer.Node)
	}
	return offer != nil
}

// takeBackMigration frees a migration that hasn't begun, if its node no longer offers to start the worker.
func (x reconciler) takeBackMigration() {
	e, _ := x.b.LoneExec()
	isOffer := func(cp *Copy) bool { return cp.Node == e.Node && !x.losesItsNode(cp) }
	if x.s.MayMoveExec(x.b, e) && !x.b.AnyWorkerCopy(isOffer) {
		x.b.removeExec(e)
	}
}

// MayMoveExec reports whether an exec is a migration that goes to another node when its own has no offer left.
func (s *State) MayMoveExec(b *Bot, e Exec) bool {
	return e.Mode == ExecMigration && !b.migrationHasBegun && s.hasRules(rulesMigrationMoves)
}

// dropExecs removes the execs at node processes that are gone. The caller has to reconcile the worker afterwards.
func (w *Worker) dropExecs(gone func(NodeRef) bool, why string) {
	for _, e := range w.Execs() {
		if !gone(e.Node) {
			continue
		}
		w.removeExec(e)
		if e.Mode == ExecMigration && w.migrationHasBegun { // one that hasn't begun is given to another node
			w.failMigration(e, "interrupted: "+why)
		}
	}
}

func (w *Worker) removeExec(e Exec) {
	w.execs = slices.DeleteFunc(w.execs, func(other Exec) bool { return other == e })
}

// ExecRef names an exec in a command.
type ExecRef struct {
	Bot  string
	ID   uint64
	Node NodeRef
}

func (c *ExecRef) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.ID)
	x.ref(&c.Node)
}

var noExec = Result{Code: Old, Msg: "the cluster has given the command up"}

// StartExec records a `botnode exec` in the current release. The node that is to run the exec proposes it.
//
// Guard: Bot.ExecNode returns that node. A late repeat may bring back an exec that has ended. That runs nothing,
// because a node removes the execs that the state lists for it and that it doesn't know.
type StartExec struct {
	ExecRef
	// Alone stops the worker until the exec has ended.
	Alone bool
}

func (c *StartExec) wire(x codec) {
	c.ExecRef.wire(x)
	x.bool(&c.Alone)
}

func (c *StartExec) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if _, repeat := b.Exec(c.ID, c.Node); repeat {
			return Result{}
		}
		mode := ExecBeside
		if c.Alone {
			mode = ExecAlone
		}
		node, res := b.ExecNode(mode)
		if res.Code != OK {
			return res
		}
		return b.addExec(Exec{ID: c.ID, Node: c.Node, Release: b.Releases.Current, Mode: mode}, node)
	})
}

// addExec records an exec, if it is at the node that has the worker's files.
func (w *Worker) addExec(e Exec, withFiles NodeRef) Result {
	if e.Node != withFiles {
		return Result{Code: Conflict, Msg: "the bot has moved to node " + withFiles.ID + " meanwhile; try again"}
	}
	w.execs = append(w.execs, e)
	return Result{}
}

// EndExec records that no process of an exec is left, and that its writes are committed. For a migration it decides
// whether the deploy goes on. The leader proposes it with a Failure for a node that has stopped responding.
//
// Guard: the state has the exec at that node.
type EndExec struct {
	ExecRef
	// Failure says why a migration has failed, and is "" after a success.
	Failure string
}

func (c *EndExec) wire(x codec) {
	c.ExecRef.wire(x)
	x.string(&c.Failure)
}

func (c *EndExec) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		e, ok := b.Exec(c.ID, c.Node)
		if !ok {
			return noExec
		}
		b.removeExec(e)
		if e.Mode == ExecMigration {
			b.endMigration(s, e, c.Failure)
		}
		return Result{}
	})
}
