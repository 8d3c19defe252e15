package protocol

import (
	"cmp"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// findings are what a copy's add-ons have seen the program do. The status warns of them.
type findings struct {
	found, proposed fsm.Findings
	findingsCall    *Call
}

// addFinding takes a link.OpFinding or a link.OpHazard.
func (c *Copy) addFinding(m link.Message) {
	found := &c.found
	switch {
	case m.Op == link.OpHazard && m.Level == 0:
		found.Job = cmp.Or(found.Job, m.Why)
	case m.Kind == link.FindingStateFile:
		found.StateFile = cmp.Or(found.StateFile, m.What)
	case m.Kind == link.FindingCache:
		found.Cache = cmp.Or(found.Cache, m.What)
	case m.Kind == link.FindingDatabase && c.warnsOfDatabase():
		found.Database = cmp.Or(found.Database, m.What)
	}
}

// warnsOfDatabase is true for a waiting standby, unless the owner has said that the program keeps nothing from its
// start. --worker-overlap says that too.
func (c *Copy) warnsOfDatabase() bool {
	return c.Standby && !c.served && !c.settings.StandbyStateless && !c.settings.Overlap
}

func (c *Copy) reportFindings(state *fsm.State) {
	if !c.host.committed(c.findingsCall) || c.found == c.proposed || !state.Allows(fsm.KindReportFindings) {
		return
	}
	c.proposed = c.found
	c.findingsCall = c.host.propose(&fsm.ReportFindings{ConsumerRef: c.Ref, ID: c.ID, Findings: c.found})
}
