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

func (c *ReportDisk) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	x.bool(&c.IsFull)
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

func (s *State) wireFullDisks(x codec) {
	for _, b := range sortedValues(s.bots) {
		for _, n := range b.WorkerNodes() {
			x.bool(&n.DiskIsFull)
			x.bool(&n.hasFailedToTakeOver)
			x.put(b.workerNodes, n.Node.ID, n)
		}
	}
}
