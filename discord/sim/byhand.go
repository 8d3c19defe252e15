package sim

import (
	"bytes"
	"encoding/json"
)

// Join has a new user join a guild.
func (s *Server) Join(guild ID) (user ID, err error) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	g := s.world.guildOf(guild)
	if g == nil {
		return 0, ErrUnknown
	}
	return s.changes.memberAdd(g), nil
}

// Component returns the newest message that has a component with this custom_id, and its channel.
// Both are 0 if there is none.
func (s *Server) Component(customID string) (channel, message ID) {
	id, _ := json.Marshal(customID) // a string always encodes
	want := append([]byte(`"custom_id":`), id...)
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for in, h := range s.world.msgs {
		for key, m := range h.rows {
			if key > message && bytes.Contains(m, want) {
				channel, message = in, key
			}
		}
	}
	return channel, message
}
