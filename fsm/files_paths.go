package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file decides which paths of a worker are replicated. Under rules before RulesClusterPaths, each node replicates
// the paths of its own --files, and Files.Wanted and Files.InForce are empty.
//
// From those rules on, the paths are the cluster's. Commands and flags change Files.Wanted. That list comes into force
// when no copy of the worker is left, so all copies that have been started replicate the same paths. Only the node
// that runs them all changes the list in force at once: see files_found.go.

// hasClusterPaths reports whether the cluster has a list of paths. If it hasn't although the rules allow one, no node's
// WorkerSetup has a path either.
func (f *Files) hasClusterPaths() bool { return len(f.Wanted) > 0 || len(f.InForce) > 0 }

// PathsWait reports whether a change of the paths has yet to come into force.
func (f *Files) PathsWait() bool {
	return !slices.Equal(f.Wanted, f.InForce) || !slices.Equal(f.LeftOut.Wanted, f.LeftOut.InForce)
}

// NewPaths returns the wanted paths whose files the cluster has yet to get.
func (f *Files) NewPaths() []string { return f.lacking(f.Wanted, f.LeftOut.Wanted) }

// ReplicatedPaths returns the paths that a node's own worker replicates if it starts now. flagged are the paths of that
// node's --files.
func (s *State) ReplicatedPaths(bot string, flagged []string) []string {
	if b := s.bots[bot]; b != nil && s.hasRules(RulesClusterPaths) {
		return b.Files.InForce
	}
	return flagged
}

// pathsAt returns the paths that a copy replicates if it runs at a node.
func (f *Files) pathsAt(n *WorkerNode) []string {
	if f.hasClusterPaths() {
		return f.InForce
	}
	return n.Paths
}

// FileLimits say which paths a node can't replicate.
type FileLimits struct {
	// Unable says why the node can't replicate any path, or is "".
	Unable string
	// Private are the paths in the node's working directory that are botnode's own.
	Private []string
}

// Equal reports whether two limits are the same.
func (l FileLimits) Equal(other FileLimits) bool {
	return l.Unable == other.Unable && slices.Equal(l.Private, other.Private)
}

// CannotReplicate says why a node can't run the worker with some replicated paths, or returns "". An empty record
// stands for a supervisor that isn't a node's own.
func (n *WorkerNode) CannotReplicate(paths []string) string {
	switch {
	case len(paths) == 0:
		return ""
	case n.Node.None():
		return "`botnode run` can't replicate files"
	case n.Limits.Unable != "":
		return n.Limits.Unable
	}
	for _, path := range paths {
		for _, private := range n.Limits.Private {
			if fileset.Within(path, private) || fileset.Within(private, path) {
				return path + " overlaps " + private + ", which is botnode's own"
			}
		}
	}
	return ""
}

// CannotReplicate is WorkerNode.CannotReplicate for the supervisor of a copy.
func (w *Worker) CannotReplicate(cp *Copy, paths []string) string {
	return new(w.nodeOf(cp)).CannotReplicate(paths)
}

// clusterPathsObstacle is Files.obstacle for a cluster that has a list of paths.
func (f *Files) clusterPathsObstacle(n *WorkerNode) (ObstacleKind, string) {
	if why := n.CannotReplicate(f.InForce); why != "" {
		return LacksPath, why
	}
	if path := f.RefusedPath(n); path != "" {
		return LacksPath, "it needs --files " + path + " or --accept-deploys to write the files of a backup"
	}
	newPaths := f.lacking(f.InForce, f.LeftOut.InForce)
	switch {
	case n.Node.ID == f.Node:
		return NoObstacle, ""
	case f.Unreplicated != "":
		return LacksWrites, "only node " + f.Node + " has the newest files"
	case len(newPaths) > 0 && f.Node != "":
		return LacksWrites, "only node " + f.Node + ", which ran the bot last, has the newest " + newPaths[0]
	}
	return NoObstacle, ""
}

// want adds paths to those that are to be replicated.
func (f *Files) want(paths []string) { f.Wanted = fileset.Roots(f.Wanted, paths) }

// wantOnly replaces the paths that are to be replicated. A node's --files add a removed path again only at the node's
// next start.
func (w *Worker) wantOnly(paths []string) {
	f := &w.Files
	if len(fileset.Uncovered(paths, f.Wanted)) > 0 {
		f.PutRev++ // tells the nodes that later files of a removed path don't descend from theirs
	}
	f.Wanted = fileset.Roots(paths)
	f.leaveOut(f.LeftOut.Wanted)
	for id, n := range w.workerNodes {
		n.Paths = coveredBy(paths, n.Paths)
		w.workerNodes[id] = n
	}
}

