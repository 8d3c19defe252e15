// Package filelist (not public API) describes and selects a worker's files, alike for a node and for a backup.
package filelist

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/fileset"
)

var kinds = [...]string{
	fileset.Regular: "file", fileset.Executable: "executable", fileset.Folder: "folder", fileset.Link: "link",
}

// Describe returns all but the list.
func Describe(b *fsm.Bot) api.FileList {
	f := &b.Files
	return api.FileList{
		Revision: f.Rev, Paths: Paths(b), Count: f.Set.Files(), SizeBytes: f.Set.Size(), Node: f.Node,
		Unreplicated: f.Unreplicated, LastPut: f.PutRev, PutWaits: f.Put.Len() > 0, DroppedPut: f.PutDropped,
		Files: []api.File{},
	}
}

// Paths returns those that the cluster has, or that a node has in --files.
func Paths(b *fsm.Bot) []string {
	paths := append([]string{}, b.Files.Paths...)
	for _, n := range b.WorkerNodes() {
		paths = append(paths, n.Paths...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Of lists a set. It leaves out the sums, from which a short secret could be guessed.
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

// Select returns a folder, or a file with its journals.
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

// Absent returns those of Paths in which the cluster has no file.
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
