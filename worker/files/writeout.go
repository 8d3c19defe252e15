package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// writeOut replaces what is on the disk in some roots (replicated paths) with the cluster's files. Local files that
// differ are moved to botnode-aside. The caller has removed the marker file, so that after a crash in the middle, the
// next start doesn't take the files for up to date.
func (f *folder) writeOut(ctx context.Context, roots []*root, old marker) error {
	want, err := f.wantedIn(roots)
	if err != nil {
		return err
	}
	found, err := f.listRoots(roots)
	if err != nil {
		return err
	}
	compared := maps.Clone(found)
	have := f.inspect(compared, want, old.Sum != "")
	a := f.newAside("they differ from the cluster's, which the worker gets")
	defer a.report()
	// No copy is kept if the local files are exactly what this node committed last, and only the worker has changed the
	// cluster's files since. It would have overwritten them here, too, had it gone on running here.
	a.discard = old.Lineage == f.marker.Lineage && old.Sum == have.Sum().String() && len(compared) == have.Len()
	differs := f.differences(compared, have, want)
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(found))) {
		if !differs[databaseOf(path)] {
			continue
		}
		staysFolder := found[path].IsDir() && isFolder(want.Get(path))
		if staysFolder {
			continue
		}
		if found[path].IsDir() && f.holdsLeftOut(path) {
			if want.Get(path) == nil {
				continue
			}
			a.discard = false // a file takes the folder's place, and the cluster has never had all that is in it
		}
		delete(f.o.known, path)
		if err := a.take(f.location(path), path); err != nil {
			return err
		}
	}
	return f.writeDiffering(ctx, want, differs, found)
}

// holdsLeftOut reports whether a folder has something on the disk that the cluster lacks because it was left out.
func (f *folder) holdsLeftOut(dir string) bool {
	return slices.ContainsFunc(slices.Concat(f.o.leftOut, f.claim.files.LeftOut.OfSet), func(path string) bool {
		return fileset.Within(path, dir) && exists(f.location(path))
	})
}

// writeDiffering writes the wanted files that differ from those on the disk. If a write fails, it removes the partial
// file, and the rest of its database. Otherwise each start on a full disk would move another partial file aside.
func (f *folder) writeDiffering(ctx context.Context, want fileset.Set, differs map[string]bool, found listing) error {
	for file := range want.All() {
		database := databaseOf(file.Path)
		if !differs[database] {
			continue
		}
		if err := f.write(file, found[file.Path]); err != nil {
			for _, path := range withJournals(database) {
				if want.Get(path) != nil {
					_ = os.Remove(f.location(path)) // the earlier local version has been moved aside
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

// wantedIn returns the cluster's files in some roots. It adds entries for all their folders, which the set lacks after
// a `botnode files put`.
func (f *folder) wantedIn(roots []*root) (want fileset.Set, err error) {
	all := fileset.Changes{}
	for file := range fsm.WithoutLeftOut(f.claim.files.Set, f.o.leftOut).All() {
		r := f.rootOf(file.Path)
		if !slices.Contains(roots, r) {
			continue
		}
		if file.Path == r.path && file.Kind == fileset.Link { // the replication would follow that link
			return want, fmt.Errorf("the cluster has a link as %q; replace it with `botnode files put`", r.path)
		}
		// A folder that is left out doesn't replace what this machine has there, such as a link to a larger disk.
		if slices.Contains(f.o.leftOut, file.Path) && isOtherThanFolder(f.location(file.Path)) {
			continue
		}
		all[file.Path] = file
		for dir := filepath.Dir(file.Path); all[dir] == nil && fileset.Within(dir, r.path); dir = filepath.Dir(dir) {
			all[dir] = &fileset.File{Path: dir, Kind: fileset.Folder}
		}
	}
	want = want.With(all)
	return want, want.Check()
}

func isOtherThanFolder(at string) bool { return exists(at) && !hasType(at, fs.ModeDir) }

// listRoots returns what is found on the disk in some roots.
func (f *folder) listRoots(roots []*root) (found listing, err error) {
	found = listing{}
	visit := func(path string, info fs.FileInfo) error {
		found[path] = info
		return nil
	}
	for _, r := range roots {
		for _, path := range withJournals(r.path) {
			err = errors.Join(err, f.walk(path, visit))
		}
	}
	return found, err
}

// inspect reads those of the found files that have the same size as the wanted ones, and so may be equal. If all is
// set, it reads the others too, as long as they fit into a set. It takes the journals that no cut has out of found.
func (f *folder) inspect(found listing, want fileset.Set, all bool) (have fileset.Set) {
	forms := f.shorten(found)
	read := fileset.Changes{}
	total := int64(0)
	for path, info := range found {
		at := f.location(path)
		wanted := want.Contents(path)
		size := forms.sizeOf(path, info)
		total += size
		mayBeEqual := info.IsDir() || size == wanted.Size()
		isReadAnyway := all && total <= fileset.MaxBytes
		if !mayBeEqual && !isReadAnyway {
			continue
		}
		if file := want.Get(path); f.o.known.isOnDisk(file, info) {
			read[path] = file
			continue
		}
		switch file, err := load(at, path, info, forms[path], wanted); {
		case err != nil: // the file stays out of the result, and so counts as different
		case info.Mode().IsRegular() && isIdleJournal(file, at):
			delete(found, path)
		default:
			read[path] = file
		}
	}
	return have.With(read)
}

// differences returns the paths that have to be replaced. A database's path stands for its journals too, since they
// only work together. A local file under a path that is new to the cluster isn't replaced.
func (f *folder) differences(found listing, have, want fileset.Set) map[string]bool {
	files := &f.claim.files
	differs := map[string]bool{}
	for file := range want.All() {
		if local := have.Get(file.Path); local == nil || local.Kind != file.Kind || local.Sum() != file.Sum() {
			differs[databaseOf(file.Path)] = true
		}
	}
	for path := range found {
		wasReplicated := fileset.Covers(files.Paths, path) && !fileset.Covers(files.LeftOut.OfSet, path)
		known := wasReplicated || want.Get(databaseOf(path)) != nil
		if known && want.Get(path) == nil {
			differs[databaseOf(path)] = true
		}
	}
	return differs
}

// write writes one file to the disk. replaces describes the file that was there before, whose mode the new file gets.
// If it is nil, only the owner has access.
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
	name, _ := filepath.Rel(top, at) // at is below top, so this can't fail
	if !hasType(at, regularFile) && !hasType(at, fs.ModeDir) {
		_ = dir.Remove(name) // a pipe or a socket, if anything
	}
	switch file.Kind {
	case fileset.Folder:
		return dir.MkdirAll(name, 0o700)
	case fileset.Link:
		return dir.Symlink(string(file.Bytes()), name)
	}
	if isSQLite(file.Contents) {
		_ = dir.Remove(name + "-shm") // an index that is left there would belong to another WAL
	}
	out, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_ = out.Chmod(modeOf(file, replaces)) // not every file system has modes
	_, err = file.WriteTo(out)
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
