package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// LeftOut are the paths inside replicated folders that aren't replicated. Its lists are the exceptions to Files.Wanted,
// Files.InForce and Files.Paths, and change at the same moments as those. All are empty before RulesLeftOut.
type LeftOut struct {
	Wanted, InForce []string
	// OfSet are the paths that Files.Set lacks. One that is no longer wanted here counts as a new path.
	OfSet []string
}

// IsLeftOut reports whether a list of left-out paths keeps a file or a folder from being replicated. A folder of the
// list is replicated without its contents, so that the bot can write there on any machine.
func IsLeftOut(leftOut []string, path string, isFolder bool) bool {
	staysAsEmptyFolder := isFolder && slices.Contains(leftOut, path)
	return fileset.Covers(leftOut, path) && !staysAsEmptyFolder
}

// WithoutLeftOut returns those files of a set that aren't left out.
func WithoutLeftOut(set fileset.Set, leftOut []string) fileset.Set {
	dropped := fileset.Changes{}
	for file := range set.All() {
		if IsLeftOut(leftOut, file.Path, file.Kind == fileset.Folder) {
			dropped[file.Path] = nil
		}
	}
	return set.With(dropped)
}

// lacking returns what the cluster has yet to get, if some paths are replicated and others left out.
func (f *Files) lacking(paths, leftOut []string) []string {
	takenBack := coveredBy(paths, fileset.Uncovered(leftOut, f.LeftOut.OfSet))
	return append(fileset.Uncovered(f.Paths, paths), takenBack...)
}

// leaveOut replaces the paths that are to be left out. It keeps only those that are inside a wanted path.
func (f *Files) leaveOut(paths []string) {
	isWholePath := func(path string) bool { return slices.Contains(f.Wanted, path) }
	paths = fileset.Roots(slices.DeleteFunc(coveredBy(f.Wanted, paths), isWholePath))
	if !slices.Equal(paths, f.LeftOut.Wanted) {
		f.PutRev++ // as in wantOnly
	}
	f.LeftOut.Wanted = paths
}

func (s *State) anyLeftOut() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		l := &b.Files.LeftOut
		inSaved := slices.ContainsFunc(b.Files.Saved, func(saved SavedFiles) bool { return len(saved.LeftOut) > 0 })
		return inSaved || len(l.Wanted)+len(l.InForce)+len(l.OfSet) > 0
	})
}

func (s *State) wireLeftOut(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.strings(&b.Files.LeftOut.Wanted)
		x.strings(&b.Files.LeftOut.InForce)
		x.strings(&b.Files.LeftOut.OfSet)
		for i := range b.Files.Saved {
			x.strings(&b.Files.Saved[i].LeftOut)
		}
	}
}
