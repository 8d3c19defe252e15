package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/storage/durable"
)

// Kind says where the log is kept.
type Kind string

const (
	// WAL is a write-ahead log (raft-wal): one write and one sync per append.
	WAL Kind = "wal"
	// Bolt is a raft-boltdb database, as in Consul and Nomad: slower, but bbolt's tools can inspect it.
	Bolt Kind = "bolt"
)

// Kinds lists all log stores, the default first.
var Kinds = []Kind{WAL, Bolt}

// engine is the log as one of the two libraries stores it.
type engine interface {
	raft.LogStore
	io.Closer
	// pieces implements Store.Pieces, and waste implements Store.Waste.
	pieces() ([]Piece, error)
	waste() int64
}

// checkedLog is a library's log with what the libraries lack: a checksum of each entry, encryption, and a record of how
// far the log had been written.
type checkedLog struct {
	engine
	o          Options
	kind       Kind
	encryption *encryption
	extent     *extentRecord
	// snapshot returns the highest index that a snapshot covers; commit returns a committed index.
	snapshot, commit func() uint64

	// mu serializes appends and deletions: raft compacts the log while it appends.
	mu sync.Mutex
	// moving is locked, after mu, while engine is replaced. Code that uses engine without holding mu takes the read
	// lock.
	moving sync.RWMutex
}

// openLog opens a directory's log in the store that the options select. used says that the directory isn't new.
func openLog(o Options, enc *encryption, snapshot func() uint64, used bool) (*checkedLog, error) {
	extent, err := openExtent(o.Dir, used)
	if err != nil {
		return nil, err
	}
	l := &checkedLog{o: o, encryption: enc, extent: extent, snapshot: snapshot, commit: func() uint64 { return 0 }}
	if err := l.open(o); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// open opens the existing log or creates one, and migrates it if the options select the other store.
func (l *checkedLog) open(o Options) (err error) {
	known := false
	l.kind, known = kindOf(o.Dir)
	if !known {
		l.kind = cmp.Or(o.Log, WAL)
		if err := makeLog(l.kind, o); err != nil {
			return fmt.Errorf("can't create the Raft log: %w", err)
		}
	}
	if l.engine, err = openEngine(l.kind, filepath.Join(o.Dir, fileOf(l.kind)), o); err != nil {
		return err
	}
	if err := l.verify(); err != nil || o.Log == "" || o.Log == l.kind {
		return err
	}
	if err := l.moveTo(o.Log); err != nil {
		return fmt.Errorf("can't migrate the Raft log from %s to %s: %w", l.kind, o.Log, err)
	}
	l.kind = o.Log
	return nil
}

// makeLog creates an empty log under a temporary name, so that an interrupted creation isn't mistaken for damage.
func makeLog(k Kind, o Options) error {
	path := filepath.Join(o.Dir, fileOf(k))
	l, err := openEngine(k, path+copySuffix, o)
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		return err
	}
	return durable.Rename(path+copySuffix, path)
}

// openEngine opens the log at a path, or makes it.
func openEngine(k Kind, path string, o Options) (engine, error) {
	switch k {
	case WAL:
		return openWAL(path, o.SegmentBytes, o.Libraries)
	case Bolt:
		return openBolt(path, o.SegmentBytes)
	}
	return nil, fmt.Errorf("unknown log store %q: must be one of %v", k, Kinds)
}

// verify checks the log against the extent, and reads all entries above the snapshot.
func (l *checkedLog) verify() error {
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	if err := l.extent.begin(last); err != nil {
		return err
	}
	snapshot := l.snapshot()
	if err := l.extent.check(last, snapshot); err != nil {
		return err
	}
	var e raft.Log
	for i := max(first, snapshot+1); i <= last; i++ {
		if err := l.GetLog(i, &e); err != nil {
			return Damaged(PartLog, fmt.Errorf("can't read Raft log entry %d (the log has entries %d to %d): %w",
				i, first, last, err))
		}
	}
	return nil
}

// FirstIndex returns the first index, 0 for none.
func (l *checkedLog) FirstIndex() (uint64, error) {
	l.moving.RLock()
	defer l.moving.RUnlock()
	return l.engine.FirstIndex()
}

// LastIndex returns the last index, 0 for none.
func (l *checkedLog) LastIndex() (uint64, error) {
	l.moving.RLock()
	defer l.moving.RUnlock()
	return l.engine.LastIndex()
}

// GetLog reads one entry. A damaged entry that a snapshot covers is reported as not found, so raft sends the snapshot.
func (l *checkedLog) GetLog(index uint64, out *raft.Log) error {
	err := l.read(index, out)
	if err == nil {
		err = unsum(out)
	}
	if err == nil {
		err = l.encryption.decrypt(out)
	}
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) && index <= l.snapshot() {
		return raft.ErrLogNotFound
	}
	return err
}

// read reads an entry with its checksum still attached. The libraries' decoders may panic on damaged data.
func (l *checkedLog) read(index uint64, out *raft.Log) (err error) {
	l.moving.RLock()
	defer l.moving.RUnlock()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errEntrySum, p)
		}
	}()
	if err := l.engine.GetLog(index, out); err != nil {
		return err
	}
	if out.Index != index {
		return fmt.Errorf("the stored Raft log entry has index %d, not the one requested", out.Index)
	}
	return nil
}

// StoreLog appends one entry.
func (l *checkedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (l *checkedLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(logs) == 0 {
		return nil
	}
	if err := l.dropSuperseded(logs[0].Index); err != nil {
		return err
	}
	if err := l.engine.StoreLogs(l.encode(logs)); err != nil {
		return err
	}
	return l.extent.stored(logs[len(logs)-1].Index, l.commit())
}

// encode returns entries as they are stored. The checksum covers the encrypted bytes, so it finds damage without a key.
func (l *checkedLog) encode(logs []*raft.Log) []*raft.Log {
	out := make([]*raft.Log, len(logs))
	for i, e := range logs {
		out[i] = summed(l.encryption.encrypt(e))
	}
	return out
}

// dropSuperseded deletes the whole log if it ends before the entry next could follow it, and a snapshot covers the
// entries in between. Raft deletes such a log when it installs the snapshot, but not after a crash between the two
// steps. The log must go, because the WAL rejects an entry that doesn't follow its last one.
func (l *checkedLog) dropSuperseded(next uint64) error {
	last, err := l.LastIndex()
	if err != nil || last == 0 || next <= last+1 || l.snapshot() < next-1 {
		return err
	}
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	return l.remove(first, last)
}

// DeleteRange deletes entries, both ends included.
func (l *checkedLog) DeleteRange(lo, hi uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.remove(lo, hi)
}

// remove is DeleteRange with the lock held.
func (l *checkedLog) remove(lo, hi uint64) error {
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	if err := l.extent.deleting(first, lo, hi, l.snapshot()); err != nil {
		return err
	}
	return l.engine.DeleteRange(lo, hi)
}

// Close closes the log.
func (l *checkedLog) Close() error {
	err := l.extent.file.Close()
	if l.engine != nil {
		err = errors.Join(l.engine.Close(), err)
	}
	return err
}
