package survey

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// maxEntries bounds how many files and folders are read in one look at the bot's folder.
const maxEntries = 20_000

// foreignMarks are files which show that a folder isn't the bot's, whatever its name: it is a virtual environment, a
// cache, or the data directory of another node.
var foreignMarks = []string{"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG", "node.lock"}

// folder is a listing of the folder in which a bot runs. The survey searches it for the bot's code, and for files in
// which the bot keeps state that nothing replicates.
type folder struct {
	dir      string
	skipped  []string               // the replicated and the declined paths, and the node's own folders
	files    map[string]fs.FileInfo // the regular files, by relative path
	complete bool                   // the listing wasn't skipped, and hasn't stopped at maxEntries
}

// list reads a folder level by level, so that the files near the top are found even if the listing stops at maxEntries.
// It follows no symbolic links.
func (s *Survey) list(dir string) *folder {
	f := &folder{dir: dir, skipped: s.settled(), files: make(map[string]fs.FileInfo)}
	for _, own := range []string{s.o.DataDir, s.o.BackupDir} {
		if name, ok := f.relative(resolve(own)); ok && own != "" {
			f.skipped = append(f.skipped, name)
		}
	}
	if IsShared(dir) {
		return f
	}
	left := maxEntries
	for queue := []string{""}; len(queue) > 0 && left > 0; queue = queue[1:] {
		entries := readDir(filepath.Join(dir, queue[0]), left)
		left -= len(entries)
		queue = append(queue, f.add(queue[0], entries)...)
	}
	f.complete = left > 0
	return f
}

// add adds the files among a folder's entries to the listing, and returns the subfolders that are still to be read.
func (f *folder) add(parent string, entries []fs.DirEntry) (below []string) {
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return slices.Contains(foreignMarks, e.Name()) }) {
		return nil
	}
	for _, e := range entries {
		name := path.Join(parent, e.Name())
		if fileset.Covers(f.skipped, name) {
			continue
		}
		switch {
		case e.IsDir() && !filekind.IsFolder(e.Name(), filekind.Foreign):
			below = append(below, name)
		case e.Type().IsRegular():
			if info, err := e.Info(); err == nil {
				f.files[name] = info
			}
		}
	}
	return below
}

// relative returns a path as seen from the folder, and whether that path is inside the folder.
func (f *folder) relative(full string) (string, bool) {
	name, err := filepath.Rel(f.dir, full)
	return name, err == nil && filepath.IsLocal(name)
}

// stateFile returns a file's information if the file exists now and may be unreplicated state. Otherwise it returns
// nil.
func (f *folder) stateFile(name string) fs.FileInfo {
	if !isUnreplicatedState(name, f.skipped) {
		return nil
	}
	full := filepath.Join(f.dir, name)
	info, err := os.Lstat(full)
	if err != nil || !info.Mode().IsRegular() || isOwnOutput(info) || resolve(full) != full {
		return nil
	}
	return info
}

// isUnreplicatedState reports whether a file may be state, judging by its name, and is none of the replicated ones.
func isUnreplicatedState(name string, replicated []string) bool {
	// A draft, such as db.json.1234, is about to be renamed over a replicated file, here db.json.
	isDraft := func(of string) bool { return path.Ext(of) != "" && strings.HasPrefix(name, of+".") }
	mayBeState := !filekind.Is(name, filekind.NotState)
	return mayBeState && !fileset.Covers(replicated, name) && !slices.ContainsFunc(replicated, isDraft)
}

// IsForeign reports whether an entry of the node's working directory has nothing to do with a running bot: it is a
// folder of dependencies, a cache, a socket, or one of botnode's or git's own files. at is its absolute path.
func IsForeign(at string, info fs.FileInfo) bool {
	isOwn := filekind.Is(info.Name(), filekind.Own)
	isDependency := filekind.IsFolder(info.Name(), filekind.Dependency)
	switch info.Mode().Type() {
	case fs.ModeDir:
		return isDependency || isOwn || slices.ContainsFunc(foreignMarks, func(mark string) bool {
			_, err := os.Lstat(filepath.Join(at, mark))
			return err == nil
		})
	case fs.ModeSymlink:
		return isDependency || isOwn
	case 0: // a regular file
		return isOwn || isOwnOutput(info) || pack.IsCredential(at, info)
	}
	return true
}

// isOwnOutput reports whether the node's own stdout or stderr is redirected to a file.
func isOwnOutput(info fs.FileInfo) bool {
	return slices.ContainsFunc([]*os.File{os.Stdout, os.Stderr}, func(out *os.File) bool {
		own, err := out.Stat()
		return err == nil && os.SameFile(own, info)
	})
}

// IsShared reports whether a folder is the root, the temporary directory or the user's home. Most files there have
// nothing to do with the bot.
func IsShared(dir string) bool {
	if dir == filepath.Dir(dir) || dir == resolve(os.TempDir()) {
		return true
	}
	home, err := os.UserHomeDir()
	return err == nil && dir == resolve(home)
}

// readDir returns up to most entries of a folder; none if the folder can't be read.
func readDir(dir string, most int) []fs.DirEntry {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // it was only read
	entries, _ := f.ReadDir(most)
	return entries
}

// resolve makes a path absolute and free of links, as far as it can.
func resolve(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		name = abs
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		return target
	}
	return name
}
