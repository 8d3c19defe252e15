package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// isSystemError reports whether err is a failure of the system, such as a full disk or another user's files. Unlike a
// missing file, such an error is no evidence of damage.
func isSystemError(err error) bool {
	if _, system := errors.AsType[syscall.Errno](err); !system {
		return false
	}
	for _, other := range []error{fs.ErrNotExist, fs.ErrExist, syscall.ENOTDIR, syscall.EISDIR, syscall.EINVAL} {
		if errors.Is(err, other) {
			return false
		}
	}
	return true
}

// withHint adds a remedy to errors caused by a full disk or by another user's files.
func withHint(dir string, err error) error {
	switch {
	case !isSystemError(err):
		return err
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: run the node as the owner of the files in %s, or chown them to the current user",
			err, dir)
	case noSpace(err):
		return fmt.Errorf("%w: free up disk space for %s and restart the node", err, dir)
	}
	return err
}

// checkReadable checks that each log and snapshot file can be opened. The libraries skip a snapshot that they may not
// read, and the entries that it covers would then look lost.
func checkReadable(dir string) error {
	err := eachFile(dir, func(path string, _ fs.FileInfo) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return f.Close()
	}, walDir, boltFile, snapshotDir)
	if isSystemError(err) {
		return err
	}
	return nil
}
