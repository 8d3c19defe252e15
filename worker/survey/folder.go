package survey

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/fileset"
)

// maxEntries bounds the files and folders of one look.
const maxEntries = 20_000

// foreignMarks are files by which a folder is known, whatever its name: a virtual environment, a cache, or the data
// directory of another node.
var foreignMarks = []string{"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG", "node.lock"}

// folder is a listing of where a bot runs.
type folder struct {
	dir      string
	skipped  []string               // the paths of --files, and the node's own folders
	files    map[string]fs.FileInfo // the regular ones, by relative path
	complete bool
}

// list reads a folder level by level, so that a large tree hides nothing near the top. It follows no links.
func (s *Survey) list(dir string) *folder {
	f := &folder{dir: dir, skipped: slices.Clone(s.o.Settings.Files), files: make(map[string]fs.FileInfo)}
	for _, own := range []string{s.o.DataDir, s.o.BackupDir} {
		if name, ok := f.relative(resolve(own)); ok && own != "" {
			f.skipped = append(f.skipped, name)
		}
	}
	if isShared(dir) {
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

// add takes the entries of a folder, and returns the folders to go on with.
func (f *folder) add(parent string, entries []fs.DirEntry) (below []string) {
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return slices.Contains(foreignMarks, e.Name()) }) {
		return nil
	}
	for _, e := range entries {
		switch name := path.Join(parent, e.Name()); {
		case fileset.Covers(f.skipped, name):
		case e.IsDir() && !isForeign(e.Name()):
			below = append(below, name)
		case e.Type().IsRegular():
			if info, err := e.Info(); err == nil {
				f.files[name] = info
			}
		}
	}
	return below
}

func (f *folder) relative(full string) (string, bool) {
	name, err := filepath.Rel(f.dir, full)
	return name, err == nil && filepath.IsLocal(name)
}

// stateFile returns a file that is there now, and may be state by its name; otherwise nil.
func (f *folder) stateFile(name string) fs.FileInfo {
	// A draft, such as db.json.1234, is about to replace a replicated file.
	isDraft := func(of string) bool { return path.Ext(of) != "" && strings.HasPrefix(name, of+".") }
	if !mayBeState(name) || fileset.Covers(f.skipped, name) || slices.ContainsFunc(f.skipped, isDraft) {
		return nil
	}
	full := filepath.Join(f.dir, name)
	info, err := os.Lstat(full)
	if err != nil || !info.Mode().IsRegular() || isOwnOutput(info) || resolve(full) != full {
		return nil
	}
	return info
}

func isOwnOutput(info fs.FileInfo) bool {
	return slices.ContainsFunc([]*os.File{os.Stdout, os.Stderr}, func(out *os.File) bool {
		own, err := out.Stat()
		return err == nil && os.SameFile(own, info)
	})
}

// isShared reports whether most of a folder has nothing to do with the bot.
func isShared(dir string) bool {
	home, err := os.UserHomeDir()
	return dir == filepath.Dir(dir) || dir == resolve(os.TempDir()) || err == nil && dir == resolve(home)
}

// readDir returns some entries of a folder; none if it can't be read.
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
