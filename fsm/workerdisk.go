package fsm

import "slices"

// A worker's writes fail on a full disk, while its node may go on for long, since the files of the log are allocated in
// advance. So each node reports whether the disk of its worker's folder is full. Copies then leave that node as they
// leave one that drains, provided that another node can run them.

// ReportDisk records whether the disk of the folder in which a node runs the worker is full.
//
// Guard: the node has a WorkerNode record. If a late repeat brings back an old report, the node sends the right one
// again.
type ReportDisk struct {
	Bot    string
	Node   NodeRef
	IsFull bool
}

// Kind implements Command.
func (*ReportDisk) Kind() Kind { return KindReportDisk }

func (c *ReportDisk) encode(w *writer) {
	w.string(c.Bot)
	w.ref(c.Node)
	w.bool(c.IsFull)
}

func (c *ReportDisk) decode(r *reader) {
	c.Bot = r.string()
	c.Node = r.ref()
	c.IsFull = r.bool()
}

func (c *ReportDisk) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		n, ok := b.WorkerNode(c.Node)
		if !ok {
			return noNode
		}
		n.DiskIsFull = c.IsFull
		n.isLastResort = n.isLastResort && c.IsFull
		b.workerNodes[c.Node.ID] = n
		return Result{}
	})
}

// WrittenFiles returns the state files that the program has written, and would lack on any other node. The program only
// reads .env.
func (f *Folder) WrittenFiles() []string {
	return slices.DeleteFunc(slices.Clone(f.StateFiles), func(path string) bool { return path == ".env" })
}

// leavesFullDisk reports whether a copy has to run elsewhere because its node's disk is full. It stays if the program
// has data there that isn't replicated: writes that fail are better than a start without that data.
func (x reconciler) leavesFullDisk(cp *Copy) bool {
	n := x.b.nodeOf(cp)
	if !n.DiskIsFull || n.isLastResort || !x.isWorker() || len(n.WrittenFiles()) > 0 {
		return false
	}
	return nil != x.find(func(other *Copy) bool {
		return other.State <= CopyActive && !x.b.nodeOf(other).DiskIsFull && x.mayStart(other)
	})
}

// allowFullDisks is called when the program has failed soon after its start. If that was on a disk with room, the
// program may work only where the disk is full, so it may run there again.
func (b *Bot) allowFullDisks(failed *Copy) {
	if b.nodeOf(failed).DiskIsFull {
		return
	}
	for id, n := range b.workerNodes {
		n.isLastResort = n.DiskIsFull
		b.workerNodes[id] = n
	}
}

func (s *State) anyFullDisk() bool {
	isFull := func(n WorkerNode) bool { return n.DiskIsFull }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return slices.ContainsFunc(b.WorkerNodes(), isFull)
	})
}

func (s *State) encodeFullDisks(w *writer) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			w.bool(n.DiskIsFull)
			w.bool(n.isLastResort)
		}
	}
}

func (s *State) decodeFullDisks(r *reader) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			n.DiskIsFull = r.bool()
			n.isLastResort = r.bool()
			b.workerNodes[n.Node.ID] = n
		}
	}
}
