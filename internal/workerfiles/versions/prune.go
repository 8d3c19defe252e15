package versions

import (
	"slices"
	"time"
)

// segmentTime is the age at which a segment is followed by a new one. Only whole segments are removed, so the history
// keeps a version for up to this much longer than Options.Reach.
func (s *Store) segmentTime() time.Duration { return s.o.Reach / 2 }

// expire removes the segments that the history doesn't need for its reach. It adds up the times of the later segments,
// and counts none for more than segmentTime. So a clock that jumps ahead costs one segment, and not all of them.
// knowsBots says that the store has been told which bots have files.
func (s *Store) expire(t *track, knowsBots bool) {
	var covered time.Duration
	end := time.Now()
	if !t.isLinked { // as for a bot that was removed, which gets no later segments
		end = t.unlinkedAt
		// A restart resets unlinkedAt. But a bot that still had files after segmentTime would have a later segment.
		isRemoved := knowsBots && t.current.Rev == 0
		if g := t.last(); isRemoved && g != nil && end.Sub(g.Created) > s.segmentTime() {
			end = g.Created.Add(s.segmentTime())
		}
		covered = time.Since(end)
	}
	for i, g := range slices.Backward(t.segments) {
		if covered >= s.o.Reach {
			s.removeOldest(t, i+1)
			return
		}
		covered += min(max(end.Sub(g.Created), 0), s.segmentTime())
		end = g.Created
	}
}

// makeRoom removes the oldest segments until so many bytes are spare, and reports whether they are. If the bytes
// wouldn't fit even then, it removes only what the history has to give up anyway.
func (s *Store) makeRoom(bytes int64) bool {
	var used int64
	for _, t := range s.tracks {
		for _, g := range t.segments {
			used += g.size
		}
	}
	if used == 0 && bytes == 0 {
		return true
	}
	spare := s.o.Spare()
	fits := spare+used >= bytes
	if !fits {
		bytes = 0
	}
	for t := s.oldestTrack(); t != nil && spare < bytes; t = s.oldestTrack() {
		spare += t.segments[0].size
		s.removeOldest(t, 1)
	}
	return fits
}

// oldestTrack returns the track with the oldest segment, or nil if there is no segment.
func (s *Store) oldestTrack() (oldest *track) {
	for _, t := range s.tracks {
		if len(t.segments) == 0 {
			continue
		}
		if oldest == nil || t.segments[0].number < oldest.segments[0].number {
			oldest = t
		}
	}
	return oldest
}

func (s *Store) removeOldest(t *track, count int) {
	for _, g := range t.segments[:count] {
		s.removeFile(g)
	}
	t.segments = slices.Delete(t.segments, 0, count)
	if len(t.segments) == 0 {
		t.unlink()
	}
}

func (s *Store) removeFile(g *segment) {
	if err := s.o.Folder.Remove(segmentName(g.number)); err != nil {
		s.report(err)
	}
}
