package releases

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// loan is the copies of the bot's files that lie in a release's folder while its install and its build run. They are
// copies, because the bot is using the real files meanwhile, and because the commands run on every node.
type loan struct {
	copies fileset.Set
	// paths are all that has to go when the commands have ended: the replicated paths, and the other copies.
	paths []string
}

// loanFor returns the loan for a release. A file of the release wins over one that is only in the working directory.
func loanFor(release fileset.Set, bot botFiles) loan {
	l := loan{paths: slices.Clone(bot.replicated)}
	copies := fileset.Changes{}
	for f := range bot.small.All() {
		switch {
		case fileset.Covers(bot.replicated, f.Path):
			copies[f.Path] = f
		case f.Kind != fileset.Folder && !hasWithin(release, f.Path):
			copies[f.Path] = f
			l.paths = append(l.paths, f.Path)
		}
	}
	l.copies = fileset.Set{}.With(copies)
	return l
}

// hasWithin reports whether a set has a file or a folder at a path.
func hasWithin(set fileset.Set, name string) bool {
	for f := range set.All() {
		if fileset.Within(f.Path, name) {
			return true
		}
	}
	return false
}

// beside returns the files of a release together with the copies that may decide what is installed: those at the top
// of its folder, and those that the command of --install names.
func (l *loan) beside(release fileset.Set, command string) fileset.Set {
	changes := fileset.Changes{}
	for f := range l.copies.All() {
		if !strings.Contains(f.Path, "/") || strings.Contains(command, f.Path) {
			changes[f.Path] = f
		}
	}
	return release.With(changes)
}

// lend writes the copies into a release's folder.
func (l *loan) lend(root *os.Root) error {
	for f := range l.copies.All() {
		if f.Kind == fileset.Folder {
			if err := root.MkdirAll(f.Path, 0o700); err != nil {
				return err
			}
			continue
		}
		if err := root.MkdirAll(path.Dir(f.Path), 0o755); err != nil {
			return err
		}
		if err := unpackFile(root, f.Path, f, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// takeBack removes the copies from a release's folder, with all else that the commands have made at the bot's paths: an
// empty database from a build must not be taken for one that the bot has written. It returns the files that the
// commands have created, changed or removed there.
func (l *loan) takeBack(dir string) (written []string, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	for f := range l.copies.All() {
		if f.Kind != fileset.Folder && !hasContents(dir, f) {
			written = append(written, f.Path)
		}
	}
	for _, each := range l.paths {
		written = append(written, l.newFiles(root, each)...)
		for _, name := range append(fileset.Journals(each), each) {
			err = errors.Join(err, root.RemoveAll(name))
		}
	}
	return written, err
}

// newFiles returns the files at or below a path that aren't copies.
func (l *loan) newFiles(root *os.Root, top string) (names []string) {
	_ = fs.WalkDir(root.FS(), top, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && l.copies.Get(name) == nil {
			names = append(names, name)
		}
		return nil // the path is removed in any case
	})
	return names
}
