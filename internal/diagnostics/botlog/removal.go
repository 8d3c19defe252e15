package botlog

import (
	"fmt"
	"io"
)

// removalFile has a store's Removal, as two words. Its name is no segment's, so earlier versions leave it alone.
const removalFile = "removed"

// Removal tells of the newest lines that a store has removed.
type Removal struct {
	// Through is the At of the last of them.
	Through int64  `json:"through"`
	Why     string `json:"why"`
}

// The values of Removal.Why, which are those of api.DroppedLogs.
const (
	forAge   = "age"
	forSize  = "size"
	byForget = "forget"
)

// dropOldest removes the oldest segment for a limit, and notes that for the readers. s.mu is held.
func (s *Store) dropOldest(why string) error {
	removal := Removal{Through: s.segments[0].first, Why: why}
	_ = s.read(s.segments[0], func(l Line) { removal.Through = l.At }) // damage only makes the time too early
	if err := s.removeOldest(); err != nil {
		return err
	}
	s.noteRemoval(removal)
	return nil
}

// noteRemoval remembers a removal. If the disk fails, only this process knows of it. s.mu is held.
func (s *Store) noteRemoval(r Removal) {
	s.removed = r
	_ = s.o.Folder.Replace(removalFile, fmt.Append(nil, r.Through, " ", r.Why))
}

// readRemoval returns what an earlier run has noted, or zero.
func (s *Store) readRemoval() (r Removal) {
	f, err := s.o.Folder.Open(removalFile)
	if err != nil {
		return Removal{}
	}
	defer f.Close()
	if _, err := fmt.Fscan(io.NewSectionReader(f, 0, f.Size), &r.Through, &r.Why); err != nil {
		return Removal{}
	}
	return r
}
