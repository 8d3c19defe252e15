package controller

import (
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/worker/protocol"
)

// Stream is a protocol.Stream that is safe for concurrent use, with the guilds at its position.
type Stream struct {
	copy *Copy
	wake signal

	// Guarded by Host.mu.
	rules *protocol.Stream
	taken uint64 // the position of the last event that the connection has got
	// past is the cache at pastPos, while the copy catches up.
	past    *cache.Cache
	pastPos uint64
}

// Take returns the items that wait, and a channel that tells of more. over means that the connection has to end.
func (s *Stream) Take() (items []protocol.Item, wake <-chan struct{}, over bool) {
	h := s.copy.host
	h.locked(func() {
		items, over = s.rules.Take()
		for _, it := range items {
			if it.Entry != nil && !it.Ahead {
				s.taken = max(s.taken, it.Pos)
			}
		}
		if s.rules.CaughtUp() {
			s.past = nil
			s.copy.guilds = nil
		}
	})
	if len(items) == protocol.PageSize {
		h.wake.raise()
	}
	return items, s.wake, over
}

// Guilds returns the cache as of the last item taken, while the copy catches up; nil afterwards. Members from a later
// cache would hide the changes that the library has yet to see.
func (s *Stream) Guilds() (guilds *cache.Cache) {
	var stale bool
	var pos uint64
	s.copy.host.locked(func() { guilds, stale, pos = s.past, s.pastPos != s.taken, s.taken })
	if guilds == nil || !stale {
		return guilds
	}
	past, ok := s.copy.cacheAt(pos)
	if !ok {
		return nil
	}
	guilds = past.Cache()
	s.copy.host.locked(func() { s.past, s.pastPos = guilds, pos })
	return guilds
}

// Serves reports whether the copy has taken over, and else whether it waits as a standby.
func (s *Stream) Serves() (serves, standby bool) {
	s.copy.host.locked(func() { serves, standby = s.copy.rules.Serves() })
	return serves, standby
}

// Pong records that the client has read everything before a ping.
func (s *Stream) Pong(ping uint64) { s.copy.host.input(func() { s.rules.Pong(ping) }) }

// Close records that the connection has ended.
func (s *Stream) Close() { s.copy.host.input(s.rules.Close) }
