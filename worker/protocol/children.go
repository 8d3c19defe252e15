package protocol

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A program may start a process for each of its shards, as a ShardingManager does. Such a process is a child: a copy of
// the part that has its shards, with its own position in the journal, its own crashes and its own key. The copy that
// the supervisor has started is then the parent, and gets no events. The program starts and restarts the children, and
// the supervisor signals them together with the parent. docs/design/parts.md has the reasons.

// childExitWait is how long a child that has to end alone may take. After that its link is closed, which ends it too.
const childExitWait = 10 * time.Second

// family is what a copy knows of its parent or of its children.
type family struct {
	parent   *WorkerCopy
	children []*WorkerCopy
	// isManager means that the copy leaves all events to parts: it has had a child, or its manager is spread.
	isManager bool
	// abandoned are the parts whose children have ended without the program's wish, and haven't come back.
	abandoned []abandonedPart
	// lastWords is how a child has said that its process is ending.
	lastWords exit
}

type abandonedPart struct {
	shards fsm.ShardList
	since  Time
}

func (c *WorkerCopy) isChild() bool { return c.family.parent != nil }

func (c *WorkerCopy) anyChild(match func(*WorkerCopy) bool) bool {
	return slices.ContainsFunc(c.family.children, match)
}

// runsEvents reports whether the copy has taken over, and hasn't begun to stop.
func (c *WorkerCopy) runsEvents() bool { return c.status.hasServed && c.isServing() }

// OfferChild returns the command that records the process of a hello as a child of this copy, or nil if the process
// belongs to this copy itself. The caller commits the command, and then calls StartChild.
func (c *WorkerCopy) OfferChild(state *fsm.State, hello link.Message) *fsm.Offer {
	shards, err := fsm.NewShardList(hello.Shards, hello.TotalShards)
	isAble := err == nil && hello.Lacks == "" && state.Rules >= fsm.RulesParts
	if !isAble || !c.mayBeManager() || !c.isServing() {
		return nil
	}
	c.becomeManager()
	return &fsm.Offer{
		ConsumerRef: fsm.ConsumerRef{Bot: c.Ref.Bot, Consumer: fsm.PartConsumer(shards)}, Shards: shards, Parent: c.ID,
		Copy: fsm.Copy{
			ID: c.host.NewID(), Node: c.host.Self, Supervisor: c.settings.Supervisor, Where: c.settings.Name,
		},
	}
}

// mayBeManager reports whether the copy may leave its events to parts.
func (c *WorkerCopy) mayBeManager() bool {
	hasOwnEvents := c.cursor.isSet() || c.reports.wantedState >= fsm.CopyReady
	isMain := c.Ref.Consumer == fsm.WorkerConsumer
	return c.family.isManager || (isMain && !hasOwnEvents && !c.supervisor.keepsOneCursor)
}

func (c *WorkerCopy) becomeManager() {
	c.family.isManager = true
	c.login = login{} // a script may have logged in and out before
	c.processes.noteContact()
}

// StartChild takes the result of the command from OfferChild, and returns the child. It returns nil if the process
// can't be a child, and has to end.
func (c *WorkerCopy) StartChild(offer *fsm.Offer, result fsm.Result) *WorkerCopy {
	h := c.host
	if result.Code == fsm.Refused {
		c.keepOneCursor(result.Msg)
	}
	if result.Code != fsm.OK || !c.isServing() || h.closed {
		h.Forget(offer.Copy.ID)
		return nil
	}
	child := h.newWorker(c.supervisor, offer.ConsumerRef, offer.Copy.ID, c.settings)
	child.Standby = c.Standby
	child.Release = c.Release
	child.Files = c.Files
	child.setShards(offer.Shards)
	child.family.parent = c
	c.family.children = append(c.family.children, child)
	c.family.abandoned = slices.DeleteFunc(c.family.abandoned, func(p abandonedPart) bool {
		return p.shards.Overlaps(offer.Shards)
	})
	return child
}

// keepOneCursor restarts a program whose processes don't fit the parts, as when one process has a client for each of
// several shards. From then on, all processes of the supervisor's copies share one position in the journal.
func (c *WorkerCopy) keepOneCursor(why string) {
	if c.isChild() {
		c = c.family.parent
	}
	if c.isServing() {
		c.supervisor.keepsOneCursor = true
		c.host.emit(PartsGivenUp{Copy: c.ID, Why: why})
		c.askedToDrain = true
	}
}

// followParent stops a child whose parent stops.
func (c *WorkerCopy) followParent() {
	parent := c.family.parent
	if parent == nil || parent.isServing() {
		return
	}
	if parent.shutdown.blamesProgram() { // one of the child's events may have caused that, through a message
		c.halt(causeFault, "the process that started it has ended")
	} else {
		c.halt(causeOutside, "")
	}
	if parent.processes.haveEnded() {
		c.processesExited(parent.processes.exit, causeOutside)
	}
}

