package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The frame format of a log file (raft-wal's segment/format.go): an 8-byte header, with the type in the first byte and
// the payload length in the last four, then the payload, padded to a multiple of 8. A commit has no payload.
const (
	walFileHeader  = 32
	walFrameHeader = 8
)

// tail is the newest file of the WAL.
type tail struct {
	file *os.File
	// end is where the last whole append ends.
	end int64
	// index is the offset of the file's index, which the last append wrote; 0 if the file isn't full.
	index uint64
}

// openTail finds the end of the last complete append. last is the index of its last entry, or 0 if there is none.
func openTail(dir string, info types.SegmentInfo, last uint64) (*tail, error) {
	f, err := os.OpenFile(filepath.Join(dir, segment.FileName(info)), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	t := &tail{file: f}
	if last >= info.BaseIndex {
		err = t.walk(last - info.BaseIndex + 1)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", f.Name(), err), f.Close())
	}
	return t, nil
}

// walk skips the given number of entries, and continues to the end of their append.
func (t *tail) walk(entries uint64) error {
	t.end = walFileHeader
	for {
		var h [walFrameHeader]byte
		if _, err := t.file.ReadAt(h[:], t.end); err != nil {
			return err
		}
		at := t.end
		size := int64(binary.LittleEndian.Uint32(h[4:]))
		t.end += walFrameHeader
		switch h[0] {
		case segment.FrameCommit:
			if entries == 0 {
				return nil
			}
			continue
		case segment.FrameEntry:
			entries--
		case segment.FrameIndex:
			t.index = uint64(at + walFrameHeader)
		default:
			return fmt.Errorf("%w: unexpected frame type %d at offset %d", types.ErrCorrupt, h[0], at)
		}
		t.end += (size + 7) &^ 7
	}
}

// clear erases a torn append. Later appends would overwrite only a part of it, and the rest could be mistaken for
// entries. The file keeps its size.
func (t *tail) clear() error {
	stat, err := t.file.Stat()
	if err != nil {
		return err
	}
	torn, err := t.torn()
	if err != nil || !torn {
		return err
	}
	if at, err := t.followed(int(stat.Size() - t.end)); err != nil || at > 0 {
		return errors.Join(err, fmt.Errorf(
			"%w: the Raft log file is damaged in the middle: "+
				"the data at offset %d is unreadable, but later data at offset %d is intact",
			types.ErrCorrupt, t.end, at))
	}
	return errors.Join(t.file.Truncate(t.end), t.file.Truncate(stat.Size()), t.file.Sync())
}

// followed searches past t.end for a later append: a commit frame followed by an intact entry. A crash tears only the
// last append, so a later append proves that the data before it was damaged afterwards. followed returns the entry's
// offset, or 0 if there is none.
func (t *tail) followed(size int) (at int64, err error) {
	b := make([]byte, size)
	n, err := t.file.ReadAt(b, t.end)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	b = bytes.TrimRight(b[:n], "\x00")
	for o := 0; o+2*walFrameHeader < len(b); o += 8 {
		commit := b[o : o+walFrameHeader]
		entry := b[o+walFrameHeader:]
		if commit[0] != segment.FrameCommit || commit[1]|commit[2]|commit[3] != 0 || entry[0] != segment.FrameEntry {
			continue
		}
		length := int(binary.LittleEndian.Uint32(entry[4:]))
		if length <= len(entry)-walFrameHeader && wholeEntry(entry[walFrameHeader:][:length]) {
			return t.end + int64(o) + walFrameHeader, nil
		}
	}
	return 0, nil
}

// wholeEntry reports whether b is an intact log entry.
func wholeEntry(b []byte) (ok bool) {
	defer func() {
		if recover() != nil { // the library's decoder may panic on damaged data
			ok = false
		}
	}()
	var l raft.Log
	return new(wal.BinaryCodec).Decode(b, &l) == nil && unsum(&l) == nil
}

// torn reports whether anything but zeros follows the end.
func (t *tail) torn() (bool, error) {
	const piece = 256 << 10
	buf := make([]byte, piece)
	zeroes := make([]byte, piece)
	for at := t.end; ; {
		n, err := t.file.ReadAt(buf, at)
		if !bytes.Equal(buf[:n], zeroes[:n]) {
			return true, nil
		}
		at += int64(n)
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
}
