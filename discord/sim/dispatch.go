package sim

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Dispatch sends an event of any type to the sessions that would get it: those
// whose shard has the guild, and whose intents cover the type. Events of guild 0
// go to shard 0. data is encoded as JSON; raw JSON passes as it is.
//
// The guild's true state doesn't change, and data isn't validated: the caller is responsible for
// making it look like Discord's. Dispatch returns how many sessions took the event.
func (s *Server) Dispatch(guild ID, kind string, data any) (int, error) {
	b, err := json.Marshal(data)
	if err != nil {
		return 0, fmt.Errorf("sim: invalid data for event %s: %w", kind, err)
	}
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	if guild != 0 && s.world.guildOf(guild) == nil {
		return 0, ErrUnknown
	}
	return s.hub.emit(guild, kind, b), nil
}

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
