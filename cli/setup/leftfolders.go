package setup

import (
	"maps"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A bot may write into a folder such as logs without making it first. So the folders whose files are left behind go
// into the project file, from which each deploy makes them, empty.

// maxFolders bounds the folders that are made inside of one folder. A bot that has more has made them itself.
const maxFolders = 20

// foldersToMake returns the folders of the files that are left behind, unless the release has them. A folder with
// source code isn't among them, nor any inside it, since a build may expect to make that folder.
func (b *botFolder) foldersToMake() (folders []string) {
	inRelease := map[string]bool{}
	for f := range b.packed.Set.All() {
		for _, folder := range foldersAbove(f.Path + "/") {
			inRelease[folder] = true
		}
	}
	trees := map[string]map[string]bool{} // the missing folders, by the outermost of them
	hasSource := map[string]bool{}
	for _, f := range b.filesLeftBehind() {
		name := f.name
		if f.isFolder {
			name += "/"
		}
		missing := slices.DeleteFunc(foldersAbove(name), func(folder string) bool {
			return inRelease[folder] || fileset.CheckPath(folder) != nil
		})
		if len(missing) == 0 {
			continue
		}
		outermost := missing[0]
		hasSource[outermost] = hasSource[outermost] || filekind.Is(name, filekind.Source)
		if trees[outermost] == nil {
			trees[outermost] = map[string]bool{}
		}
		for _, folder := range missing {
			trees[outermost][folder] = true
		}
	}
	for outermost, tree := range trees {
		switch {
		case hasSource[outermost]:
		case len(tree) > 1+maxFolders:
			folders = append(folders, outermost)
		default:
			folders = slices.AppendSeq(folders, maps.Keys(tree))
		}
	}
	return slices.Sorted(slices.Values(folders))
}

func (c *dataCopy) filesLeftBehind() (files []fileInfo) {
	for _, each := range c.left {
		files = append(files, each.files...)
	}
	return files
}

// rememberFolders adds the result of foldersToMake to the project file.
func (r *run) rememberFolders() error {
	folders := slices.Compact(slices.Sorted(slices.Values(append(r.bot.foldersToMake(), r.file.Folders...))))
	if slices.Equal(folders, r.file.Folders) {
		return nil
	}
	r.file.Folders = folders
	return r.file.Save()
}
