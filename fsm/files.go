package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/fileset"
)

// Files are the replicated files of a bot's worker. docs/design/files.md explains them. A copy of the value shares
// nothing that a later command changes.
type Files struct {
	Set fileset.Set
	// Paths are those for which Set is complete: the --files of the last node that has committed.
	Paths []string
	// Rev rises with each change of the other fields, Put and Node aside.
	Rev uint64
	// Claim is a random number, which the folder has too whose files are Set or ahead of it; 0 if no folder's are.
	// Node is the id of the node that has made the last claim or, before the first, has run the worker last.
	Claim uint64
	Node  string
	// Unreplicated says why that folder's writes aren't committed, or is "".
	Unreplicated string
	// Put are an operator's files. They enter Set when the worker has ended. PutRev counts the puts.
	Put    fileset.Set
	PutRev uint64
	// PutDropped is the PutRev of the last put that couldn't enter Set.
	PutDropped uint64
}

func (f *Files) obstacle(n *WorkerNode) (ObstacleKind, string) {
	for _, path := range f.Paths {
		if !fileset.Covers(n.Paths, path) {
			return LacksPath, "it lacks --files " + path
		}
	}
	// Its folder would become the cluster's files, and push the real ones aside.
	usurps := f.awaitsFirstCut() && (f.Claim != 0 || len(n.Paths) > 0 && !n.HasFiles)
	if (f.Unreplicated != "" || usurps) && n.Node.ID != f.Node {
		return LacksWrites, "only node " + f.Node + " has the newest files"
	}
	return NoObstacle, ""
}

// awaitsFirstCut reports whether the worker's files, if it has any, are only at Node.
func (f *Files) awaitsFirstCut() bool { return len(f.Paths) == 0 && f.Node != "" }

// noteFolder records where a worker serves whose files the cluster doesn't have.
func (x reconciler) noteFolder(cp *Copy) {
	if f := &x.b.Files; x.isWorker() && len(f.Paths) == 0 && f.Claim == 0 {
		f.Node = x.b.nodeOf(cp).Node.ID
	}
}

// takePut moves an operator's files into the set. SQLite would apply an old journal to a new database.
func (f *Files) takePut() {
	f.Set, f.Put = f.withPut(f.Put), fileset.Set{}
	f.Claim = 0
	f.Rev++
}

func (f *Files) withPut(put fileset.Set) fileset.Set {
	changes := fileset.Changes{}
	for file := range put.All() { // a journal follows its database
		for _, path := range fileset.Journals(file.Path) {
			changes[path] = nil
		}
		changes[file.Path] = file
	}
	return f.Set.With(changes)
}

// settlePut reports whether a put waits for the worker's end. It is dropped if it no longer fits.
func (x reconciler) settlePut() (waits bool) {
	f := &x.b.Files
	switch {
	case !x.isWorker() || f.Put.Len() == 0:
	case nil != x.find(func(cp *Copy) bool { return cp.State > CopyOffered }):
		return true
	case f.Unreplicated != "" || f.withPut(f.Put).Check() != nil:
		f.Put = fileset.Set{}
		f.PutDropped = f.PutRev
	default:
		f.takePut()
		if rs := &x.b.Releases; rs.OnTrial(rs.Current) { // from now on the files are the likelier cause of a crash
			rs.setState(rs.Current, ReleaseLive, "")
		}
	}
	return false
}

// writesElsewhere reports whether a copy that has been started keeps another one from the files.
func (x reconciler) writesElsewhere(cp, next *Copy) bool {
	return cp.State > CopyOffered && cp.Supervisor != next.Supervisor && (x.hasFiles(cp) || x.hasFiles(next))
}

func (x reconciler) hasFiles(cp *Copy) bool { return x.isWorker() && len(x.b.nodeOf(cp).Paths) > 0 }

// bringsFiles reports whether a copy's node has files that the cluster has yet to get.
func (x reconciler) bringsFiles(cp *Copy) bool {
	f := &x.b.Files
	return len(f.Paths) == 0 && x.hasFiles(cp) && (f.Node == cp.Node.ID || f.Node == "" && x.b.nodeOf(cp).HasFiles)
}

