package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The helpers in this file take two kinds of names. A location, usually called at, is an absolute path on this machine.
// A path is a file's name in the replicated set, which is relative to the bot's folder.

// tempSuffix marks a temporary file or link that is about to be renamed to its final name.
const tempSuffix = ".botnode-tmp"

// regularFile is the type of a regular file, for hasType.
const regularFile fs.FileMode = 0

var errOpen = errors.New("the file is open for writing")

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// unlessMissing returns err, or nil if err only says that a file doesn't exist.
func unlessMissing(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

// exists reports whether anything is at a location. What can't be examined counts as existing.
func exists(at string) bool {
	_, err := os.Lstat(at)
	return !isMissing(err)
}

// hasType reports whether a location has a file of a type, such as regularFile or fs.ModeDir. It follows no link.
func hasType(at string, t fs.FileMode) bool {
	info, err := os.Lstat(at)
	return err == nil && info.Mode().Type() == t
}

func isFolder(file *fileset.File) bool { return file != nil && file.Kind == fileset.Folder }

// isPlaceholder is true of the files that keep an empty folder in git.
func isPlaceholder(path string) bool {
	name := filepath.Base(path)
	return name == ".gitkeep" || name == ".gitignore" || name == ".keep"
}

// hasFiles reports whether a regular file, other than a placeholder, is at or below a location. It is also true if
// something there can't be read, since that may be such a file.
func hasFiles(at string) bool { return walk(at, "", stopAtFile) != nil }

// stopAtFile makes a walk fail at the first regular file that is no placeholder.
func stopAtFile(path string, info fs.FileInfo) error {
	if info.Mode().IsRegular() && !isPlaceholder(path) {
		return fs.SkipAll
	}
	return nil
}

// walk visits the files, folders and links at and below a location, and follows no link. visit gets the path of each
// entry, where path is that of the location itself. It may return fs.SkipDir. A missing location is no error.
func walk(at, path string, visit func(path string, info fs.FileInfo) error) error {
	info, err := os.Lstat(at)
	// Sockets, pipes and devices are left out.
	if err != nil || info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		return unlessMissing(err)
	}
	if err = visit(path, info); errors.Is(err, fs.SkipDir) {
		return nil
	}
	if err != nil || !info.IsDir() {
		return err
	}
	names, err := namesIn(at)
	for _, name := range names {
		if err == nil && !isIgnored(name) {
			err = walk(at+"/"+name, path+"/"+name, visit)
		}
	}
	return unlessMissing(err)
}

// namesIn lists a folder. Unlike os.ReadDir it doesn't sort, which takes long with many files.
func namesIn(at string) ([]string, error) {
	dir, err := os.Open(at + "/") // the slash refuses a pipe that has just replaced the folder
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.Readdirnames(0)
}

// load reads a file, a folder or a link that walk has visited. form may be nil. The result shares memory with the
// earlier version.
func load(at, path string, info fs.FileInfo, form *shortForm, earlier fileset.Contents) (*fileset.File, error) {
	switch {
	case info.IsDir():
		return &fileset.File{Path: path, Kind: fileset.Folder}, nil
	case !info.Mode().IsRegular():
		target, err := os.Readlink(at)
		return &fileset.File{Path: path, Kind: fileset.Link, Contents: fileset.Of([]byte(target))}, err
	}
	from, err := os.OpenFile(at, readFlags, 0)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	file, _, err := describe(from, path, form)
	if err == nil {
		file.Contents, err = form.read(from, earlier)
	}
	return file, err
}

// describe returns the entry for an open regular file, still without its contents, and the file's size.
func describe(from *os.File, path string, form *shortForm) (file *fileset.File, size int64, err error) {
	file = &fileset.File{Path: path}
	info, err := from.Stat()
	switch {
	case err != nil:
		return nil, 0, err
	case !info.Mode().IsRegular():
		return nil, 0, fs.ErrNotExist
	case form == nil && info.Size() > fileset.MaxBytes:
		return nil, 0, fileset.ErrTooLarge
	case info.Mode()&0o100 != 0:
		file.Kind = fileset.Executable
	}
	return file, info.Size(), nil
}

// Move renames a file or a folder. Where that fails, as between file systems, it copies and then removes it.
func Move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if os.Rename(from, to) == nil {
		return nil
	}
	if err := copyAll(from, to); err != nil {
		return err
	}
	// A folder is renamed before it is removed, so that a crash can't leave a part of it under its own name.
	if hasType(from, fs.ModeDir) {
		if err := os.Rename(from, from+tempSuffix); err != nil {
			return err
		}
		from += tempSuffix
	}
	return remove(from)
}

// remove deletes a file or a folder. A mount point, such as a single file that is mounted into a container, can't be
// deleted. That is no error: the caller overwrites it instead.
func remove(at string) error {
	if err := os.RemoveAll(at); !errors.Is(err, syscall.EBUSY) {
		return unlessMissing(err)
	}
	return nil
}

// copyAll copies a file, or a folder with all that is in it. Each file is replaced atomically.
func copyAll(from, to string) error {
	return walk(from, "", func(below string, info fs.FileInfo) error {
		from := from + below
		to := to + below
		if info.IsDir() {
			return os.MkdirAll(to, 0o700)
		}
		if target, err := os.Readlink(from); err == nil {
			return os.Symlink(target, to)
		}
		source, err := os.Open(from)
		if err != nil {
			return err
		}
		defer source.Close()
		return durable.Create(filepath.Dir(to), "*"+tempSuffix, func(file *os.File) (string, error) {
			_, err := io.Copy(file, source)
			return filepath.Base(to), errors.Join(err, file.Chmod(info.Mode().Perm()))
		})
	})
}

// compareAges compares the files at two locations. It returns 0 if they are the same file, 1 if a was written after b,
// and -1 otherwise, also if one of them is missing.
func compareAges(a, b string) int {
	x, _ := os.Lstat(a)
	y, _ := os.Lstat(b)
	switch {
	case os.SameFile(x, y):
		return 0
	case x != nil && y != nil && x.ModTime().After(y.ModTime()):
		return 1
	}
	return -1
}

// Duplicate gives a file a second name. Where that fails, as between file systems, it copies the file.
func Duplicate(from, to string) error {
	if hardLink(from, to) == nil {
		return nil
	}
	return copyAll(from, to)
}

// hardLink gives a file a second name. A file that has that name already is replaced atomically.
func hardLink(from, to string) error {
	_ = os.Remove(to + tempSuffix) // a crash may have left it
	if err := os.Link(from, to+tempSuffix); err != nil {
		return err
	}
	return os.Rename(to+tempSuffix, to)
}
