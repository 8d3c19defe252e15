//go:build linux

package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
	"golang.org/x/sys/unix"
)

// another is the id of a user who isn't this one.
const another = 65534

// asAnother runs f as another user, as far as files are concerned: they judge by the thread. Without root, there is
// nobody else to be, and files without any rights do.
func asAnother(t *testing.T, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { // the thread ends with the goroutine
		defer close(done)
		runtime.LockOSThread()
		if os.Getuid() == 0 {
			if err := errors.Join(unix.Setfsgid(another), unix.Setfsuid(another)); err != nil {
				t.Error(err)
				return
			}
		}
		f()
	}()
	<-done
}

// TestFilesOfAnotherUserAreNotDamaged: nor is a directory that can't be written. What the system says is said, with a
// cure, and a start is worth another try.
func TestFilesOfAnotherUserAreNotDamaged(t *testing.T) {
	dir := t.TempDir()
	s := openTest(t, dir, WAL)
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, 3, 1, raft.Configuration{}, 1, nil)
	if err == nil {
		err = errors.Join(sink.Close(), s.Log.StoreLogs(entries(1, 9)), s.Close())
	}
	must(t, err)
	var files []string
	for _, pattern := range []string{"wal/*.wal", "wal/files.json", "vote.json", "extent", "snapshots/*/meta.json", "snapshots/*/state.bin"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("no %s: %v", pattern, err)
		}
		files = append(files, found[0])
	}
	if os.Getuid() == 0 { // all but one file of them is the other user's
		for at := filepath.Dir(dir); strings.HasPrefix(at, filepath.Clean(os.TempDir())+"/"); at = filepath.Dir(at) {
			if err := os.Chmod(at, 0o755); err != nil { //nolint:gosec // a test's
				t.Fatal(err)
			}
		}
		give := func(path string, _ fs.DirEntry, _ error) error { return os.Chown(path, another, another) }
		must(t, filepath.WalkDir(dir, give))
	}
	for _, path := range files {
		must(t, errors.Join(os.Chmod(path, 0), os.Chown(path, os.Getuid(), os.Getgid())))
		asAnother(t, func() {
			st, err := Open(Options{Dir: dir})
			if st != nil {
				t.Errorf("%s: opened", path)
			}
			if !errors.Is(err, fs.ErrPermission) || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "run the node as the owner") {
				t.Errorf("%s: %v", path, err)
			}
		})
		must(t, os.Chmod(path, 0o600))
		if os.Getuid() == 0 {
			must(t, os.Chown(path, another, another))
		}
	}
	s = openTest(t, dir, WAL)
	holds(t, s.Log, 1, 9)
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

func TestHindered(t *testing.T) {
	for err, want := range map[error]bool{
		syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EACCES: true, syscall.EROFS: true, syscall.EIO: true, syscall.EMFILE: true,
		syscall.ENOENT: false, syscall.EISDIR: false, types.ErrCorrupt: false,
	} {
		wrapped := Damaged(PartLog, &fs.PathError{Op: "open", Path: "x", Err: err})
		if isSystemError(wrapped) != want || errors.Is(wrapped, ErrDamaged) == want {
			t.Errorf("%v: %v", err, wrapped)
		}
	}
	if Damaged(PartLog, nil) != nil || isSystemError(nil) {
		t.Error("nothing is damage")
	}
}
