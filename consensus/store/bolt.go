package store

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// boltFile is the log's database. Consul and Nomad use the same name.
const boltFile = "raft.db"

// boltTimeout is how long to wait for another process to unlock the file.
const boltTimeout = 2 * time.Second

// boltLog is the log of raft-boltdb. bbolt's pages have no checksum, and the library maps the file
// into memory. So damage shows as a panic or a memory fault; both are turned into errors.
type boltLog struct {
	*raftboltdb.BoltStore
	full []Piece
}

// openBolt opens a database, or makes it.
func openBolt(path string, pieceBytes int) (engine, error) {
	full, err := checkPages(path, int64(pieceBytes))
	if err = ignoreAbsent(err); err != nil {
		return nil, fmt.Errorf("can't open the Raft log %s: %w", path, err)
	}
	l := &boltLog{full: full}
	err = l.try(func() (err error) {
		l.BoltStore, err = raftboltdb.New(boltOptions(path))
		return err
	})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("can't open the Raft log %s: another process has it open: %w", path, err)
	case err != nil:
		return nil, Damaged(PartLog, fmt.Errorf("can't open the Raft log %s: %w", path, err))
	}
	return l, nil
}

// boltOptions keeps the freelist out of the file: rebuilding it on open costs less than writing it with each append.
func boltOptions(path string) raftboltdb.Options {
	return raftboltdb.Options{
		Path: path, MsgpackUseNewTimeFormat: true,
		BoltOptions: &bbolt.Options{Timeout: boltTimeout, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
	}
}

// try runs f, and turns a panic or memory fault caused by damage into an error.
func (l *boltLog) try(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errBoltPage, p)
		}
	}()
	return f()
}

// GetLog reads one entry. It resets *out first, because the decoder doesn't overwrite the fields that the data lacks.
func (l *boltLog) GetLog(index uint64, out *raft.Log) error {
	*out = raft.Log{}
	return l.try(func() error { return l.BoltStore.GetLog(index, out) })
}

// StoreLog appends one entry.
func (l *boltLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (l *boltLog) StoreLogs(logs []*raft.Log) error {
	return l.try(func() error { return l.BoltStore.StoreLogs(logs) })
}

// DeleteRange deletes entries, both ends included.
func (l *boltLog) DeleteRange(lo, hi uint64) error {
	return l.try(func() error { return l.BoltStore.DeleteRange(lo, hi) })
}

// pieces lists parts of the log as it was when it was opened.
func (l *boltLog) pieces() ([]Piece, error) { return l.full, nil }

// waste is zero, since bbolt reuses freed pages.
func (l *boltLog) waste() int64 { return 0 }
