package pack

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// Load reads a folder from the disk, or a single file together with its SQLite journals. local is the path on the disk,
// and name is the path that the folder or the file gets in the set.
func Load(local, name string) (fileset.Set, error) {
	local, err := filepath.EvalSymlinks(local)
	if err != nil {
		return fileset.Set{}, err
	}
	first, err := load(local, name, fileset.Set{})
	if err != nil {
		return first, err
	}
	// Everything is read twice, because a database that is read while it is written may be inconsistent.
	second, err := load(local, name, first)
	if err == nil && second.Sum() != first.Sum() {
		err = fmt.Errorf("%s changed while it was read; first stop the program that writes it", local)
	}
	return second, err
}

func load(local, name string, earlier fileset.Set) (fileset.Set, error) {
	l := loader{earlier: earlier, budget: filetar.Budget{MaxBytes: fileset.MaxBytes}, files: fileset.Changes{}}
	err := l.add(local, name)
	isFile := l.files[name] != nil && l.files[name].Kind != fileset.Folder
	for _, suffix := range fileset.Journals("") {
		if err == nil && isFile && exists(local+suffix) {
			err = l.add(local+suffix, name+suffix)
		}
	}
	if err != nil {
		return fileset.Set{}, err
	}
	set := fileset.Set{}.With(l.files)
	return set, set.Check()
}

// loader collects the files of one call of load.
type loader struct {
	earlier fileset.Set // the result of the first read, whose memory the second read shares
	budget  filetar.Budget
	files   fileset.Changes
}

// add reads a file, or a folder with all that is in it. A folder gets an entry of its own only if it is empty.
func (l *loader) add(local, name string) error {
	info, err := os.Lstat(local)
	switch db, isIndex := strings.CutSuffix(name, "-shm"); {
	case err != nil:
		return err
	case isIndex && l.files[db] != nil: // the index of a WAL, which SQLite rebuilds
		return nil
	case info.IsDir() && isDataDir(local):
		return fmt.Errorf("%s is a node's data directory; put the bot's files one by one", local)
	case info.IsDir():
		entries, err := os.ReadDir(local)
		for i := 0; i < len(entries) && err == nil; i++ {
			err = l.add(filepath.Join(local, entries[i].Name()), name+"/"+entries[i].Name())
		}
		if err != nil || len(entries) > 0 {
			return err
		}
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file or a folder; remove it, or put the others one by one", local)
	}
	if err := l.budget.Take(name, sizeOf(info)); err != nil {
		return err
	}
	l.files[name], err = readFile(local, name, info, l.earlier.Contents(name))
	return err
}

func sizeOf(info fs.FileInfo) int64 {
	if info.IsDir() {
		return 0
	}
	return info.Size()
}

// readFile reads an empty folder, a link or a regular file.
func readFile(local, name string, info fs.FileInfo, earlier fileset.Contents) (*fileset.File, error) {
	f := &fileset.File{Path: name}
	switch {
	case info.IsDir():
		f.Kind = fileset.Folder
		return f, nil
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := os.Readlink(local)
		f.Kind = fileset.Link
		f.Contents = fileset.Of([]byte(filepath.ToSlash(target)))
		return f, err
	case info.Mode()&0o100 != 0:
		f.Kind = fileset.Executable
	}
	in, err := os.Open(local)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	f.Contents, err = fileset.Read(in, earlier)
	return f, err
}