// flaggedPaths returns the paths that the living nodes have named with --files.
func (w *Worker) flaggedPaths() (paths []string) {
	for _, n := range w.workerNodes {
		paths = append(paths, n.Paths...)
	}
	return fileset.Roots(paths)
}

// coveredBy returns those of the paths that the roots cover.
func coveredBy(roots, paths []string) (covered []string) {
	for _, path := range paths {
		if fileset.Covers(roots, path) {
			covered = append(covered, path)
		}
	}
	return covered
}

// wantAllFiles puts paths in force that cover the nodes' --files, and all files that the state has.
func (w *Worker) wantAllFiles() {
	f := &w.Files
	f.want(slices.Concat(f.InForce, f.Paths, f.Set.Paths(), f.Put.Paths(), w.flaggedPaths()))
	f.InForce = f.Wanted
}

// adoptPaths makes the paths of the nodes' --files the cluster's, when the rules reach RulesClusterPaths.
func (s *State) adoptPaths() {
	for _, name := range s.BotNames() {
		s.changeWorker(name, (*Bot).adoptPaths)
	}
}

func (w *Worker) adoptPaths() Result {
	f := &w.Files
	w.wantAllFiles()
	if cp := w.findWorkerCopy(hasBeenStarted); cp != nil {
		f.InForce = w.nodeOf(cp).Paths // a copy keeps the paths of its start
	}
	mayBeFromBackup := f.Claim == 0 || f.Unreplicated != ""
	f.Restored = mayBeFromBackup && f.Set.Len()+f.Put.Len() > 0
	return Result{}
}

func hasBeenStarted(cp *Copy) bool { return cp.State > CopyOffered }

// PathsBlocked says where and why the worker can't replicate the wanted paths, if that is where it runs, or ran last.
// It then goes on with the paths in force, because no other node has the files of a new path.
func (w *Worker) PathsBlocked() (where, why string) {
	f := &w.Files
	if !f.PathsWait() {
		return "", ""
	}
	if cp := w.findWorkerCopy(hasBeenStarted); cp != nil {
		return cp.Where, w.CannotReplicate(cp, f.Wanted)
	}
	if last, isUp := w.workerNodes[f.Node]; isUp {
		return f.Node, last.CannotReplicate(f.Wanted)
	}
	return "", ""
}

// settlePaths puts the wanted paths in force once no copy of the worker is left, and reports whether they still wait
// for that.
func (x reconciler) settlePaths() (waits bool) {
	f := &x.b.Files
	if !f.PathsWait() {
		return false
	}
	if _, why := x.b.PathsBlocked(); why != "" {
		return false
	}
	if x.filesAreInUse() {
		return true
	}
	removed := fileset.Uncovered(f.Wanted, f.InForce)
	leftOutChanges := !slices.Equal(f.LeftOut.Wanted, f.LeftOut.InForce)
	f.InForce = f.Wanted
	f.LeftOut.InForce = f.LeftOut.Wanted
	if len(removed) > 0 || leftOutChanges {
		x.b.dropUnwantedFiles()
	}
	return false
}

// dropOtherPaths drops the cluster's copy of the files that are outside of the wanted paths, or left out.
func (f *Files) dropOtherPaths() {
	dropped := fileset.Changes{}
	for _, path := range fileset.Uncovered(f.Wanted, f.Set.Paths()) {
		dropped[path] = nil
	}
	f.Set = WithoutLeftOut(f.Set.With(dropped), f.LeftOut.Wanted)
	f.LeftOut.OfSet = coveredBy(f.Wanted, fileset.Roots(f.LeftOut.OfSet, f.LeftOut.Wanted))
	f.Paths = coveredBy(f.Wanted, f.Paths)
}

// dropUnwantedFiles completes an operator's removal of paths.
func (w *Worker) dropUnwantedFiles() {
	f := &w.Files
	f.dropOtherPaths()
	if len(f.Wanted) == 0 {
		f.Unreplicated = ""
		f.Restored = false
	}
	if f.Unreplicated == "" {
		f.Claim = 0 // a late cut would bring the files back
	}
	f.Rev++
	w.uploads[ToFiles] = upload{}
}
