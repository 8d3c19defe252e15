package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Usage is the disk usage of a log and its snapshots.
type Usage struct {
	LogBytes, SnapshotBytes int64
	// NewestSnapshot is when the newest snapshot was written; zero if there is none.
	NewestSnapshot time.Time
}

// UsageOf measures the directory of a node, which may be running.
func UsageOf(dir string) (u Usage, err error) {
	if _, err := os.Stat(dir); err != nil {
		return u, err
	}
	log := func(_ string, info fs.FileInfo) error {
		u.LogBytes += info.Size()
		return nil
	}
	snapshot := func(path string, info fs.FileInfo) error {
		u.SnapshotBytes += info.Size()
		done := filepath.Ext(filepath.Dir(path)) != unfinishedSuffix
		if done && filepath.Base(path) == stateFile && info.ModTime().After(u.NewestSnapshot) {
			u.NewestSnapshot = info.ModTime()
		}
		return nil
	}
	return u, errors.Join(eachFile(dir, log, walDir, boltFile), eachFile(dir, snapshot, snapshotDir))
}

// eachFile calls f for each file in the given parts of dir. It skips files that are removed meanwhile.
func eachFile(dir string, f func(path string, info fs.FileInfo) error, parts ...string) error {
	var errs []error
	for _, part := range parts {
		root := filepath.Join(dir, part)
		errs = append(errs, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return ignoreAbsent(err)
			}
			info, err := d.Info()
			if err == nil {
				err = f(path, info)
			}
			return ignoreAbsent(err)
		}))
	}
	return errors.Join(errs...)
}
