// Package filelist (not public API) lists and selects a worker's replicated files. A node uses it for the cluster's
// state, and the command line for the state in a backup.
package filelist

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var kinds = [...]string{
	fileset.Regular: "file", fileset.Executable: "executable", fileset.Folder: "folder", fileset.Link: "link",
}

// Describe sums up a bot's replicated files. It leaves the list of the files themselves empty; see Of.
func Describe(b *fsm.Bot) api.FileList {
	f := &b.Files
	flags := map[string][]string{}
	for _, n := range b.WorkerNodes() {
		if len(n.Paths) > 0 {
			flags[n.Node.ID] = n.Paths
		}
	}
	return api.FileList{
		Revision: f.Rev, Paths: Paths(b), Count: f.Set.Files(), SizeBytes: f.Set.Size(), Node: f.Node,
		Unreplicated: f.Unreplicated, LastPut: f.PutRev, PutWaits: f.Put.Len() > 0, DroppedPut: f.PutDropped,
		NewPaths: f.NewPaths(), PathsWait: f.PathsWait(), Flags: flags, Files: []api.File{}, Saved: describeSaved(f),
		LeftOut: f.LeftOut.Wanted,
	}
}

// Paths returns the replicated paths, as they are once all changes are in force. Under rules before
// fsm.RulesClusterPaths, they are those that the cluster has stored, and those that any node names in --files.
func Paths(b *fsm.Bot) []string {
	if f := &b.Files; len(f.Wanted) > 0 || f.PathsWait() {
		return append([]string{}, f.Wanted...)
	}
	paths := append([]string{}, b.Files.Paths...)
	for _, n := range b.WorkerNodes() {
		paths = append(paths, n.Paths...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Of lists the files of a set. It leaves out their checksums, because a short secret could be guessed from its
// checksum.
func Of(set fileset.Set) []api.File {
	out := make([]api.File, 0, set.Len())
	for f := range set.All() {
		file := api.File{Path: f.Path, Kind: kinds[f.Kind], SizeBytes: f.Size()}
		if !utf8.ValidString(f.Path) {
			file.RawPath = []byte(f.Path)
		}
		out = append(out, file)
	}
	return out
}

// KindOf returns the kind of a file that Of has listed.
func KindOf(f api.File) fileset.Kind { return fileset.Kind(max(slices.Index(kinds[:], f.Kind), 0)) }

// Select returns the part of set that path names: a folder with its contents, or a file with its SQLite journals.
func Select(set fileset.Set, path string) (fileset.Set, error) {
	files := fileset.Changes{}
	found := false
	for f := range set.All() {
		if fileset.Covers([]string{path}, f.Path) {
			files[f.Path] = f
			found = found || fileset.Within(f.Path, path)
		}
	}
	if !found {
		err := fmt.Errorf("%w: file %q", errs.ErrNotFound, path)
		return fileset.Set{}, errs.WithHint(err, "`botnode files list` shows the replicated files")
	}
	return fileset.Set{}.With(files), nil
}

// Absent returns the replicated paths under which the cluster has no file.
func Absent(b *fsm.Bot) []string {
	return slices.DeleteFunc(Paths(b), func(path string) bool {
		for f := range b.Files.Set.All() {
			if f.Kind != fileset.Folder && fileset.Within(f.Path, path) {
				return true
			}
		}
		return false
	})
}
