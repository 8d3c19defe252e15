package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/operator/setting"
)

// This file decides on which node a worker runs. Its home node is the one that its placement prefers most.
// docs/design/placement.md gives the reasons for the rules.

// Home is what the state remembers of where a worker has run. It is used from RulesHome on.
type Home struct {
	// IsReturning means that a fail-back has begun. Returns counts the fail-backs.
	IsReturning bool
	Returns     RecentMoves
	// Pin is the id of the node that `botnode takeover` has pinned the worker to, or "".
	Pin  string
	Port Port

	// failedMoves has the preferred nodes that couldn't run the program. The slice is never changed in place.
	failedMoves []FailedMove
	// ranWell is where the program has last worked, or the zero value if it has since failed there too.
	ranWell run
	// earlyCrashes counts the short-lived copies after which the worker has stayed on its present node.
	earlyCrashes uint64
}

// run names a node by its id, and a release that has run there.
type run struct {
	node    string
	release uint64
}

func runOf(cp *Copy) run { return run{cp.Node.ID, cp.Release} }

// FailedMove says that a supervisor couldn't run a release that had just worked on another node.
type FailedMove struct {
	Node                NodeRef
	Supervisor, Release uint64
	Why                 string
}

func (f *FailedMove) isAt(cp *Copy) bool { return f.Node == cp.Node && f.Supervisor == cp.Supervisor }

func (h *Home) forgetFailedMoves(match func(FailedMove) bool) {
	h.failedMoves = slices.DeleteFunc(slices.Clone(h.failedMoves), match)
}

// FailedMoves returns the failures for which nodes are avoided. Another release gives those nodes another try, but only
// once it serves. If its first start failed on such a node, it would be rolled back, and no deploy could succeed.
func (w *Worker) FailedMoves() []FailedMove {
	rs := &w.Releases
	return slices.DeleteFunc(slices.Clone(w.Home.failedMoves), func(f FailedMove) bool {
		return f.Release != rs.Current && rs.inState(rs.Current, ReleaseStarting) == nil
	})
}

func (x reconciler) isAtFailedMove(cp *Copy) bool {
	return x.isWorker() && slices.ContainsFunc(x.b.FailedMoves(), func(f FailedMove) bool { return f.isAt(cp) })
}

func (x reconciler) followsHomeRules() bool { return x.isWorker() && x.s.hasRules(RulesHome) }

// groupOfNode returns the rank of a node by the operator's orders. Lower groups are preferred.
func (x reconciler) groupOfNode(id string) int {
	if x.isWorker() && id == x.b.Home.Pin {
		return -1
	}
	return x.placement.Group(id)
}

// group is groupOfNode for a copy, except that a node to which a move has failed comes after all others.
func (x reconciler) group(cp *Copy) int {
	if x.isAtFailedMove(cp) {
		return len(x.placement.Prefer) + 1
	}
	return x.groupOfNode(cp.Node.ID)
}

// betterPlaced returns the offered or starting copy of the lowest group, if that is lower than the group of current.
func (x reconciler) betterPlaced(current *Copy) (best *Copy) {
	if x.bringsFiles(current) { // the next copy would start at the same node
		return nil
	}
	if !x.movesWithMain() {
		if offer := x.bestOffer(current, false); offer != nil && x.hasFailedToStart(offer) {
			return nil // see gainOfMove
		}
	}
	handicapAt := func(cp *Copy) handicap { return x.s.handicapOf(x.b.nodeOf(cp)) }
	bestGroup := x.group(current)
	for i := range x.Copies {
		cp := &x.Copies[i]
		maySucceed := cp.State < CopyActive && !cp.Standby && !cp.IsPaused && !x.hasFailedToStart(cp)
		if maySucceed && x.group(cp) < bestGroup && x.mayStart(cp) && handicapAt(cp) <= handicapAt(current) {
			best = cp
			bestGroup = x.group(cp)
		}
	}
	return best
}

// isOrderedTo reports whether an operator has asked for the node of the copy next since current was started.
func (x reconciler) isOrderedTo(current, next *Copy) bool {
	return next.Node.ID == x.b.Home.Pin || current.Placement != x.b.Config.Placement
}

// movesNow reports whether a copy is to be replaced now by one on a preferred node.
func (x reconciler) movesNow(current *Copy) bool {
	next := x.betterPlaced(current)
	if next == nil {
		return false
	}
	isQuiet := !slices.ContainsFunc(x.b.consumersThatMoveTogether(), (*Consumer).WaitsForQuiet)
	return x.isOrderedTo(current, next) || (x.b.Home.IsReturning && isQuiet)
}

// consumersThatMoveTogether returns the main consumer and, if replicated files bind them to one node, the parts. Other
// parts move one at a time: see rebalance.
func (w *Worker) consumersThatMoveTogether() []*Consumer {
	if w.HasReplicatedPaths() {
		return w.ofWorker
	}
	return w.ofWorker[:1]
}

func (x reconciler) movesWithMain() bool { return !x.IsPart() || x.b.HasReplicatedPaths() }

