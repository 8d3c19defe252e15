package sim

import (
	"slices"
	"time"
)

// lateEvent is an event whose delivery to a session is delayed.
type lateEvent struct {
	at   time.Time
	kind string
	data raw
}

// postpone delays an event by a random time between half the session's lag and all of it, keeping
// each guild's events in order. The lock is held.
func (s *session) postpone(g ID, kind string, data raw) {
	at := time.Now().Add(s.lag/2 + time.Duration(s.rng.Int64N(int64(s.lag/2)+1)))
	if last := s.due[g]; at.Before(last) {
		at = last
	}
	s.due[g] = at
	i, _ := slices.BinarySearchFunc(s.late, at, func(e lateEvent, at time.Time) int {
		if e.at.After(at) {
			return 1
		}
		return -1 // after events with the same time
	})
	s.late = slices.Insert(s.late, i, lateEvent{at: at, kind: kind, data: data})
	time.AfterFunc(time.Until(at), s.catchUp)
}

// catchUp pushes the delayed events that are due.
func (s *session) catchUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for len(s.late) > 0 && !s.late[0].at.After(now) {
		e := s.late[0]
		s.late = s.late[1:]
		s.pushLocked(e.kind, e.data, true)
	}
}
