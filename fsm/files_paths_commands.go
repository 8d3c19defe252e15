package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// ChangePaths replaces the list of a worker's replicated paths. The worker is restarted for that.
//
// Guard: Files.Wanted equals Old. A repeat, which finds New there, is answered with OK.
type ChangePaths struct {
	Bot      string
	Old, New []string
}

// Kind implements Command.
func (*ChangePaths) Kind() Kind { return KindChangePaths }

func (c *ChangePaths) encode(w *writer) {
	w.string(c.Bot)
	w.strings(c.Old)
	w.strings(c.New)
}

func (c *ChangePaths) decode(r *reader) {
	c.Bot = r.string()
	c.Old = r.strings()
	c.New = r.strings()
}

func (c *ChangePaths) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		for _, path := range c.New {
			if err := fileset.CheckPath(path); err != nil {
				return refused(err.Error())
			}
		}
		switch {
		case slices.Equal(f.Wanted, c.New):
			return Result{}
		case !slices.Equal(f.Wanted, c.Old):
			return errFilesChanged
		case f.Put.Len() > 0:
			return errPutWaits
		}
		b.wantOnly(c.New)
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

// Kind implements Command.
func (*ReportFileLimits) Kind() Kind { return KindReportFileLimits }

func (c *ReportFileLimits) encode(w *writer) {
	w.string(c.Bot)
	w.ref(c.Node)
	c.FileLimits.encode(w)
}

func (c *ReportFileLimits) decode(r *reader) {
	c.Bot = r.string()
	c.Node = r.ref()
	c.FileLimits.decode(r)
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
