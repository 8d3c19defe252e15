package store

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// walDir is the folder of the WAL.
const walDir = "wal"

// walLog is the log of raft-wal, with workarounds for the faults of v0.4.1 (docs/design/consensus.md, "Two stores for
// the log").
type walLog struct {
	*wal.WAL
	list *walList
	size int // bytes per file
}

// openWAL opens a WAL with files of size bytes.
func openWAL(dir string, size int, hl hclog.Logger) (engine, error) {
	l, err := openWALOn(walFS(), dir, size, hl)
	if err != nil {
		return nil, err
	}
	return l, nil
}

func openWALOn(disk types.VFS, dir string, size int, hl hclog.Logger) (*walLog, error) {
	if err := makePrivate(dir); err != nil {
		return nil, fmt.Errorf("can't create the Raft log's directory: %w", err)
	}
	l := &walLog{list: &walList{dir: dir}, size: size}
	files := &walFiles{segment.NewFiler(dir, disk), l.list}
	err := files.repair(size)
	if err == nil {
		l.WAL, err = wal.Open(dir, wal.WithMetaStore(l.list), wal.WithSegmentFiler(files),
			wal.WithSegmentSize(size), wal.WithLogger(hl.Named("wal")))
	}
	if err != nil {
		return nil, Damaged(PartLog, fmt.Errorf("can't open the Raft log %s: %w", dir, err))
	}
	return l, nil
}

// StoreLogs appends entries. Once a file is full, the library creates the next one in the background and only logs a
// failure; the next append then fails with ErrSealed. StoreLogs returns the real cause instead.
func (l *walLog) StoreLogs(logs []*raft.Log) error {
	err := l.WAL.StoreLogs(logs)
	if failed := l.list.failed.Load(); errors.Is(err, types.ErrSealed) && failed != nil {
		return fmt.Errorf("can't create the next Raft log file: %w", *failed)
	}
	return err
}

// pieces lists the full files.
func (l *walLog) pieces() (full []Piece, err error) {
	state, err := l.list.Load(l.list.dir)
	for _, f := range state.Segments {
		if !f.SealTime.IsZero() {
			full = append(full, Piece{f.MinIndex, f.MaxIndex, int64(f.SizeLimit)})
		}
	}
	return full, err
}

// waste is half a file on average: the library starts a new file after a truncation.
func (l *walLog) waste() int64 { return int64(l.size / 2) }

// walFiles opens and makes the files of a WAL.
type walFiles struct {
	*segment.Filer
	list *walList
}

// Open opens a full file for reading. raft-wal v0.4.0, which botnode's first version uses, leaves a truncated file
// without an index and can't reopen it. Such a file is read like the newest file, which has no index either. The file
// still holds the truncated entries, but the log reads none above the highest index that the list of files gives for
// it.
func (f *walFiles) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	if info.IndexStart == 0 {
		return f.RecoverTail(info)
	}
	return f.Filer.Open(info)
}

// Create creates a file. If that fails, as on a full disk, it deletes the partial file so that the next start retries.
func (f *walFiles) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.Filer.Create(info)
	if err != nil && !errors.Is(err, os.ErrExist) {
		_ = f.Delete(info.BaseIndex, info.ID) // the file may not exist
	}
	return w, f.list.note(err)
}

// repair fixes the newest file after a crash during a write, so that the library can continue from it. It erases a torn
// append, and lists the file as full if it is.
func (f *walFiles) repair(size int) error {
	dir := f.list.dir
	state, err := f.list.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	newest := &state.Segments[len(state.Segments)-1]
	if !newest.SealTime.IsZero() {
		return nil
	}
	w, err := f.RecoverTail(*newest)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the library recreates the file
	}
	if err != nil {
		return err
	}
	last := w.LastIndex()
	if err := w.Close(); err != nil {
		return err
	}
	t, err := openTail(dir, *newest, last)
	if err != nil {
		return err
	}
	if err := errors.Join(t.clear(), t.file.Close()); err != nil || t.index == 0 {
		return err
	}
	newest.SealTime = time.Now()
	newest.IndexStart = t.index
	newest.MaxIndex = last
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1, SizeLimit: uint32(size),
		Codec: newest.Codec, CreateTime: newest.SealTime,
	})
	state.NextSegmentID++
	return f.list.CommitState(state)
}
