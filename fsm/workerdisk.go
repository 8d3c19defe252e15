package fsm

import "slices"

// A worker's writes fail on a full disk, while its node may go on for long, since the files of the log are allocated in
// advance. So each node reports whether the disk of its worker's folder is full. That is a handicap.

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
		b.forgetFailedTakeovers()
		return Result{}
	})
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
