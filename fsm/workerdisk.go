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
		if n.DiskIsFull == c.IsFull {
			return Result{}
		}
		n.DiskIsFull = c.IsFull
		b.workerNodes[c.Node.ID] = n
		for id, other := range b.workerNodes { // each node gets another try
			other.hasFailedToTakeOver = false
			b.workerNodes[id] = other
		}
		return Result{}
	})
}

// WrittenFiles returns the state files that the program has written, and would lack on any other node.
func (f *Folder) WrittenFiles() []string {
	return slices.DeleteFunc(slices.Clone(f.StateFiles), func(path string) bool { return path == DotEnv })
}

// leavesFullDisk reports whether a copy has to run elsewhere because its node's disk is full. It stays if the program
// has data there that isn't replicated: writes that fail are better than a start without that data.
func (x reconciler) leavesFullDisk(cp *Copy) bool {
	n := x.b.nodeOf(cp)
	if !n.DiskIsFull || !x.isWorker() || len(n.WrittenFiles()) > 0 {
		return false
	}
	return nil != x.find(func(other *Copy) bool {
		there := x.b.nodeOf(other)
		hasRoom := there.Supervisor != 0 && !there.DiskIsFull // nothing is known of the disk of a `botnode run`
		mayWork := other.State == CopyActive || (other.State < CopyActive && !there.hasFailedToTakeOver)
		return hasRoom && mayWork && x.mayStart(other)
	})
}

// noteFailedTakeover is called when a copy has failed soon after its start. The program may work only where the disk is
// full, so it runs there again once it has failed on all other nodes.
func (w *Worker) noteFailedTakeover(failed *Copy) {
	if n := w.nodeOf(failed); n.Supervisor != 0 && w.anyFullDisk() {
		n.hasFailedToTakeOver = true
		w.workerNodes[n.Node.ID] = n
	}
}

func (w *Worker) anyFullDisk() bool {
	return slices.ContainsFunc(w.WorkerNodes(), func(n WorkerNode) bool { return n.DiskIsFull })
}

// anyDiskFacts reports whether the snapshot needs the section of full disks. A node's failure outlasts the record of a
// node that has ended with a full disk.
func (s *State) anyDiskFacts() bool {
	hasFacts := func(n WorkerNode) bool { return n.DiskIsFull || n.hasFailedToTakeOver }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return slices.ContainsFunc(b.WorkerNodes(), hasFacts)
	})
}

func (s *State) encodeFullDisks(w *writer) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			w.bool(n.DiskIsFull)
			w.bool(n.hasFailedToTakeOver)
		}
	}
}

func (s *State) decodeFullDisks(r *reader) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			n.DiskIsFull = r.bool()
			n.hasFailedToTakeOver = r.bool()
			b.workerNodes[n.Node.ID] = n
		}
	}
}
