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
	component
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

func (f *family) anyChild(match func(*WorkerCopy) bool) bool {
	return slices.ContainsFunc(f.children, match)
}

// runsEvents reports whether the copy has taken over, and hasn't begun to stop.
func (c *WorkerCopy) runsEvents() bool { return c.status.hasServed && c.isServing() }

// OfferChild returns the command that records the process of a hello as a child of this copy, or nil if the process
// belongs to this copy itself. The caller commits the command, and then calls StartChild.
func (c *WorkerCopy) OfferChild(hello link.Message) *fsm.Offer {
	shards, err := fsm.NewShardList(hello.Shards, hello.TotalShards)
	isAble := err == nil && hello.Lacks == ""
	if !isAble || !c.family.mayBeManager() || !c.isServing() {
		return nil
	}
	c.family.becomeManager()
	return &fsm.Offer{
		ConsumerRef: fsm.ConsumerRef{Bot: c.Ref.Bot, Consumer: fsm.PartConsumer(shards)}, Shards: shards, Parent: c.ID,
		Copy: fsm.Copy{
			ID: c.host.NewID(), Node: c.host.Self, Supervisor: c.settings.Supervisor, Where: c.settings.Name,
		},
	}
}

// mayBeManager reports whether the copy may leave its events to parts.
func (f *family) mayBeManager() bool {
	hasOwnEvents := f.cursor.isSet() || f.reports.wantedState >= fsm.CopyReady
	isMain := f.Ref.Consumer == fsm.WorkerConsumer
	mayBecomeOne := isMain && !hasOwnEvents && !f.supervisor.keepsOneCursor
	return f.isManager || mayBecomeOne
}

func (f *family) becomeManager() {
	f.isManager = true
	f.copy.life.login = login{} // a script may have logged in and out before
	f.copy.life.processes.noteContact()
}

// StartChild takes the result of the command from OfferChild, and returns the child. It returns nil if the process
// can't be a child, and has to end.
func (c *WorkerCopy) StartChild(offer *fsm.Offer, result fsm.Result) *WorkerCopy {
	h := c.host
	if result.Code == fsm.Refused {
		c.family.keepOneCursor(result.Msg)
	}
	if result.Code != fsm.OK || !c.isServing() || h.closed {
		h.Forget(offer.Copy.ID)
		return nil
	}
	child := h.newWorker(c.supervisor, offer.ConsumerRef, offer.Copy.ID, c.settings)
	child.Standby = c.Standby
	child.Release = c.Release
	child.Files = c.Files
	child.IsNodesOwn = c.IsNodesOwn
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
func (f *family) keepOneCursor(why string) {
	if f.copy.isChild() {
		f = &f.parent.family
	}
	if f.isServing() {
		f.supervisor.keepsOneCursor = true
		f.host.emit(PartsGivenUp{Copy: f.ID, Why: why})
		f.copy.life.askedToDrain = true
	}
}

// followParent stops a child whose parent stops.
func (f *family) followParent() {
	parent := f.parent
	if parent == nil || parent.isServing() {
		return
	}
	if parent.shutdown.blamesProgram() { // one of the child's events may have caused that, through a message
		f.halt(causeFault, "the process that started it has ended")
	} else {
		f.halt(causeOutside, "")
	}
	if parent.life.processes.haveEnded() {
		f.copy.life.processesExited(parent.life.processes.exit, causeOutside)
	}
}

// checkChildren proposes fsm.CopyReady for a parent whose children can take over. It stops a parent whose program
// doesn't replace a child that has ended, as a shell doesn't: only a new start brings that child's shards back.
func (f *family) checkChildren(v *view) {
	if f.status.state == fsm.CopyStarting && f.childrenCanTakeOver(v) {
		f.expectEarlierParts(v)
		f.proposeManagerReady()
	}
	limit := millis(f.settings.StartTimeoutMS)
	for _, p := range f.abandoned {
		missingSince := max(p.since, f.copy.life.startup.beganAt)
		if limit > 0 && f.status.state != fsm.CopyDraining && f.host.due(missingSince+limit) {
			why := fmt.Sprintf("the program has had no process for shards %v for %v", p.shards, limit)
			f.halt(causeMissingChild, why)
		}
	}
}

// expectEarlierParts is called when a parent gets ready. A new release has to start a process for each part that the
// worker has had, or it fails its trial. Any other program may have only some shards on purpose.
func (f *family) expectEarlierParts(v *view) {
	if !f.copy.trial.releaseInDoubt || f.reports.wantedState >= fsm.CopyReady {
		return
	}
	for _, part := range v.bot.PartsInUse() {
		if !f.anyChild(func(child *WorkerCopy) bool { return child.Shards.Overlaps(part.Shards) }) {
			f.abandoned = append(f.abandoned, abandonedPart{part.Shards, f.now()})
		}
	}
}

func (f *family) proposeManagerReady() {
	if f.isServing() {
		ready := &fsm.UpdateCopy{ConsumerRef: f.Ref, ID: f.ID, State: fsm.CopyReady, IsManager: true}
		f.reports.raiseState(f.host, fsm.CopyReady, ready)
	}
}

// childrenCanTakeOver reports whether any child is ready. If another copy is active, the children have to be ready for
// all shards, or for all parts that the other copy's children have.
func (f *family) childrenCanTakeOver(v *view) bool {
	var ready fsm.ShardList
	var readyParts []string
	for _, child := range f.children {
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
func (f *family) childLinkEnded() {
	e := f.lastWords
	if e.description == "" {
		e.description = "the process was killed, or has ended without a word"
	}
	f.copy.life.processesExited(e, causeFault)
}

// endChild ends the process of a child that has stopped. If the parent is about to stop too, the child waits for the
// parent's signal, because the program would start another child in its place.
func (f *family) endChild() {
	parent := f.parent
	if !parent.isServing() || parent.status.isDraining() {
		return
	}
	if f.shutdown.cause == causeRemoved || f.host.due(f.shutdown.since+childExitWait) {
		f.addons.closeAll(f.host)
		f.childLinkEnded()
		return
	}
	isEndingByItself := f.copy.life.processes.gotSIGTERM || f.copy.life.login.isLoggedOut()
	if !isEndingByItself && !f.copy.life.processes.toldToStop {
		f.copy.life.processes.toldToStop = true
		f.addons.sendAll(f.host, link.OpStop)
	}
}

// leave is called when the host is done with a child.
func (f *family) leave() {
	ofParent := &f.parent.family
	ofParent.children = slices.DeleteFunc(ofParent.children, func(other *WorkerCopy) bool { return other == f.copy })
	hasManager := len(f.parent.addons.links) > 0
	programHasEndedIt := hasManager && f.copy.life.processes.gotSIGTERM && !f.copy.life.processes.toldToStop
	isReplaced := ofParent.anyChild(func(other *WorkerCopy) bool { return other.Shards.Overlaps(f.copy.Shards) })
	if !programHasEndedIt && !isReplaced {
		ofParent.abandoned = append(ofParent.abandoned, abandonedPart{f.copy.Shards, f.now()})
	}
}

// StartsParts records that the program's manager has the nodes start its children, and reports whether it may.
func (c *WorkerCopy) StartsParts() bool {
	if !c.Spreads || !c.family.mayBeManager() {
		return false
	}
	c.family.becomeManager()
	c.family.proposeManagerReady()
	return c.isServing()
}
