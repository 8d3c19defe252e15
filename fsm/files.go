package fsm

import (
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Files are the replicated files of a bot's worker. One node's folder at a time commits its files to the state, and
// each committed state of the files is called a cut. docs/design/files.md explains this. Later commands don't change a
// copy of a Files value.
type Files struct {
	Set fileset.Set
	// Wanted are the paths that are to be replicated, and InForce those that the worker's copies replicate: see
	// files_paths.go. Both are in order, and none of their paths covers another.
	Wanted, InForce []string
	// Paths are the paths for which Set is complete: those of the last cut.
	Paths []string
	// LeftOut has the exceptions to these three lists.
	LeftOut LeftOut
	// Unnamed concerns the files that the worker has created by itself: see files_found.go.
	Unnamed Unnamed
	// Restored means that the files are from a backup, aren't known as the cluster's own, and that no node has written
	// them to its disk yet. BackedUp has the fingerprints of its own, the oldest first: see files_backups.go.
	Restored bool
	BackedUp []string
	// Rev rises with each change of Set, Paths, Claim and Unreplicated.
	Rev uint64
	// Claim is a random number that marks the one folder whose files are equal to Set or newer. The folder stores the
	// same number. Claim is 0 if there is no such folder.
	//
	// Node is the id of the node that has made the last claim. Before the first claim, it is the node that has run the
	// worker last.
	Claim uint64
	Node  string
	// Unreplicated says why the writes in the claimed folder aren't being committed, or is "".
	Unreplicated string
	// Put are the files that an operator has put. They enter Set when the worker has ended. PutRev counts the puts.
	Put    fileset.Set
	PutRev uint64
	// PutDropped is the PutRev of the last put that couldn't enter Set.
	PutDropped uint64
	// PutReplaces are the paths whose files Put replaces as a whole. Only a restore has any.
	PutReplaces []string
	// Saved are earlier versions of the files, the oldest first. LastSaved is the last number that one of them got.
	Saved     []SavedFiles
	LastSaved uint64
}

// obstacle says why the worker's files keep a copy from starting at a node, or returns NoObstacle.
func (f *Files) obstacle(n *WorkerNode) (ObstacleKind, string) {
	if u := &f.Unnamed; len(u.Local) > 0 && n.Node.ID != u.Node {
		return LacksWrites, "only node " + u.Node + " has " + u.Local[0] + ", which isn't replicated"
	}
	if why := f.Unnamed.Ties.KeepsFrom(n.Node.ID); why != "" {
		return LacksWrites, why
	}
	if f.hasClusterPaths() {
		return f.clusterPathsObstacle(n)
	}
	for _, path := range f.Paths {
		if !fileset.Covers(n.Paths, path) {
			return LacksPath, "it lacks --files " + path
		}
	}
	// Before the first cut, the folder of this node would become the cluster's files, and replace the real ones.
	lacksFiles := len(n.Paths) > 0 && !n.HasFiles
	wouldReplaceFiles := f.awaitsFirstCut() && (f.Claim != 0 || lacksFiles)
	needsNewestFolder := f.Unreplicated != "" || wouldReplaceFiles
	if needsNewestFolder && n.Node.ID != f.Node {
		return LacksWrites, "only node " + f.Node + " has the newest files"
	}
	return NoObstacle, ""
}

// awaitsFirstCut reports whether no files were committed yet, so that the worker's files, if it has any, are only at
// f.Node.
func (f *Files) awaitsFirstCut() bool { return len(f.Paths) == 0 && f.Node != "" }

// noteFolder records at which node the worker serves, as long as the cluster doesn't have the worker's files.
func (x reconciler) noteFolder(cp *Copy) {
	if f := &x.b.Files; x.isWorker() && len(f.Paths) == 0 && f.Claim == 0 {
		f.Node = x.b.nodeOf(cp).Node.ID
	}
}

// writesElsewhere reports whether the copy cp keeps the copy next from starting because of replicated files: cp has
// been started under another supervisor, and at least one of the two has such files.
func (x reconciler) writesElsewhere(cp, next *Copy) bool {
	startedElsewhere := cp.State > CopyOffered && cp.Supervisor != next.Supervisor
	return startedElsewhere && (x.hasFiles(cp) || x.hasFiles(next))
}

// hasFiles reports whether a copy runs with replicated files.
func (x reconciler) hasFiles(cp *Copy) bool {
	return x.isWorker() && len(x.b.Files.pathsAt(new(x.b.nodeOf(cp)))) > 0
}

// bringsFiles reports whether a copy's node has files that the cluster has yet to get.
func (x reconciler) bringsFiles(cp *Copy) bool {
	f := &x.b.Files
	if len(f.Paths) > 0 || !x.hasFiles(cp) {
		return false
	}
	if f.Node == cp.Node.ID {
		return true
	}
	return f.Node == "" && x.b.nodeOf(cp).HasFiles
}

var (
	errFilesChanged = Result{Code: Conflict, Msg: "the worker's files or releases were changed meanwhile; try again"}
	errPutWaits     = refused("an earlier put is waiting for the worker to stop; try again in a moment")
)

// ClaimFiles makes a node's folder the one whose writes are committed. With Unreplicated, the command records that the
// folder's writes are no longer committed.
//
// Guard: Rev equals Files.Rev, and a copy or an exec has been started at the node. A new claim also requires that the
// newest files are replicated.
type ClaimFiles struct {
	Bot          string
	Node         NodeRef
	Rev, Claim   uint64
	Unreplicated string
}

func (c *ClaimFiles) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	x.uint(&c.Rev)
	x.uint(&c.Claim)
	x.string(&c.Unreplicated)
}

