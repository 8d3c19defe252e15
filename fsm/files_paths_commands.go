package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// ChangePaths replaces the list of a worker's replicated paths. The worker is restarted for that.
//
// Guard: the wanted lists equal the old ones. A repeat, which finds the new ones there, is answered with OK.
type ChangePaths struct {
	Bot      string
	Old, New []string
	// These are for LeftOut.Wanted. They are empty under rules before RulesLeftOut.
	OldLeftOut, NewLeftOut []string
	// Named and Declined are the paths that the operator has added and removed, even if that changes no list. They are
	// empty unless the rules allow ChangeFoundPaths.
	Named, Declined []string
}

func (c *ChangePaths) hasChoices() bool { return len(c.Named)+len(c.Declined) > 0 }

func (c *ChangePaths) hasLeftOut() bool { return len(c.OldLeftOut)+len(c.NewLeftOut) > 0 }

func (c *ChangePaths) wire(x codec) {
	x.string(&c.Bot)
	x.strings(&c.Old)
	x.strings(&c.New)
	if !x.hasMore(c.hasLeftOut() || c.hasChoices()) {
		return
	}
	x.strings(&c.OldLeftOut)
	x.strings(&c.NewLeftOut)
	if !x.hasMore(c.hasChoices()) {
		x.require(c.hasLeftOut(), "a change of paths ends with empty lists")
		return
	}
	x.strings(&c.Named)
	x.strings(&c.Declined)
	x.require(c.hasChoices(), "a change of paths ends with empty lists")
}

func (c *ChangePaths) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		for _, path := range slices.Concat(c.New, c.NewLeftOut) {
			if err := fileset.CheckPath(path); err != nil {
				return refused(err.Error())
			}
		}
		switch {
		case c.hasLeftOut() && !s.hasRules(RulesLeftOut):
			return needsRules(RulesLeftOut)
		case c.hasChoices() && !s.hasRules(rulesFoundFiles):
			return needsRules(rulesFoundFiles)
		case slices.Equal(f.Wanted, c.New) && slices.Equal(f.LeftOut.Wanted, c.NewLeftOut):
		case !slices.Equal(f.Wanted, c.Old), !slices.Equal(f.LeftOut.Wanted, c.OldLeftOut):
			return errFilesChanged
		case f.Put.Len() > 0:
			return errPutWaits
		default:
			b.wantOnly(c.New)
			f.leaveOut(c.NewLeftOut)
		}
		f.Unnamed.handOver(c.NewLeftOut)
		f.Unnamed.name(c.Named)
		f.Unnamed.decline(c.Declined)
		return Result{}
	})
}

// ReportFileLimits records which paths a node can't replicate. A node proposes it before its first Offer, or when the
// rules begin to allow it.
//
// Guard: the node has a WorkerNode record. The limits don't change while the node's process lives.
type ReportFileLimits struct {
	Bot  string
	Node NodeRef
	FileLimits
}

func (c *ReportFileLimits) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	c.FileLimits.wire(x)
}

func (c *ReportFileLimits) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		n, ok := b.WorkerNode(c.Node)
		if !ok {
			return noNode
		}
		n.Limits = c.FileLimits
		b.workerNodes[c.Node.ID] = n
		return Result{}
	})
}