var errFilesChanged = Result{Code: Conflict, Msg: "the worker's files or releases were changed meanwhile; try again"}

// ClaimFiles makes a folder the one whose writes are committed, or records that they no longer are.
//
// Guard: Rev is that of the files. A new claim needs a started copy at the node, and files that are replicated.
type ClaimFiles struct {
	Bot          string
	Node         NodeRef
	Rev, Claim   uint64
	Unreplicated string
}

// Kind implements Command.
func (*ClaimFiles) Kind() Kind { return KindClaimFiles }

func (c *ClaimFiles) encode(w *writer) {
	w.string(c.Bot)
	w.ref(c.Node)
	w.uint(c.Rev)
	w.uint(c.Claim)
	w.string(c.Unreplicated)
}

func (c *ClaimFiles) decode(r *reader) {
	c.Bot, c.Node, c.Rev, c.Claim, c.Unreplicated = r.string(), r.ref(), r.uint(), r.uint(), r.string()
}

func (c *ClaimFiles) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		worker, _ := b.Consumer(WorkerConsumer)
		runs := slices.ContainsFunc(worker.Copies, func(cp Copy) bool {
			return cp.Node == c.Node && cp.State > CopyOffered
		})
		switch {
		case c.Rev != f.Rev:
			return errFilesChanged
		case !runs || c.Claim == 0:
			return Result{Code: Fenced, Msg: "this node doesn't run the worker"}
		case c.Claim != f.Claim && f.Unreplicated != "":
			return refused("the newest files weren't replicated, and this folder doesn't have them; " +
				"`botnode files accept-loss` goes on with the last replicated ones")
		}
		f.Claim = c.Claim
		f.Node = c.Node.ID
		if c.Unreplicated != "" { // only a cut ends that
			f.Unreplicated = shorten(c.Unreplicated)
		}
		f.Rev++
		b.uploads[ToFiles] = upload{}
		return Result{Version: f.Rev}
	})
}

// ResetFiles accepts the loss of writes that weren't replicated. With Forget the cluster drops its files instead, and
// takes those of the next node that runs the worker.
//
// Guard: Rev is that of the files, and no copy with files has been started.
type ResetFiles struct {
	Bot    string
	Rev    uint64
	Forget bool
}

// Kind implements Command.
func (*ResetFiles) Kind() Kind { return KindResetFiles }

func (c *ResetFiles) encode(w *writer) {
	w.string(c.Bot)
	w.uint(c.Rev)
	w.bool(c.Forget)
}

func (c *ResetFiles) decode(r *reader) { c.Bot, c.Rev, c.Forget = r.string(), r.uint(), r.bool() }

func (c *ResetFiles) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		f := &b.Files
		worker, _ := b.Consumer(WorkerConsumer)
		for _, cp := range worker.Copies {
			if cp.State > CopyOffered && len(b.nodeOf(&cp).Paths) > 0 {
				return refused("the worker is running with its files on " + cp.Where)
			}
		}
		switch {
		case c.Rev != f.Rev:
			return errFilesChanged
		case c.Forget:
			f.Set = fileset.Set{}
			f.Paths = nil
			f.PutRev++ // tells the nodes that the next files don't descend from theirs
		case f.awaitsFirstCut():
			f.Node = ""
		case f.Unreplicated == "":
			return refused("the files are replicated, so there is no loss to accept")
		}
		f.Claim = 0
		f.Unreplicated = ""
		f.Rev++
		b.uploads[ToFiles] = upload{}
		return Result{}
	})
}

// renewFiles has the next node write out the files of a restored state.
func (b *Bot) renewFiles() {
	clear(b.workerNodes)
	b.uploads = [targets]upload{}
	if b.Files.Unreplicated == "" {
		b.Files.Claim = 0
	}
	for _, rev := range []*uint64{&b.Files.Rev, &b.Files.PutRev, &b.Releases.Rev} {
		if *rev != 0 {
			*rev += renewalSkip
		}
	}
}