func (c *ClaimFiles) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		switch {
		case c.Rev != f.Rev:
			return errFilesChanged
		case !b.runsAt(c.Node) || c.Claim == 0:
			return Result{Code: Fenced, Msg: "this node doesn't run the worker"}
		case c.Claim != f.Claim && f.Unreplicated != "":
			return refused("the newest files weren't replicated, and this folder doesn't have them; " +
				"`botnode files accept-loss` goes on with the last replicated ones")
		}
		f.Claim = c.Claim
		f.Node = c.Node.ID
		f.Restored = false
		if c.Unreplicated != "" { // only a new cut clears Files.Unreplicated
			f.Unreplicated = shorten(c.Unreplicated)
		}
		f.Rev++
		b.uploads[ToFiles] = upload{}
		return Result{Version: f.Rev}
	})
}

// ResetFiles accepts the loss of writes that weren't replicated. With Forget, the cluster drops its files instead, also
// the saved ones, and the paths that no living node has in --files. It takes the files of the other paths anew.
//
// Guard: Rev equals Files.Rev, and no copy with files has been started. With Forget, a copy may have been started at a
// node without --files.
type ResetFiles struct {
	Bot    string
	Rev    uint64
	Forget bool
}

func (c *ResetFiles) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.bool(&c.Forget)
}

func (c *ResetFiles) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		usesFiles := b.findWorkerCopy(func(cp *Copy) bool {
			n := b.nodeOf(cp)
			mayBeStopped := c.Forget && len(n.Paths) == 0
			return hasBeenStarted(cp) && len(f.pathsAt(&n)) > 0 && !mayBeStopped
		})
		if usesFiles != nil {
			return refused("the worker is running with its files on " + usesFiles.Where)
		}
		awaitsNewPath := len(f.NewPaths()) > 0 && f.Node != ""
		switch {
		case c.Rev != f.Rev:
			return errFilesChanged
		case len(b.execs) > 0:
			return refused("a command of `botnode exec` or a migration is using the files on " + b.execs[0].Node.ID)
		case c.Forget && len(f.InForce) > 0 && b.AnyWorkerCopy(hasBeenStarted):
			f.Saved = nil
			b.declineUnflagged(s)
			b.wantOnly(b.flaggedPaths()) // the files of the other paths are dropped when the worker has ended
			return Result{}
		case c.Forget:
			b.declineUnflagged(s)
			if f.hasClusterPaths() {
				f.Wanted = fileset.Roots(b.flaggedPaths(), f.Put.Paths())
			}
			f.Restored = f.Restored && f.Put.Len() > 0
			f.Set = fileset.Set{}
			f.Paths = nil
			f.LeftOut.OfSet = nil
			f.leaveOut(f.LeftOut.Wanted)
			f.Saved = nil
			f.PutRev++ // tells the nodes that the next files don't descend from theirs
		case f.awaitsFirstCut(), awaitsNewPath:
			f.Node = ""
		case f.Unreplicated == "" && len(f.Unnamed.Local) == 0 && len(f.Unnamed.Ties.Nodes) == 0:
			return refused("the files are replicated, so there is no loss to accept")
		}
		f.Unnamed.untie()
		f.Claim = 0
		f.Unreplicated = ""
		f.Rev++
		b.uploads[ToFiles] = upload{}
		return Result{}
	})
}

// declineUnflagged keeps the nodes from finding the paths again that ResetFiles forgets.
func (w *Worker) declineUnflagged(s *State) {
	if s.hasRules(rulesFoundFiles) {
		w.Files.Unnamed.decline(fileset.Uncovered(w.flaggedPaths(), w.Files.Wanted))
	}
}

// renewFiles prepares the files for a new generation: the next node that runs the worker writes the restored files to
// its folder.
func (w *Worker) renewFiles(s *State) {
	w.abandonExecs()
	w.forgetFilesBeforeMigration() // a forged backup may have them without a migration
	clear(w.workerNodes)
	w.Home = Home{Port: w.Home.Port}
	if s.hasRules(RulesClusterPaths) {
		w.wantAllFiles()
		w.Files.Restored = w.Files.areFromOutside()
	}
	w.uploads = [targets]upload{}
	if w.Files.Unreplicated == "" {
		w.Files.Claim = 0
	}
	for _, rev := range []*uint64{&w.Files.Rev, &w.Files.PutRev, &w.Releases.Rev} {
		if *rev != 0 {
			*rev += renewalSkip
		}
	}
}
