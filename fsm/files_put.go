package fsm

import (
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A put brings an operator's files into a worker's files. It waits in Files.Put until the worker has ended. A restore
// of files is a put that also names paths, and removes what it lacks under them.

// addPut stores an operator's files in f.Put, where they wait until the worker has ended.
func (f *Files) addPut(put fileset.Set, replaces []string) Result {
	next, _ := AfterPut(f.Set, put, replaces)
	switch err := next.Check(); {
	case err != nil:
		return refused(err.Error())
	case f.Unreplicated != "":
		return refused("the files aren't replicated now; change them on node " + f.Node)
	case WithoutLeftOut(put, f.LeftOut.Wanted).Len() < put.Len():
		return refused("a file is in a path that is left out (" + strings.Join(f.LeftOut.Wanted, ", ") +
			"); send only the others, or replicate that path again with `botnode files add PATH`")
	case f.Put.Len() > 0:
		return errPutWaits
	}
	f.Put = put
	f.PutReplaces = replaces
	f.PutRev++
	return Result{Version: f.PutRev}
}

// AfterPut returns what a put makes of the files in now, and those of them that it replaces or removes.
//
// The journals of each file that is put are removed, because SQLite would apply an old journal to a new database. All
// other files in the paths of replaces are removed too, except for links, which no put could bring back.
func AfterPut(now, put fileset.Set, replaces []string) (next, replaced fileset.Set) {
	changes := fileset.Changes{}
	if len(replaces) > 0 {
		for file := range now.All() {
			if file.Kind != fileset.Link && fileset.Covers(replaces, file.Path) {
				changes[file.Path] = nil
			}
		}
	}
	for file := range put.All() { // a journal in put comes after its database, so it is kept
		for _, path := range fileset.Journals(file.Path) {
			changes[path] = nil
		}
		changes[file.Path] = file
	}
	old := fileset.Changes{}
	for path := range changes {
		old[path] = now.Get(path)
	}
	return now.With(changes), fileset.Set{}.With(old)
}

// settlePut moves an operator's files into the set once no copy of the worker is left, and reports whether they still
// wait for that. The files are dropped instead if they no longer fit, or if the newest files aren't replicated.
func (x reconciler) settlePut() (waits bool) {
	f := &x.b.Files
	if f.Put.Len() == 0 {
		return false
	}
	if x.filesAreInUse() {
		return true
	}
	next, replaced := AfterPut(f.Set, f.Put, f.PutReplaces)
	saved := SavedFiles{Cause: SavedForPut, CauseNumber: f.PutRev, Set: replaced, Paths: f.PutReplaces}
	if len(f.PutReplaces) > 0 {
		saved.Cause = SavedForRestore
	}
	f.Put = fileset.Set{}
	f.PutReplaces = nil
	if f.Unreplicated != "" || next.Check() != nil {
		f.PutDropped = f.PutRev
		return false
	}
	if next.Sum() != f.Set.Sum() {
		x.b.saveFiles(x.s, saved)
	}
	f.Set = next
	f.Claim = 0
	f.Rev++
	// A trial ends here, because from now on the new files are a likelier cause of a crash than the release. That
	// isn't so if the release has crashed without them.
	rs := &x.b.Releases
	if r := rs.inState(rs.Current, ReleaseTrial); r != nil && (r.Crashes == 0 || !x.s.hasRules(rulesPutOnTrial)) {
		rs.setState(rs.Current, ReleaseLive, "")
	}
	return false
}
