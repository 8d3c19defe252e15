package controller

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/lookahead"
	"github.com/botnode/botnode/worker/protocol"
)

// Stream is the source of events for one gateway connection of a copy, which is a running instance of a worker or of a
// client that catches up. It makes a protocol.Stream safe for concurrent use. While the copy works through a backlog,
// the Stream also provides the guilds as they were at the connection's position in the journal.
type Stream struct {
	copy *Copy
	wake signal // raised when there are items to take

	// The fields below are guarded by Host.mu.
	protocol *protocol.Stream
	// takenPos is the position of the last event that the connection has taken in the journal's order.
	takenPos uint64
	// takenAhead has the changes of guilds after takenPos that the connection has taken.
	takenAhead []*fsm.Entry
	// pastGuilds is the result of Guilds, unless isOutdated is set. It is nil once the copy has caught up.
	pastGuilds *cache.Cache
	isOutdated bool
}

// Take returns the next items to write to the connection, and a channel that receives a value when there are more.
// over means that the connection has to end.
func (s *Stream) Take() (items []protocol.Item, wake <-chan struct{}, over bool) {
	h := s.copy.host
	h.locked(func() {
		items, over = s.protocol.Take()
		for _, it := range items {
			s.noteTaken(it)
		}
		s.takenAhead = slices.DeleteFunc(s.takenAhead, func(e *fsm.Entry) bool { return e.Pos <= s.takenPos })
		if s.protocol.CaughtUp() {
			s.pastGuilds = nil
			s.copy.startGuilds = nil
		}
	})
	if len(items) == protocol.PageSize { // after a full page, the protocol has to read on in the journal
		h.wake.raise()
	}
	return items, s.wake, over
}

// noteTaken follows the connection's position. Host.mu is held.
func (s *Stream) noteTaken(it protocol.Item) {
	switch {
	case it.Entry == nil || it.Pos <= s.takenPos: // a ping or an order
	case !it.Ahead:
		s.takenPos = it.Pos
		s.isOutdated = true
	case lookahead.ChangesGuild(it.Type):
		s.takenAhead = append(s.takenAhead, it.Entry)
		s.isOutdated = true
	}
}

// HasTaken reports whether the connection has taken all its events up to a position.
func (s *Stream) HasTaken(pos uint64) (hasTaken bool) {
	s.copy.host.locked(func() { hasTaken = s.protocol.HasTaken(pos) })
	return hasTaken
}

// Guilds returns the cache as the events that the connection has taken have left it, and nil once the copy has caught
// up. Requests for members are answered from it: members from a later cache would hide the changes that the library
// has yet to see as events.
func (s *Stream) Guilds() (guilds *cache.Cache) {
	var stale bool
	var pos uint64
	var ahead []*fsm.Entry
	s.copy.host.locked(func() {
		guilds = s.pastGuilds
		pos = s.takenPos
		ahead = slices.Clone(s.takenAhead)
		stale = s.isOutdated
	})
	if guilds == nil || !stale {
		return guilds
	}
	past, ok := s.copy.pastAt(pos)
	if !ok {
		return nil
	}
	guilds = past.With(ahead).Cache()
	s.copy.host.locked(func() {
		s.pastGuilds = guilds
		s.isOutdated = false
	})
	return guilds
}

// Serves reports whether the copy has taken over the bot's events. If it hasn't, standby reports whether it is waiting
// as a standby, to take over when the active copy fails.
func (s *Stream) Serves() (serves, standby bool) {
	s.copy.host.locked(func() { serves, standby = s.copy.protocol.Serves() })
	return serves, standby
}

// NoteGuildsWritten records that the program has taken another batch of the guilds that follow its READY.
func (s *Stream) NoteGuildsWritten() { s.copy.host.locked(s.protocol.NoteGuildsWritten) }

// Pong records that the program has answered the WebSocket ping with this number, and so has read everything before it.
func (s *Stream) Pong(ping uint64) { s.copy.host.input(func() { s.protocol.Pong(ping) }) }

// Close records that the connection has ended.
func (s *Stream) Close() { s.copy.host.input(s.protocol.Close) }
