package survey

import (
	"io/fs"
	"os"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Replicable returns the paths that would replicate the state files of the last look, if this node may add them.
//
// A folder that the report names is taken as a whole only if it has nothing but state, since a deploy leaves out all
// that is in a replicated folder. Otherwise its state files are taken one by one.
func (s *Survey) Replicable() []string {
	var files fsm.Files
	allowed := false
	s.o.Cluster.View(func(state *fsm.State) {
		if b := state.Bot(s.o.Settings.Bot); b != nil {
			files = b.Files
			allowed = b.MayFindPaths(s.o.Cluster.Self())
		}
	})
	r, runs := s.newestRun(func(*run) bool { return true })
	if !allowed || !runs || s.isShared {
		return nil
	}
	s.looking.Lock()
	defer s.looking.Unlock()
	isState := func(name string) bool {
		_, isListed := slices.BinarySearch(s.written, withoutJournalSuffix(name))
		isBeside := filekind.Is(name, filekind.Placeholder|filekind.Journal)
		return isListed || isBeside || fileset.Covers(files.Unnamed.Found, name)
	}
	whole := slices.DeleteFunc(s.found.WrittenFiles(), func(name string) bool {
		return fileset.Overlaps(files.ChosenPaths(), name) || !hasOnly(r.dir, name, isState)
	})
	return fileset.Roots(whole, s.written)
}

// hasOnly reports whether all files at and below a name in a folder are regular, and pass a test.
func hasOnly(dir, top string, passes func(name string) bool) bool {
	return nil == fs.WalkDir(os.DirFS(dir), top, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if !e.Type().IsRegular() || !passes(name) {
			return fs.ErrExist
		}
		return nil
	})
}
