package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/internal/fileset"
)

// tempSuffix marks what is about to be renamed over a root or its link.
const tempSuffix = ".botnode-tmp"

var errOpen = errors.New("the file is open for writing")

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func unlessMissing(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

func exists(at string) bool {
	_, err := os.Lstat(at)
	return !isMissing(err)
}

// hasType takes 0 for a regular file.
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

// hasFiles reports whether a regular file is at or below a location. What can't be read may have one.
func hasFiles(at string) bool {
	return nil != walk(at, "", func(below string, info fs.FileInfo) error {
		if info.Mode().IsRegular() && !isPlaceholder(below) {
			return fs.SkipAll
		}
		return nil
	})
}

// walk visits the files, folders and links at and below a location, which has a path. It follows no link.
func walk(at, path string, visit func(path string, info fs.FileInfo) error) error {
	info, err := os.Lstat(at)
	if err != nil || info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		return unlessMissing(err)
	}
	if err := visit(path, info); err != nil || !info.IsDir() {
		return err
	}
	entries, err := os.ReadDir(at)
	for _, e := range entries {
		if err == nil && !isIgnored(e.Name()) {
			err = walk(filepath.Join(at, e.Name()), path+"/"+e.Name(), visit)
		}
	}
	return unlessMissing(err)
}

// load reads what walk has visited. It shares memory with an earlier version.
func load(at, path string, info fs.FileInfo, earlier fileset.Contents) (*fileset.File, error) {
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
	file, _, err := describe(from, path)
	if err == nil {
		file.Contents, err = fileset.Read(from, earlier)
	}
	return file, err
}

// describe returns a regular file without its contents.
func describe(from *os.File, path string) (file *fileset.File, size int64, err error) {
	file = &fileset.File{Path: path}
	info, err := from.Stat()
	switch {
	case err != nil:
		return nil, 0, err
	case !info.Mode().IsRegular():
		return nil, 0, fs.ErrNotExist
	case info.Size() > fileset.MaxBytes:
		return nil, 0, fileset.ErrTooLarge
	case info.Mode()&0o100 != 0:
		file.Kind = fileset.Executable
	}
	return file, info.Size(), nil
}

// move renames, or else copies and removes, as between file systems.
func move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if os.Rename(from, to) == nil {
		return nil
	}
	if err := copyAll(from, to); err != nil {
		return err
	}
	if hasType(from, fs.ModeDir) { // a crash must not leave a part of it under its name
		if err := os.Rename(from, from+tempSuffix); err != nil {
			return err
		}
		from += tempSuffix
	}
	return remove(from)
}

// remove leaves a mount point, such as a single file in a container. It is overwritten instead.
func remove(at string) error {
	if err := os.RemoveAll(at); !errors.Is(err, syscall.EBUSY) {
		return unlessMissing(err)
	}
	return nil
}

// copyAll replaces each file atomically.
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

// compareAges is positive if a was written after b, and 0 for two names of one file.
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

// hardLink gives a file a second name, which it replaces atomically.
func hardLink(from, to string) error {
	_ = os.Remove(to + tempSuffix) // left by a crash
	if err := os.Link(from, to+tempSuffix); err != nil {
		return err
	}
	return os.Rename(to+tempSuffix, to)
}
