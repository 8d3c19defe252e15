package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// MaxOutsideFiles bounds Ties.Outside. One file is enough to keep the worker from a node.
const MaxOutsideFiles = 8

// Ties are the reasons, other than the files in its folder, why the worker may start only on certain nodes.
type Ties struct {
	// Outside are the absolute paths of files that the worker has written outside of its folder, in order. Nothing
	// replicates them.
	Outside []string
	// OutlastsMajority means that the majority was shut down while the worker ran. The worker may then have created
	// files that the cluster couldn't be told of.
	OutlastsMajority bool
	// Nodes are the ids of the nodes where the worker may start. The first has run it, and the others have said that
	// they have all files of Outside, as on a shared disk. Without a tie the list is empty.
	Nodes []string
}

func (t *Ties) wire(x codec) {
	x.strings(&t.Outside)
	x.bool(&t.OutlastsMajority)
	x.strings(&t.Nodes)
}

// KeepsFrom says why the worker must not start on a node, or returns "".
func (t *Ties) KeepsFrom(node string) string {
	switch {
	case len(t.Nodes) == 0 || slices.Contains(t.Nodes, node):
		return ""
	case t.OutlastsMajority:
		return "the bot was still running on node " + t.Nodes[0] + " when the majority was shut down"
	}
	return "node " + t.Nodes[0] + " has " + t.Outside[0] + ", which is outside of the bot's folder"
}

func (t *Ties) hasReasonsOf(other *Ties) bool {
	return slices.Equal(t.Outside, other.Outside) && t.OutlastsMajority == other.OutlastsMajority
}

// decline ends the ties to some paths.
func (t *Ties) decline(paths []string) {
	t.Outside = fileset.Uncovered(paths, t.Outside)
	if len(t.Outside) == 0 && !t.OutlastsMajority {
		*t = Ties{}
	}
}

// ReportTies records what ties the worker to the node that runs it. Any other node uses the command to say whether it
// has the files of Ties.Outside too.
//
// Guard: the node has a WorkerNode record. A repeat changes nothing.
type ReportTies struct {
	Bot  string
	Node NodeRef
	// Outside are the files that exist on the node, among those of Ties.Outside and those that its copy has written.
	Outside       []string
	MajorityStops bool
}

func (c *ReportTies) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	x.strings(&c.Outside)
	x.bool(&c.MajorityStops)
}

func (c *ReportTies) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if _, ok := b.WorkerNode(c.Node); !ok {
			return noNode
		}
		b.Files.Unnamed.Ties = c.tiesAfter(b)
		return Result{}
	})
}

// IsNews reports whether the command would change something.
func (c *ReportTies) IsNews(s *State) bool {
	b := s.bots[c.Bot]
	if b == nil || !s.Allows(c) {
		return false
	}
	now, next := b.Files.Unnamed.Ties, c.tiesAfter(b)
	return !now.hasReasonsOf(&next) || !slices.Equal(now.Nodes, next.Nodes)
}

func (c *ReportTies) tiesAfter(b *Bot) Ties {
	t := b.Files.Unnamed.Ties
	id := c.Node.ID
	runs := b.runsAt(c.Node)
	isFirst := slices.Index(t.Nodes, id) == 0
	switch {
	case b.usesSeveralNodes():
		return Ties{}
	case runs, isFirst:
		next := Ties{Outside: t.Outside, Nodes: []string{id}} // a disk may not be mounted yet after a reboot
		if runs {
			next.Outside = slices.Clip(c.Outside[:min(len(c.Outside), MaxOutsideFiles)])
			next.OutlastsMajority = c.MajorityStops
		}
		next.decline(b.Files.Unnamed.Declined)
		if !t.hasReasonsOf(&next) {
			return next
		}
	case len(t.Nodes) > 0 && !t.OutlastsMajority:
		hasAll := len(fileset.Uncovered(c.Outside, t.Outside)) == 0
		if hasAll != slices.Contains(t.Nodes, id) {
			t.Nodes = slices.DeleteFunc(slices.Clone(t.Nodes), func(other string) bool { return other == id })
			if hasAll {
				t.Nodes = append(t.Nodes, id)
			}
		}
	}
	return t
}

// MayStartWithoutLastSave reports whether a running worker has yet to be tied to its node, before the majority stops.
func (s *State) MayStartWithoutLastSave(b *Bot) bool {
	f := &b.Files
	if len(f.InForce) > 0 {
		return f.Unreplicated == ""
	}
	isSurveyed := func(cp *Copy) bool { return hasBeenStarted(cp) && b.nodeOf(cp).Supervisor != 0 }
	canBeTied := s.Allows(new(ReportTies)) && b.AnyWorkerCopy(isSurveyed) && !b.usesSeveralNodes()
	return canBeTied && !f.Unnamed.Ties.OutlastsMajority
}
