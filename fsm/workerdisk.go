package fsm

import "slices"

// A worker's writes fail on a full disk, while its node may go on for long, since the files of the log are allocated in
// advance. So each node reports whether the disk of its worker's folder is full. Copies then start elsewhere if they
// can, and the node ends the copy that it runs (worker/protocol).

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
		b.workerNodes[c.Node.ID] = n
		return Result{}
	})
}

// WrittenFiles returns the state files that the program has written, and would lack on any other node. The program only
// reads .env.
func (f *Folder) WrittenFiles() []string {
	return slices.DeleteFunc(slices.Clone(f.StateFiles), func(path string) bool { return path == ".env" })
}

// avoidsDisk reports whether a copy should rather run elsewhere because its node's disk is full. It shouldn't if the
// program has data there that isn't replicated: writes that fail are better than a start without that data.
func (x reconciler) avoidsDisk(cp *Copy) bool {
	n := x.b.nodeOf(cp)
	return x.isWorker() && n.DiskIsFull && len(n.WrittenFiles()) == 0
}

// CanLeaveFullDisk reports whether a consumer's active copy is on a full disk, and a copy on a better one could replace
// it.
func (s *State) CanLeaveFullDisk(ref ConsumerRef) bool {
	b := s.bots[ref.Bot]
	if b == nil || b.byName[ref.Consumer] == nil {
		return false
	}
	x := newReconciler(s, b, b.byName[ref.Consumer])
	active := x.inState(CopyActive)
	if active == nil || !x.avoidsDisk(active) {
		return false
	}
	return nil != x.find(func(cp *Copy) bool {
		return cp.State < CopyActive && x.mayStart(cp) && !x.b.nodeOf(cp).DiskIsFull
	})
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
		}
	}
}

func (s *State) decodeFullDisks(r *reader) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			n.DiskIsFull = r.bool()
			b.workerNodes[n.Node.ID] = n
		}
	}
}
