package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// WorkerCopy is one run of a worker's program: a tree of processes that a Supervisor has started. Its exported fields
// never change. The package comment lists its parts.
type WorkerCopy struct {
	copyBase
	// Standby means that the copy was started as a standby. It stays true after the copy has taken over.
	Standby bool
	// Release is the number of the release whose code the copy runs; 0 for the code in the supervisor's own folder.
	Release uint64
	// Files are the paths that are replicated while the copy runs.
	Files []string
	// MatchByOrder is link.Settings.MatchByOrder.
	MatchByOrder bool
	// RemoteHost names the copy's supervisor if that is a `botnode run`, and is empty for the node's own.
	RemoteHost string

	supervisor *Supervisor
	settings   link.Settings

	processes processes
	addons    addons
	startup   startup
	login     login
	probe     probe
	pace      pace
	quietWait quietWait
	handover  handover
	lingering lingering
	menus     menus
	voice     voice
	findings  findings
	trial     trial
	verdict   verdict

	// askedToDrain means that the copy has to drain and stop, without waiting for a successor.
	askedToDrain bool
	// describeCall is the last proposal of reportDescription.
	describeCall *Call
}

var _ Copy = (*WorkerCopy)(nil)

// startWorker starts the copy that a supervisor has offered. record is the copy's record in the replicated state, and
// files are its replicated paths.
func (h *Host) startWorker(s *Supervisor, record *fsm.Copy, files []string) {
	if h.closed {
		h.Forget(record.ID)
		return
	}
	c := &WorkerCopy{
		copyBase:     newCopyBase(h, s.ref, record.ID),
		Standby:      record.Standby,
		Release:      record.Release,
		Files:        files,
		MatchByOrder: s.settings.MatchByOrder,
		supervisor:   s,
		settings:     s.settings,
		processes:    processes{state: processesStarted},
		startup:      startup{beganAt: h.at.Now},
	}
	if s.isRemote() {
		c.RemoteHost = s.settings.Name
	}
	h.workers = append(h.workers, c)
	s.copies = append(s.copies, c)
	h.emit(Start{Copy: c, Supervisor: s.conn, User: s.botUser})
}

func (c *WorkerCopy) step(state *fsm.State) {
	c.noteServingPredecessor(state)
	if c.isServing() {
		c.serve(state)
	}
	if c.isServing() {
		c.findings.report(c.host, state, c.Ref, c.ID)
		c.reports.send(c.host, c.ack)
		return
	}
	for !c.staysInPhase(state) {
		c.nextPhase(state)
	}
}

// serve is the step of a copy that has no reason to stop yet. Any of the checks may halt the copy.
func (c *WorkerCopy) serve(state *fsm.State) {
	v, goesOn := c.look(state)
	if !goesOn {
		return
	}
	c.readPage(&v)
	if tookOver := c.status.update(&v.me, v.bot.LastPos, c.now()); tookOver {
		c.sendWaitingJoins()
	}
	c.checkTrial(&v)
	c.checkHandover(&v)
	c.checkLoading()
	c.checkQuietWait(&v)
	more := false
	if !c.login.hasUnexplainedClose() {
		more = c.follow(&v)
	}
	c.checkUnexplainedClose()
	c.checkBlocked()
	c.checkLingering(&v)
	c.reportDescription(&v)
	c.checkStartup(&v)
	c.checkDrain(&v, more)
	if more {
		c.host.stepAgain()
	}
}

// ack returns the copy's progress.
func (c *WorkerCopy) ack() *fsm.Ack {
	policy := c.rerunPolicy()
	return c.progress(c.readAsOwner(), func(e *Event) bool { return policy.isLastRun(e) || c.leavesToDelegate(e) })
}

// reportDescription keeps two facts in the replicated state up to date: what the copy lingers for, which the status
// shows, and whether the nodes should defer the copy's interactions.
func (c *WorkerCopy) reportDescription(v *view) {
	if !v.state.Allows(fsm.KindDescribeCopy) || !c.host.committed(c.describeCall) {
		return
	}
	cmd := fsm.DescribeCopy{
		ConsumerRef: c.Ref, ID: c.ID, Lingers: c.lingering.staysFor,
		Defers: c.settings.Defer && c.addons.reportEvents(),
	}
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

// Contacted records that the program has connected to this node.
func (c *WorkerCopy) Contacted() { c.processes.noteContact() }

// Serves implements Copy. A copy without an add-on gets its connections only when it has taken over.
func (c *WorkerCopy) Serves() (serves, standby bool) {
	serves = c.status.hasServed || !c.addons.reportEvents()
	return serves, c.Standby && !serves
}

// isWaitingStandby reports whether the copy is a standby that has not taken over.
func (c *WorkerCopy) isWaitingStandby() bool { return c.Standby && !c.status.hasServed }
