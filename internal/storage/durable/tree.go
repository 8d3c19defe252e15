package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// manyEntries is the number of files and folders from which SyncTree syncs the whole file system. That also waits for
// what other programs have written, so it isn't worth it for a few.
const manyEntries = 100

// SyncTree makes a folder durable, with all that is in it. The caller must be allowed to write to its files.
func SyncTree(dir string) error {
	var files, folders []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			folders = append(folders, path)
		case entry.Type().IsRegular():
			files = append(files, path)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(files)+len(folders) >= manyEntries {
		if err := syncFileSystem(dir); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	for _, file := range files {
		if err := syncFile(file); err != nil {
			return err
		}
	}
	for _, folder := range folders {
		if err := Sync(folder); err != nil {
			return err
		}
	}
	return nil
}

func syncFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0) // Windows syncs only a file that is open for writing
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
