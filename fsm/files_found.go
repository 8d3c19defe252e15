package fsm

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A worker may write files that nobody has named. The node where it runs reports them with ReportFolder, which keeps
// the worker from starting elsewhere. That node then replicates them with ChangeFoundPaths, which frees the worker
// again. Both need rulesFoundFiles.

// MaxPaths bounds a worker's replicated paths, since each cut carries the whole list.
const MaxPaths = 256

// Unnamed is what the state knows of the worker's files that no operator has asked to replicate.
type Unnamed struct {
	// Found are those of Files.Wanted that a node has added by itself, and that it may take back.
	Found []string
	// Declined are the paths that an operator has removed. They aren't found again.
	Declined []string
	// Local are the state files that only the node with the id Node has. They outlast that node's process.
	Local []string
	Node  string
	Ties  Ties
}

func (u *Unnamed) wire(x codec) {
	x.strings(&u.Found)
	x.strings(&u.Declined)
	x.strings(&u.Local)
	x.string(&u.Node)
	u.Ties.wire(x)
}

// keepOn replaces the files that only one node has.
func (u *Unnamed) keepOn(node string, paths []string) {
	u.Local = paths
	u.Node = ""
	if len(paths) > 0 {
		u.Node = node
	}
}

// untie lets the worker start on any node.
func (u *Unnamed) untie() {
	u.keepOn("", nil)
	u.Ties = Ties{}
}

// handOver makes the found paths the operator's, if they overlap some paths that he has decided about.
func (u *Unnamed) handOver(paths []string) {
	u.Found = slices.DeleteFunc(slices.Clone(u.Found), func(path string) bool { return fileset.Overlaps(paths, path) })
}

// name records that an operator wants some paths replicated.
func (u *Unnamed) name(paths []string) {
	u.handOver(paths)
	u.Declined = fileset.Uncovered(paths, u.Declined)
}

// decline records that an operator doesn't want some paths replicated.
func (u *Unnamed) decline(paths []string) {
	u.handOver(paths)
	u.Declined = fileset.Roots(u.Declined, paths)
	u.keepOn(u.Node, fileset.Uncovered(paths, u.Local))
	u.Ties.decline(paths)
}

// keepUnnamedOf is for the files of a backup that replace the present ones. A path that was found since the backup
// stays as it is on the worker's last node, which finds it again.
func (f *Files) keepUnnamedOf(present *Files) {
	f.Unnamed.Ties = present.Unnamed.Ties
	isKnown := func(path string) bool { return fileset.Overlaps(f.Paths, path) || present.Set.Get(path) == nil }
	newer := slices.DeleteFunc(slices.Clone(present.Unnamed.Found), isKnown)
	if node := cmp.Or(present.Unnamed.Node, present.Node); node != "" {
		f.Unnamed.keepOn(node, fileset.Roots(present.Unnamed.Local, newer))
	}
}

// runsAt reports whether a copy or an exec has been started at a node.
func (w *Worker) runsAt(node NodeRef) bool {
	_, hasExec := w.findExec(func(e Exec) bool { return e.Node == node })
	return hasExec || w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Node == node && hasBeenStarted(cp) })
}

// usesSeveralNodes reports whether an operator has chosen to run the worker on several nodes at once. No node's files
// are then the right ones.
func (w *Worker) usesSeveralNodes() bool {
	isSpread := w.config.WorkerParts != "" || w.hasSource(FromSupervisor)
	hasStandby := w.AnyWorkerCopy(func(cp *Copy) bool { return cp.WantsStandby })
	return (isSpread || hasStandby) && !w.HasReplicatedPaths()
}

// localFilesAfter returns what a node's report makes of Unnamed.Local. counts is false if the report says nothing of
// that list, since the node's files are those of an earlier run.
func (s *State) localFilesAfter(b *Bot, c *ReportFolder) (paths []string, counts bool) {
	f := &b.Files
	hasLastSave := f.Unnamed.Ties.OutlastsMajority && slices.Contains(f.Unnamed.Ties.Nodes, c.Node.ID)
	hasNewestFiles := f.Unnamed.Node == c.Node.ID || b.runsAt(c.Node) || hasLastSave
	if !s.hasRules(rulesFoundFiles) || !hasNewestFiles {
		return nil, false
	}
	if c.IsShared || b.usesSeveralNodes() {
		return nil, true
	}
	return fileset.Uncovered(slices.Concat(f.InForce, f.Unnamed.Declined), c.WrittenFiles()), true
}

