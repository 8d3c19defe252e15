package controller

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
)

// Item is the next thing to write to a gateway connection: an event, or else a WebSocket ping.
type Item struct {
	*fsm.Entry
	// Tag, unless it is nil, is the value of the field "botnode" in the event's d.
	Tag []byte
	// Ping is the number that Stream.Pong gets back.
	Ping uint64
}

// Stream is what a copy has for one of its gateway connections. Its methods are safe for concurrent use.
type Stream struct {
	copy   *Copy
	shard  int
	passes func(*fsm.Entry) bool
	since  time.Time
	wake   signal

	// Guarded by Copy.mu.
	queue []Item
	ready bool
	busy  bool // its program may still fail in its start
	pong  uint64
	over  bool
	taken uint64 // the position of the last event that the connection has got
	// past is the cache at pastPos, while the copy catches up.
	past    *cache.Cache
	pastPos uint64
}

// Take returns the items that wait, and a channel that tells of more. over means that the connection has to end.
func (s *Stream) Take() (items []Item, wake <-chan struct{}, over bool) {
	c := s.copy
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(s.queue) >= pageSize {
		c.wake.raise()
	}
	n := min(len(s.queue), pageSize)
	items, s.queue = s.queue[:n:n], s.queue[n:]
	for _, it := range items {
		if it.Entry != nil && !ForRequester(it.Type) {
			s.taken = max(s.taken, it.Pos)
		}
	}
	switch {
	case len(s.queue) > 0:
		s.wake.raise()
	case c.caughtUp:
		s.queue, s.past = nil, nil
	default:
		s.queue = nil
	}
	return items, s.wake, s.over
}

// Guilds returns the cache as of the last item taken, while the copy catches up; nil afterwards. Members from a later
// cache would hide the changes that the library has yet to see.
func (s *Stream) Guilds() *cache.Cache {
	c := s.copy
	c.mu.Lock()
	guilds, stale, pos := s.past, s.pastPos != s.taken, s.taken
	c.mu.Unlock()
	if guilds == nil || !stale {
		return guilds
	}
	past, ok := c.cacheAt(pos)
	if !ok {
		return nil
	}
	guilds = past.Cache()
	c.mu.Lock()
	defer c.mu.Unlock()
	s.past, s.pastPos = guilds, pos
	return guilds
}

// Serves reports whether the copy has taken over, and else whether it waits as a standby.
func (s *Stream) Serves() (serves, standby bool) {
	c := s.copy
	c.mu.Lock()
	defer c.mu.Unlock()
	serves = c.plain || !c.activeAt.IsZero()
	return serves, c.standby && !serves
}

// Pong records that the client has read everything before a ping.
func (s *Stream) Pong(ping uint64) {
	c := s.copy
	c.mu.Lock()
	defer c.mu.Unlock()
	if ping > c.pings {
		return
	}
	s.pong = max(s.pong, ping)
	if c.plain {
		for _, e := range slices.Clone(c.open) {
			if e.stream == s && e.ping <= ping {
				c.done(e.Pos, 0)
			}
		}
		c.dirty.raise()
	}
	c.wake.raise()
}

// Close records that the connection has ended. Until a worker follows the journal, its library may try again.
func (s *Stream) Close() {
	c := s.copy
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams[s.shard] != s {
		return
	}
	delete(c.streams, s.shard)
	if c.following || c.supervisor == nil {
		c.halt(end{why: "the worker's gateway connection closed", vague: true})
	}
}

// push queues an item. The lock is held.
func (s *Stream) push(it Item) {
	if s.copy.plain {
		it.Tag = nil
	}
	s.queue = append(s.queue, it)
	s.wake.raise()
}

// eventOrders is the type of the dispatch that carries orders.
const eventOrders = "BOTNODE"

// orders tell an add-on what becomes of what it has held back.
type orders struct {
	Active bool     `json:"active,omitempty"`
	Run    []uint64 `json:"run,omitempty"`
	Drop   []uint64 `json:"drop,omitempty"`
}

// order queues orders for the add-on, if there is one. The lock is held.
func (s *Stream) order(o orders) {
	if !s.copy.plain {
		raw, _ := json.Marshal(o) // plain values
		s.push(Item{Entry: &fsm.Entry{Type: eventOrders, Raw: raw}})
	}
}