// checkChildren proposes fsm.CopyReady for a parent whose children can take over. It stops a parent whose program
// doesn't replace a child that has ended, as a shell doesn't: only a new start brings that child's shards back.
func (c *WorkerCopy) checkChildren(v *view) {
	if c.status.state == fsm.CopyStarting && c.childrenCanTakeOver(v) {
		c.expectEarlierParts(v)
		c.proposeManagerReady()
	}
	limit := millis(c.settings.StartTimeoutMS)
	for _, p := range c.family.abandoned {
		if limit > 0 && c.status.state != fsm.CopyDraining && c.host.due(max(p.since, c.startup.beganAt)+limit) {
			why := fmt.Sprintf("the program has had no process for shards %v for %v", p.shards, limit)
			c.halt(causeMissingChild, why)
		}
	}
}

// expectEarlierParts is called when a parent gets ready. A new release has to start a process for each part that the
// worker has had, or it fails its trial. Any other program may have only some shards on purpose.
func (c *WorkerCopy) expectEarlierParts(v *view) {
	if !c.trial.releaseInDoubt || c.reports.wantedState >= fsm.CopyReady {
		return
	}
	for _, part := range v.bot.PartsInUse() {
		if !c.anyChild(func(child *WorkerCopy) bool { return child.Shards.Overlaps(part.Shards) }) {
			c.family.abandoned = append(c.family.abandoned, abandonedPart{part.Shards, c.now()})
		}
	}
}

func (c *WorkerCopy) proposeManagerReady() {
	if c.isServing() {
		ready := &fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyReady, IsManager: true}
		c.reports.raiseState(c.host, ready)
	}
}

// childrenCanTakeOver reports whether any child is ready. If another copy is active, the children have to be ready for
// all shards, or for all parts that the other copy's children have.
func (c *WorkerCopy) childrenCanTakeOver(v *view) bool {
	var ready fsm.ShardList
	var readyParts []string
	for _, child := range c.family.children {
		if child.isServing() && child.status.state >= fsm.CopyReady {
			ready = ready.With(child.Shards)
			readyParts = append(readyParts, child.Ref.Consumer)
		}
	}
	active, hasActive := v.consumer.Active()
	if ready.IsZero() || !hasActive {
		return !ready.IsZero()
	}
	hasSameParts := active.IsManager
	v.bot.WorkerConsumers(func(part *fsm.Consumer) {
		if _, serves := part.Active(); serves && part.IsPart() && !slices.Contains(readyParts, part.Name) {
			hasSameParts = false
		}
	})
	return hasSameParts || len(ready.IDs) == ready.Total
}

// childLinkEnded records that a child's process has ended.
func (c *WorkerCopy) childLinkEnded() {
	e := c.family.lastWords
	if e.description == "" {
		e.description = "the process was killed, or has ended without a word"
	}
	c.processesExited(e, causeFault)
}

// endChild ends the process of a child that has stopped. If the parent is about to stop too, the child waits for the
// parent's signal, because the program would start another child in its place.
func (c *WorkerCopy) endChild() {
	parent := c.family.parent
	if !parent.isServing() || parent.status.isDraining() {
		return
	}
	if c.shutdown.cause == causeRemoved || c.host.due(c.shutdown.since+childExitWait) {
		c.addons.closeAll(c.host)
		c.childLinkEnded()
		return
	}
	isEndingByItself := c.processes.gotSIGTERM || c.login.isLoggedOut()
	if !isEndingByItself && !c.processes.toldToStop {
		c.processes.toldToStop = true
		c.addons.sendAll(c.host, link.OpStop)
	}
}

// leaveFamily is called when the host is done with a child.
func (c *WorkerCopy) leaveFamily() {
	f := &c.family.parent.family
	f.children = slices.DeleteFunc(f.children, func(other *WorkerCopy) bool { return other == c })
	hasManager := len(c.family.parent.addons.links) > 0
	programHasEndedIt := hasManager && c.processes.gotSIGTERM && !c.processes.toldToStop
	isReplaced := c.family.parent.anyChild(func(other *WorkerCopy) bool { return other.Shards.Overlaps(c.Shards) })
	if !programHasEndedIt && !isReplaced {
		f.abandoned = append(f.abandoned, abandonedPart{c.Shards, c.now()})
	}
}

// servesOn reports whether a copy that drains without a successor still takes new events. A child does so as long as
// any child of its parent does, since its successor can't start before all of them have ended.
func (c *WorkerCopy) servesOn() bool {
	if !c.isChild() || !c.family.parent.status.isDraining() {
		return c.drain().servesOn()
	}
	return c.family.parent.anyChild(func(child *WorkerCopy) bool {
		return child.runsEvents() && child.status.isDraining() && child.drain().servesOn()
	})
}

// StartsParts records that the program's manager has the nodes start its children, and reports whether it may.
func (c *WorkerCopy) StartsParts() bool {
	if !c.Spreads || !c.mayBeManager() {
		return false
	}
	c.becomeManager()
	c.proposeManagerReady()
	return c.isServing()
}
