package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/storage/durable"
)

// order is the byte order of the extent and of entry checksums.
var order = binary.LittleEndian

// extent says how much of the log a directory must hold, because the node has acknowledged that much.
type extent struct {
	// Base is the highest index deleted by compaction. A snapshot must cover it.
	Base uint64
	// Last is the last entry that is on disk, in the log or covered by a snapshot.
	Last uint64
	// Commit is an index that was committed.
	Commit uint64
}

// extentFile holds the extent, in two slots that are written in turn.
const extentFile = "extent"

const (
	slotSize  = 512   // a sector, so that a torn write hits one slot
	extentLen = 6 * 8 // sequence number, the extent's three fields, a zero, checksum
)

// extentRecord is the extent on disk. In the log itself, an append that a crash has torn and an append that was damaged
// later look alike: both leave a wrong checksum at the end. The record tells them apart.
//
// The record is written after each append, so it is never ahead of the log. It isn't synced: its 48 bytes stay in the
// page cache, which survives the process. After a power cut the record may be a few seconds old. Before entries are
// deleted, the record is lowered and synced, so that it isn't ahead of the log then either.
type extentRecord struct {
	file *os.File
	seq  uint64
	now  extent
	// isBlank means that the file had only zeros when it was opened.
	isBlank bool
}

// openExtent opens the record, or creates it in a new directory. known says that the directory isn't new, so the record
// must exist.
func openExtent(dir string, known bool) (*extentRecord, error) {
	path := filepath.Join(dir, extentFile)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) && !known {
		if err := durable.WriteFile(dir, extentFile, make([]byte, 2*slotSize)); err != nil {
			return nil, err
		}
		f, err = os.OpenFile(path, os.O_RDWR, 0)
	}
	if err != nil {
		return nil, Damaged(PartLog, err)
	}
	r := &extentRecord{file: f}
	if err := r.read(); err != nil {
		return nil, errors.Join(Damaged(PartLog, fmt.Errorf("%s: %w", path, err)), f.Close())
	}
	return r, nil
}

// read loads the newer slot that has a valid checksum. Both slots are zero until begin is called.
func (r *extentRecord) read() error {
	b := make([]byte, 2*slotSize)
	n, err := r.file.ReadAt(b, 0)
	failed := err != nil && !errors.Is(err, io.EOF)
	if failed || n < len(b) {
		return fmt.Errorf("could read only %d bytes: %w", n, errors.Join(err, durable.ErrDamaged))
	}
	empty := true
	good := false
	for slot := range 2 {
		s := b[slot*slotSize:][:slotSize]
		for _, c := range s {
			empty = empty && c == 0
		}
		if order.Uint64(s[extentLen-8:]) != xxh3.Hash(s[:extentLen-8]) {
			continue
		}
		if seq := order.Uint64(s); !good || seq > r.seq {
			good = true
			r.seq = seq
			r.now = extent{order.Uint64(s[8:]), order.Uint64(s[16:]), order.Uint64(s[24:])}
		}
	}
	if !good && !empty {
		return durable.ErrDamaged
	}
	r.isBlank = empty
	return nil
}

// begin writes the first record, before the log has an entry. So a blank file beside entries has lost its contents.
func (r *extentRecord) begin(lastIndex uint64) error {
	if !r.isBlank {
		return nil
	}
	if lastIndex > 0 {
		return Damaged(PartLog, fmt.Errorf("%s has only zeros, although the Raft log has entries", r.file.Name()))
	}
	return r.put(extent{}, true)
}

// write stores e. With sync, e is durable when write returns.
func (r *extentRecord) write(e extent, sync bool) error {
	r.seq++
	return r.put(e, sync)
}

// put is write under the current sequence number.
func (r *extentRecord) put(e extent, sync bool) error {
	b := make([]byte, 0, extentLen)
	for _, v := range [...]uint64{r.seq, e.Base, e.Last, e.Commit, 0} {
		b = order.AppendUint64(b, v)
	}
	b = order.AppendUint64(b, xxh3.Hash(b))
	if _, err := r.file.WriteAt(b, int64(r.seq%2)*slotSize); err != nil {
		return err
	}
	r.now = e
	if sync {
		return r.file.Sync()
	}
	return nil
}

// stored records an append.
func (r *extentRecord) stored(last, commit uint64) error {
	e := r.now
	e.Last = last
	e.Commit = max(e.Commit, min(commit, last))
	return r.write(e, false)
}

// deleting records the deletion of the entries lo to hi before it happens. first is the log's first index, and snapshot
// is the last index that a snapshot covers. Entries that are deleted at the front are covered by the snapshot. Other
// deleted entries were never committed.
func (r *extentRecord) deleting(first, lo, hi, snapshot uint64) error {
	e := r.now
	covered := min(hi, snapshot)
	if lo <= first {
		e.Base = max(e.Base, covered)
	}
	cutsEnd := lo > first
	dropsAllBeyondSnapshot := hi >= e.Last && hi > covered
	if cutsEnd || dropsAllBeyondSnapshot {
		e.Last = max(lo-1, covered)
	}
	return r.write(e, true)
}

// check compares the record with the actual end of the log and the snapshot's index.
func (r *extentRecord) check(last, snapshot uint64) error {
	switch e := r.now; {
	case snapshot < e.Base:
		return Damaged(PartSnapshot, fmt.Errorf(
			"data is missing: the newest readable snapshot ends at index %d, "+
				"but the Raft log entries up to index %d were already deleted", snapshot, e.Base))
	case max(last, snapshot) < e.Last:
		return Damaged(PartLog,
			fmt.Errorf("entries are missing at the end of the Raft log: "+
				"it ends at index %d, but entries up to %d had been written", max(last, snapshot), e.Last))
	}
	return nil
}
