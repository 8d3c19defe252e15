package botlog

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

const (
	// linesFrame is the kind of all frames.
	linesFrame = 'l'
	// frameBytes is the size at which a frame takes no more lines.
	frameBytes = 32 << 10
	// segmentBytes is the size at which a segment takes no more frames. It is small, as a search reads it whole.
	segmentBytes = 1 << 20
)

// segment is a file of lines. It has no index: its name is the time of its first line, and its other lines are older
// than the next segment.
type segment struct {
	first int64 // the At of the first line
	size  int64
}

func (seg segment) name() string { return fmt.Sprintf("%019d", seg.first) }

// listSegments finds the segments of an earlier run.
func (s *Store) listSegments() error {
	names, err := s.o.Folder.Names()
	errs := []error{err}
	for _, name := range names {
		first, err := strconv.ParseInt(name, 10, 64)
		seg := segment{first: first}
		if err != nil || seg.name() != name {
			continue
		}
		f, err := s.o.Folder.Open(name)
		if err == nil {
			seg.size = f.Size
			f.Close()
		}
		errs = append(errs, err)
		s.segments = append(s.segments, seg)
	}
	return errors.Join(errs...)
}

// write appends lines to the files. After an error it returns how many of them it hasn't written. s.mu is held.
func (s *Store) write(lines []Line) (unwritten int, err error) {
	var content, frame []byte
	for len(lines) > 0 {
		content = content[:0]
		n := 0
		for n < len(lines) && len(content) < frameBytes {
			content = appendLine(content, &lines[n])
			n++
		}
		frame = recordfile.AppendFrame(frame[:0], s.o.Cipher, linesFrame, content)
		if err := s.append(frame, lines[0].At); err != nil {
			return len(lines), err
		}
		s.written = lines[n-1].At
		lines = lines[n:]
	}
	return 0, nil
}

// append writes a frame whose first line has the time at.
func (s *Store) append(frame []byte, at int64) error {
	if !s.appendable || s.isComplete(s.segments[len(s.segments)-1], at) {
		seg := segment{first: at, size: int64(len(frame))}
		if err := s.o.Folder.Write(seg.name(), 0, frame); err != nil {
			return errors.Join(err, s.o.Folder.Remove(seg.name()))
		}
		s.segments = append(s.segments, seg)
		s.appendable = true
		return nil
	}
	seg := &s.segments[len(s.segments)-1]
	if err := s.o.Folder.Write(seg.name(), seg.size, frame); err != nil {
		s.appendable = false // somebody may have deleted the folder, which a new segment makes again
		return err
	}
	seg.size += int64(len(frame))
	return nil
}

// isComplete reports whether a segment takes no more frames at the time at. A segment is removed as a whole, so it has
// only a small part of the size and of the time that the limits allow.
func (s *Store) isComplete(seg segment, at int64) bool {
	full := seg.size >= min(segmentBytes, s.o.Bytes/16)
	old := time.Duration(at-seg.first) >= min(time.Hour, s.o.Keep/24)
	return full || old
}

func (s *Store) removeOldest() error {
	if err := s.o.Folder.Remove(s.segments[0].name()); err != nil {
		return err
	}
	s.segments = s.segments[1:]
	if len(s.segments) == 0 {
		s.appendable = false
	}
	return nil
}

// removeBefore removes the segments that have a line from before a time, or from that time.
func (s *Store) removeBefore(t time.Time) error {
	for len(s.segments) > 0 && s.segments[0].first <= t.UnixNano() {
		if err := s.dropOldest(forAge); err != nil {
			return err
		}
	}
	return nil
}

// removeExcess removes the oldest segments while the files are too large. The Raft log needs the disk more than these
// lines do, so they take at most a quarter of the space that is free or already theirs. The newest lines stay, since
// they tell what the full disk has done to the bot.
func (s *Store) removeExcess() error {
	var used int64
	for _, seg := range s.segments {
		used += seg.size
	}
	if used == 0 {
		return nil
	}
	share := used/4 + max(s.o.Folder.Free(), 0)/4
	limit := min(s.o.Bytes, max(share, 2*segmentBytes))
	for used > limit {
		used -= s.segments[0].size
		if err := s.dropOldest(forSize); err != nil {
			return err
		}
	}
	return nil
}

// read calls f with the lines that a segment had at the size in seg. It goes on after a damaged frame, and then returns
// an error. It is no error if the segment was removed meanwhile, or if it ends in a part of a frame, as after a crash.
func (s *Store) read(seg segment, f func(Line)) (damage error) {
	file, err := s.o.Folder.Open(seg.name())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	rest := make([]byte, min(seg.size, file.Size))
	if n, err := file.ReadAt(rest, 0); n < len(rest) {
		return err
	}
	var content []byte
	for len(rest) >= recordfile.HeaderSize {
		size := recordfile.FrameSize(rest)
		if size > int64(len(rest)) {
			break
		}
		if content, err = recordfile.OpenFrame(content[:0], s.o.Cipher, linesFrame, rest[:size]); err != nil {
			damage = err
		}
		eachLine(content, f)
		rest = rest[size:]
	}
	return damage
}
