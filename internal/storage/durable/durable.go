// Package durable changes files atomically: a crash leaves either the old or the new version. Its
// functions report success only once the change is on disk.
package durable

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
)

// WriteFile replaces dir/name atomically. If it returns nil, the new content is on disk.
func WriteFile(dir, name string, b []byte) error {
	return Create(dir, name+".*.tmp", func(f *os.File) (string, error) {
		_, err := f.Write(b)
		return name, err
	})
}

// Create creates or replaces a file in dir. write fills the file and returns its name, which may
// depend on the content. Until write has succeeded and the content is on disk, the file has a
// temporary name from pattern (see os.CreateTemp). On failure it is removed.
func Create(dir, pattern string, write func(f *os.File) (name string, err error)) error {
	tmp, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name()) // fails after the rename, as it should
	name, err := write(tmp)
	if err == nil {
		err = tmp.Sync()
	}
	if err := errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	return Rename(tmp.Name(), filepath.Join(dir, name))
}

// Rename renames a file whose content is already on disk, and syncs the target directory.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return Sync(filepath.Dir(to))
}

// Remove removes dir/name, if it is there.
func Remove(dir, name string) error {
	if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return Sync(dir)
}

// Sync makes a directory's entries durable. Windows rejects the call, and doesn't need it.
func Sync(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
