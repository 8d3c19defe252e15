package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// fullDisk has no room for new files of the log once it is full. What the library then leaves is an empty one.
type fullDisk struct {
	types.VFS
	full atomic.Bool
}

// Create implements types.VFS.
func (d *fullDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if !d.full.Load() {
		return d.VFS.Create(dir, name, size)
	}
	err := os.WriteFile(filepath.Join(dir, name), nil, 0o600)
	return nil, errors.Join(err, &os.PathError{Op: "fallocate", Path: name, Err: syscall.ENOSPC})
}

// TestFullDiskIsNamed when the next file of the log can't be made, and the start after it goes on with all that was
// answered for, whether what the failure left is still there or not.
func TestFullDiskIsNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ list, left bool }{{false, false}, {false, true}, {true, false}} {
		dir, disk := simtest.Dir(t), &fullDisk{VFS: walFS()}
		open := func() *walLog {
			l, err := openWALOn(disk, dir, 4<<10, hclog.NewNullLogger())
			must(t, err)
			return l
		}
		l := open()
		if disk.full.Store(true); c.list { // which is written first
			l.list.dir = filepath.Join(dir, "full")
		}
		next := uint64(1)
		write := func() error {
			err := l.StoreLogs([]*raft.Log{{Index: next, Term: 1, Data: []byte(strings.Repeat("x", 300))}})
			if err == nil {
				next++
			}
			return err
		}
		var err error
		for err == nil && next < 100 {
			err = write()
		}
		if c.list && !errors.Is(err, os.ErrNotExist) || !c.list && !noSpace(err) || errors.Is(err, types.ErrSealed) {
			t.Errorf("after %d entries: %v", next-1, err)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		disk.full.Store(false)
		if c.left { // as versions did that didn't take it away
			state, err := l.list.Load(dir)
			must(t, err)
			newest := state.Segments[len(state.Segments)-1]
			must(t, os.WriteFile(filepath.Join(dir, segment.FileName(newest)), nil, 0o600))
		}
		l = open()
		if last, err := l.LastIndex(); err != nil || last != next-1 {
			t.Errorf("the log ends at %d, want %d: %v", last, next-1, err)
		}
		for range 40 {
			if err := write(); err != nil {
				t.Fatalf("%+v: entry %d after the start: %v", c, next, err)
			}
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}