// LacksReport reports whether a ReportFolder would change something.
func (s *State) LacksReport(c *ReportFolder) bool {
	b := s.bots[c.Bot]
	if b == nil {
		return false
	}
	n, _ := b.WorkerNode(c.Node)
	local, counts := s.localFilesAfter(b, c)
	changesLocal := counts && !slices.Equal(local, b.Files.Unnamed.Local)
	return changesLocal || c.Code != n.Code || !slices.Equal(c.StateFiles, n.StateFiles)
}

// MayFindPaths reports whether a node may begin to replicate the state files that it has reported. It may not for a
// bot that has one node and was never deployed, whose owner expects no more than a plain supervisor gives.
func (w *Worker) MayFindPaths(node NodeRef) bool {
	n, _ := w.WorkerNode(node)
	expectsReplication := len(w.workerNodes) > 1 || w.Releases.Current != 0
	isAble := n.Limits.Unable == "" && !n.DiskIsFull // a full disk may have cut the files off
	return expectsReplication && isAble && w.Files.Unnamed.Node == node.ID && w.mayChangePathsAt(node)
}

// mayChangePathsAt reports whether the worker runs under a node's own supervisor and nowhere else, and no operator's
// change of its files is under way.
func (w *Worker) mayChangePathsAt(node NodeRef) bool {
	isElsewhere := func(cp *Copy) bool { return hasBeenStarted(cp) && w.nodeOf(cp).Node != node }
	isBeingChanged := w.Files.PathsWait() || w.Files.Put.Len() > 0 || w.isMigrating() || w.Files.Restored
	return w.runsAt(node) && !w.AnyWorkerCopy(isElsewhere) && !isBeingChanged
}

// ChangeFoundPaths adds replicated paths that a node has found, and takes such paths back. Unlike ChangePaths it is in
// force at once, since the node changes what it replicates while the worker runs. The worker stays on that node if a
// path that is taken back has files.
//
// Guard: Rev equals Files.Rev, and the worker runs only at the node. A repeat finds another Rev.
type ChangeFoundPaths struct {
	Bot       string
	Node      NodeRef
	Rev       uint64
	Add, Drop []string
}

func (c *ChangeFoundPaths) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	x.uint(&c.Rev)
	x.strings(&c.Add)
	x.strings(&c.Drop)
}

func (c *ChangeFoundPaths) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		if c.Rev != f.Rev || !b.mayChangePathsAt(c.Node) || !c.leavesOperatorsChoices(f) {
			return errFilesChanged
		}
		u := &f.Unnamed
		local := slices.DeleteFunc(slices.Clone(c.Drop), func(path string) bool { return f.Set.Get(path) == nil })
		u.Found = fileset.Roots(fileset.Uncovered(c.Drop, u.Found), c.Add)
		f.Wanted = fileset.Roots(fileset.Uncovered(c.Drop, f.Wanted), c.Add)
		f.InForce = f.Wanted
		u.keepOn(c.Node.ID, fileset.Uncovered(f.InForce, fileset.Roots(u.Local, local)))
		f.Node = c.Node.ID // the added paths have to come from there
		f.dropOtherPaths()
		f.Rev++
		b.uploads[ToFiles] = upload{}
		return Result{Version: f.Rev}
	})
}

// leavesOperatorsChoices reports whether the command touches no path that an operator has named or removed.
func (c *ChangeFoundPaths) leavesOperatorsChoices(f *Files) bool {
	chosen := f.ChosenPaths()
	isBad := func(path string) bool { return fileset.CheckPath(path) != nil || fileset.Overlaps(chosen, path) }
	isNotFound := func(path string) bool { return !slices.Contains(f.Unnamed.Found, path) }
	return !slices.ContainsFunc(c.Add, isBad) && !slices.ContainsFunc(c.Drop, isNotFound)
}

// ChosenPaths returns the paths that an operator has named or removed.
func (f *Files) ChosenPaths() []string {
	isFound := func(path string) bool { return slices.Contains(f.Unnamed.Found, path) }
	return append(slices.DeleteFunc(slices.Clone(f.Wanted), isFound), f.Unnamed.Declined...)
}
