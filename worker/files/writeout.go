package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/fileset"
)

// writeOut gives some roots the cluster's files. There is no marker meanwhile, so a crash leaves nothing that counts.
func (f *folder) writeOut(ctx context.Context, roots []*root, old marker) error {
	want, err := f.wantedIn(roots)
	if err != nil {
		return err
	}
	found, have, err := f.inspect(roots, want, old.Sum != "")
	if err != nil {
		return err
	}
	a := f.newAside("they differ from the cluster's, which the worker gets")
	defer a.report()
	// The worker itself has changed these files since, on other nodes, as it would have here.
	a.discard = old.Lineage == f.marker.Lineage && old.Sum == have.Sum().String() && len(found) == have.Len()
	differs := f.differences(found, have, want)
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(found))) {
		if differs[databaseOf(path)] && (!found[path].IsDir() || !isFolder(want.Get(path))) {
			if err := a.take(f.location(path), path); err != nil {
				return err
			}
		}
	}
	return f.writeDiffering(ctx, want, differs, found)
}

// writeDiffering leaves no part of a file or a database. Each start on a full disk would move another one aside.
func (f *folder) writeDiffering(ctx context.Context, want fileset.Set, differs map[string]bool, found listing) error {
	for file := range want.All() {
		database := databaseOf(file.Path)
		if !differs[database] {
			continue
		}
		if err := f.write(file, found[file.Path]); err != nil {
			for _, path := range withJournals(database) {
				if want.Get(path) != nil {
					_ = os.Remove(f.location(path)) // what was there before is aside
				}
			}
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// wantedIn returns the cluster's files in some roots, with all their folders, which a put doesn't bring.
func (f *folder) wantedIn(roots []*root) (want fileset.Set, err error) {
	all := fileset.Changes{}
	for file := range f.claim.files.Set.All() {
		r := f.rootOf(file.Path)
		if !slices.Contains(roots, r) {
			continue
		}
		if file.Path == r.path && file.Kind == fileset.Link { // cuts would follow it
			return want, fmt.Errorf("the cluster has a link as %q; replace it with `botnode files put`", r.path)
		}
		all[file.Path] = file
		for dir := filepath.Dir(file.Path); all[dir] == nil && fileset.Within(dir, r.path); dir = filepath.Dir(dir) {
			all[dir] = &fileset.File{Path: dir, Kind: fileset.Folder}
		}
	}
	want = want.With(all)
	return want, want.Check()
}

// inspect lists some roots. It reads what may equal the wanted files, or all that fits a set.
func (f *folder) inspect(roots []*root, want fileset.Set, all bool) (found listing, have fileset.Set, err error) {
	found = listing{}
	read := fileset.Changes{}
	size := int64(0)
	visit := func(path string, info fs.FileInfo) error {
		at := f.location(path)
		wanted := want.Contents(path)
		found[path] = info
		size += info.Size()
		if !info.IsDir() && info.Size() != wanted.Size() && (!all || size > fileset.MaxBytes) {
			return nil
		}
		switch file, err := load(at, path, info, wanted); {
		case err != nil: // it differs
		case info.Mode().IsRegular() && isIdleJournal(file, at):
			delete(found, path)
		default:
			read[path] = file
		}
		return nil
	}
	for _, r := range roots {
		for _, path := range withJournals(r.path) {
			err = errors.Join(err, walk(f.location(path), path, visit))
		}
	}
	return found, have.With(read), err
}

// differences returns what has to be replaced. A database stands for its journals, too: they only work together.
func (f *folder) differences(found listing, have, want fileset.Set) map[string]bool {
	differs := map[string]bool{}
	for file := range want.All() {
		if local := have.Get(file.Path); local == nil || local.Kind != file.Kind || local.Sum() != file.Sum() {
			differs[databaseOf(file.Path)] = true
		}
	}
	for path := range found {
		known := fileset.Covers(f.claim.files.Paths, path) || want.Get(databaseOf(path)) != nil
		if known && want.Get(path) == nil {
			differs[databaseOf(path)] = true
		}
	}
	return differs
}

// write writes one file. It has the mode of the one that it replaces, if that isn't nil, and else is private.
func (f *folder) write(file *fileset.File, replaces fs.FileInfo) error {
	r := f.rootOf(file.Path)
	at := f.location(file.Path)
	top := filepath.Dir(r.at)
	if fileset.Within(filepath.Dir(file.Path), r.path) {
		top = r.at
	}
	if err := os.MkdirAll(top, 0o700); err != nil {
		return err
	}
	dir, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	defer dir.Close()
	name, _ := filepath.Rel(top, at) // it is below
	if !hasType(at, 0) && !hasType(at, fs.ModeDir) {
		_ = dir.Remove(name) // a pipe or a socket, if anything
	}
	switch file.Kind {
	case fileset.Folder:
		return dir.MkdirAll(name, 0o700)
	case fileset.Link:
		return dir.Symlink(string(file.Bytes()), name)
	}
	if isSQLite(file.Contents) {
		_ = dir.Remove(name + "-shm") // the index of another WAL, if anything
	}
	out, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_ = out.Chmod(modeOf(file, replaces)) // not every file system has modes
	_, err = io.Copy(out, file.Reader())
	return errors.Join(err, out.Close())
}

func modeOf(file *fileset.File, replaces fs.FileInfo) fs.FileMode {
	mode := fs.FileMode(0o600)
	if replaces != nil && replaces.Mode().IsRegular() {
		mode = replaces.Mode().Perm() | 0o400
	}
	if file.Kind == fileset.Executable {
		return mode | 0o100
	}
	return mode &^ 0o111
}
