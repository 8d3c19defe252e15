package sim

import "slices"

// Happening is an event of a guild, as it was dispatched to a session.
type Happening struct {
	Kind string
	Data []byte
}

// Happened returns, in order, the events of a guild that at least one session took. It needs
// Options.KeepHappened. A session's initial events aren't included.
func (s *Server) Happened(guild ID) []Happening {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	return slices.Clone(s.hub.happened[guild])
}
