package releases

import (
	"cmp"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// An install gets copies of the bot's files up to these limits. They are meant for settings, and not for databases.
const (
	maxLentFile  = 1 << 20
	maxLentBytes = 16 << 20
	maxLentFiles = 1000
)

// notLent are the files at the top of a working directory that an install doesn't get. They belong to the code there,
// which is another version than the release's, or they are of no use to an install.
const notLent = filekind.Code | filekind.Tooling | filekind.Log | filekind.Own

// botFiles are the files that belong to the bot and not to a release: its settings, its secrets and its data.
type botFiles struct {
	replicated []string    // the paths that the cluster replicates, or is about to
	small      fileset.Set // the files that an install may read
	left       []string    // the replicated files that are over the limits
}

// botFiles collects the bot's files. The replicated ones come from the state, since this node's disk may have old
// versions of them. The others come from the node's working directory.
func (in *Installer) botFiles() botFiles {
	var state fsm.Files
	in.withBot(func(b *fsm.Bot) { state = b.Files })
	replicated := fileset.Roots(state.Wanted, worker.ReplicatedPaths(in.o.Cluster, &in.o.Worker.Settings))
	found := filesAtHome(in.store.home, replicated, state.Paths)
	for _, set := range []fileset.Set{state.Set, state.Put} {
		for f := range set.All() {
			found[f.Path] = f
		}
	}
	small, left := withinLimits(found)
	return botFiles{replicated: replicated, small: small, left: left}
}

// filesAtHome reads the small files of a working directory: those at its top that aren't code, and those of the
// replicated paths. It leaves out the paths that the cluster has already.
func filesAtHome(home string, replicated, committed []string) fileset.Changes {
	found := fileset.Changes{}
	add := func(name string) {
		if fileset.Covers(committed, name) {
			return
		}
		if f := readSmall(home, name); f != nil {
			found[name] = f
		}
	}
	// What can't be read is left out. If an install needs it, the install says so.
	for _, root := range replicated {
		_ = fs.WalkDir(os.DirFS(home), root, func(name string, _ fs.DirEntry, _ error) error {
			if fileset.Covers(committed, root) || len(found) >= maxLentFiles {
				return fs.SkipAll
			}
			add(name)
			return nil
		})
	}
	entries, _ := os.ReadDir(home)
	for _, e := range entries[:min(len(entries), maxLentFiles)] {
		if !filekind.Is(e.Name(), notLent) && !isProgram(home, e.Name()) {
			add(e.Name())
		}
	}
	return found
}

// isProgram reports whether a file is a script or a compiled program. Its mode doesn't tell, since all files that come
// from a disk of Windows are executable.
func isProgram(dir, name string) bool {
	start := string(readStart(filepath.Join(dir, name), 4))
	return strings.HasPrefix(start, "#!") || start == "\x7fELF"
}

// readSmall returns a regular file of at most maxLentFile bytes, or else nil. It follows symbolic links.
func readSmall(dir, name string) *fileset.File {
	full := filepath.Join(dir, name)
	if info, err := os.Stat(full); err != nil || info.Size() > maxLentFile {
		return nil
	}
	raw := readStart(full, maxLentFile)
	if raw == nil {
		return nil
	}
	return &fileset.File{Path: name, Contents: fileset.Of(raw)}
}

// readStart returns the first bytes of a file, or nil if it is no regular file or can't be read.
func readStart(name string, most int64) []byte {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // opening a pipe would wait
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // it was only read
	raw, err := io.ReadAll(io.LimitReader(f, most))
	if err != nil {
		return nil
	}
	return raw
}

// withinLimits chooses the files that an install gets, and names the rest. Settings are near the top and small, so such
// files come first. Links are left out, since a build could write through them to the real files.
func withinLimits(found fileset.Changes) (_ fileset.Set, left []string) {
	depth := func(f *fileset.File) int { return strings.Count(f.Path, "/") }
	files := slices.SortedFunc(maps.Values(found), func(a, b *fileset.File) int {
		return cmp.Or(cmp.Compare(depth(a), depth(b)), cmp.Compare(a.Size(), b.Size()), cmp.Compare(a.Path, b.Path))
	})
	chosen := fileset.Changes{}
	var bytes int64
	for _, f := range files {
		if f.Kind == fileset.Link || inDependencies(f.Path) {
			continue
		}
		if f.Size() > maxLentFile || bytes+f.Size() > maxLentBytes || len(chosen) == maxLentFiles {
			left = append(left, f.Path)
			continue
		}
		chosen[f.Path] = f
		bytes += f.Size()
	}
	return fileset.Set{}.With(chosen), left
}

// inDependencies reports whether a path is in a folder that is kept for later releases, where no secret may get.
func inDependencies(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), dependency.MatchString)
}
