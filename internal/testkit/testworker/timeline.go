package testworker

import (
	"slices"
	"time"
)

// Timeline is a process's own record of when it could take events. A time is zero until it has come.
type Timeline struct {
	// IdentifiedAt is when it sent the first IDENTIFY that got a READY, and LoggedInAt when its last shard got one.
	IdentifiedAt, LoggedInAt time.Time
	// LoadedAt is when its last shard had loaded.
	LoadedAt time.Time
	Pauses   []Pause
	// WasTerminated means that a SIGTERM has ended it.
	WasTerminated bool
}

// Pause is a time for which the supervisor has paused a process. To is zero if it was never resumed.
type Pause struct{ From, To time.Time }

// Timeline must not be called inside the process's own Do.
func (p *Process) Timeline() Timeline {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.timeline
	t.Pauses = slices.Clone(t.Pauses)
	t.WasTerminated = p.exit.Status == terminated.Status
	return t
}

func (s *shard) noteLogin() {
	s.Do(func() {
		if s.timeline.IdentifiedAt.IsZero() {
			s.timeline.IdentifiedAt = s.identifiedAt
		}
		s.shardsLoggedIn++
		if s.shardsLoggedIn >= len(s.Shards.IDs) {
			s.timeline.LoggedInAt = time.Now()
		}
	})
}

func (s *shard) noteLoaded() {
	s.Do(func() {
		s.shardsLoaded++
		if s.shardsLoaded >= len(s.Shards.IDs) {
			s.timeline.LoadedAt = time.Now()
		}
	})
}