// partsMoveWithFiles reports whether all parts have to end, so that their files can move. x is the main consumer.
func (x reconciler) partsMoveWithFiles() bool {
	together := x.b.consumersThatMoveTogether()
	if !x.followsHomeRules() || !slices.ContainsFunc(together, (*Consumer).IsSupervised) {
		return false
	}
	return slices.ContainsFunc(together, func(c *Consumer) bool {
		part := x
		part.Consumer = c
		return nil != c.find(func(cp *Copy) bool {
			goesBack := hasBeenStarted(cp) && part.isAtFailedMove(cp) && part.betterPlaced(cp) != nil
			return goesBack || (cp.State >= CopyActive && part.movesNow(cp))
		})
	})
}

// mayFailBack reports whether a part may move to a preferred node without an operator's order.
func (x reconciler) mayFailBack() bool {
	if x.followsHomeRules() {
		return x.b.Home.IsReturning
	}
	return x.b.Config.Failback
}

// ReturnsIfNeeded reports whether a worker that needs its home node returns there even without the setting failback.
// The leader judges that need, so that a later version can know of more needs without new rules.
func (s *State) ReturnsIfNeeded(b *Bot) bool {
	return s.hasRules(rulesNeededHome) && setting.Of(b.Config.Settings, "failback_if_needed").Bool()
}

func (s *State) mayReturn(b *Bot) bool { return b.Config.Failback || s.ReturnsIfNeeded(b) }

// returnTarget returns the node to which a fail-back would move the worker or one of its parts, or no node.
func (x reconciler) returnTarget() NodeRef {
	if !x.s.mayReturn(x.b) || x.b.Releases.Next != 0 { // a deploy is about to restart the worker anyway
		return NodeRef{}
	}
	for _, x.Consumer = range x.b.ofWorker {
		for i := range x.Copies {
			cp := &x.Copies[i]
			if cp.State < CopyActive || isChild(cp) {
				continue
			}
			if next := x.betterPlaced(cp); next != nil && !x.s.HasSlowDisk(next.Node.ID) {
				return next.Node
			}
		}
	}
	return NodeRef{}
}

// endNeedlessMoves ends a pin to a node that is gone, drains or has fallen silent, and a fail-back that is done or has
// lost its target.
func (x reconciler) endNeedlessMoves() {
	isAtPin := func(cp *Copy) bool {
		return cp.Node.ID == x.b.Home.Pin && !x.losesItsNode(cp) && !x.s.node(cp.Node).Draining
	}
	if x.b.Home.Pin != "" && !x.b.AnyWorkerCopy(isAtPin) {
		x.b.Home.Pin = ""
	}
	if x.b.Home.IsReturning && x.returnTarget().None() {
		x.b.Home.IsReturning = false
	}
}

// ReturnTarget returns the node to which a ReturnWorker would move a bot's worker now, or no node.
func (s *State) ReturnTarget(b *Bot) NodeRef {
	main := b.mainConsumer()
	if main == nil || !s.mayReturn(b) || b.Home.IsReturning || !s.hasRules(RulesHome) {
		return NodeRef{}
	}
	x := newReconciler(s, b, main)
	isBeingReplaced := func(c *Consumer) bool { return c.find(hasBeenStarted) != nil && !x.isSettled(c) }
	if slices.ContainsFunc(b.ofWorker, isBeingReplaced) {
		return NodeRef{}
	}
	return x.returnTarget()
}

// ReturnWorker begins a worker's fail-back, which then waits for a quiet moment. The leader proposes it, since the
// state has no clock to tell for how long the node has been back.
//
// Guard: State.ReturnTarget returns the node of Returns.
type ReturnWorker struct {
	Bot     string
	Returns RecentMoves
}

func (c *ReturnWorker) wire(x codec) {
	x.string(&c.Bot)
	c.Returns.wire(x)
}

func (c *ReturnWorker) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if to := s.ReturnTarget(b); to.None() || to != c.Returns.To {
			return Result{Code: Old}
		}
		b.Home.IsReturning = true
		b.Home.Returns = c.Returns
		for _, consumer := range b.consumersThatMoveTogether() {
			if consumer.find(isChild) == nil { // a child's parent waits for it
				consumer.beginQuietWait(DefaultWait)
			}
		}
		return Result{}
	})
}

// pinWorker is the effect of `botnode takeover` on a bot's worker. to is "" to end the pin.
func (b *Bot) pinWorker(s *State, to string) {
	main := b.mainConsumer()
	if main == nil || !s.hasRules(RulesHome) {
		return
	}
	b.Home.Pin = to
	if to != "" {
		b.Home.Returns = RecentMoves{} // the worker doesn't leave because its home keeps failing
		b.retryFailedMoves()
	}
	main.reconcile(s, b)
}

// retryFailedMoves gives each node another try, because an operator has asked for it.
func (w *Worker) retryFailedMoves() {
	w.Home.failedMoves = nil
	w.mainConsumer().failedStarts = nil
}
