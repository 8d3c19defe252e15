package protocol

import (
	"cmp"
	"strconv"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// findings are things that a copy's add-ons have seen the program do, and that would go wrong if two copies ran at
// once: a state file, a database in memory, a periodic job. `botnode status` warns of them. With --worker-overlap, a
// periodic job or an open port also makes a successor wait until the copy has paused its jobs and closed its ports.
type findings struct {
	// found has the first finding of each kind. proposed has the findings of the last proposal, and call is that
	// proposal.
	found    fsm.Findings
	proposed fsm.Findings
	call     *Call
	// port is the first port on which the program has listened, or 0, and portCall is its proposal.
	port     uint64
	portCall *Call
}

// add takes a link.OpFinding, or a link.OpHazard, which names a periodic job or a port. A database counts only if
// warnsOfDatabase is true.
func (f *findings) add(m link.Message, warnsOfDatabase bool) {
	found := &f.found
	switch {
	case m.Op == link.OpHazard:
		found.Job = cmp.Or(found.Job, m.Why)
	case m.Kind == link.FindingStateFile:
		found.StateFile = cmp.Or(found.StateFile, m.What)
	case m.Kind == link.FindingPort && f.port == 0:
		if port, err := strconv.ParseUint(m.What, 10, 16); err == nil {
			f.port = port
		}
	case m.Kind == link.FindingCache:
		found.Cache = cmp.Or(found.Cache, m.What)
	case m.Kind == link.FindingDatabase && warnsOfDatabase:
		found.Database = cmp.Or(found.Database, m.What)
	}
}

// hasJobOrPort reports whether the program is known to run a periodic job, or to listen on a port.
func (f *findings) hasJobOrPort() bool { return f.found.Job != "" }

// report proposes the findings of the copy with an id, if they have changed since the last proposal.
func (f *findings) report(h *Host, ref fsm.ConsumerRef, id uint64) {
	if !h.committed(f.call) || f.found == f.proposed {
		return
	}
	f.proposed = f.found
	f.call = h.propose(&fsm.ReportFindings{ConsumerRef: ref, ID: id, Findings: f.found})
}

// reportPort proposes the port of the active copy, or of one of its children, once.
func (c *WorkerCopy) reportPort() {
	f := &c.findings
	if c.isChild() {
		ofParent := &c.family.parent.findings
		ofParent.port = cmp.Or(ofParent.port, f.port)
	}
	isActiveProgram := c.Ref.Consumer == fsm.WorkerConsumer && c.status.state == fsm.CopyActive
	isUnreported := c.host.committed(f.portCall) && f.portCall == nil // committed repeats a proposal that has failed
	if isActiveProgram && isUnreported && f.port != 0 {
		f.portCall = c.host.propose(&fsm.ReportPort{Bot: c.Ref.Bot, ID: c.ID, Number: f.port})
	}
}

// warnsOfDatabase reports whether it is worth a warning if the program opens a database now. That is so for a waiting
// standby: what it reads is outdated when it takes over. There is no warning if the owner has said that the program
// keeps nothing of what it reads at its start, which --worker-overlap implies.
func (c *WorkerCopy) warnsOfDatabase() bool {
	return c.isWaitingStandby() && !c.settings.StandbyStateless && !c.settings.Overlap
}
