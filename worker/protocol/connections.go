package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// connections are a copy's gateway connections, one for each of its shards.
type connections struct {
	streams []*Stream // ordered by shard
	// shards is the total of shards that the program has named in its IDENTIFYs; 0 before the first.
	shards int
	// ofPart are the shards of the copy's part; the zero value if the copy has to connect for all shards.
	ofPart fsm.ShardList
	// lastPing is the number of the last ping that was queued. Each ping goes to all connections.
	lastPing uint64
}

// add takes a new connection. If its shard has a connection already, the library has given up the old connection, and
// the node has not noticed yet. So the new connection replaces the old one.
func (c *connections) add(s *Stream, shards int) {
	if i, found := c.index(s.shard); found {
		c.streams[i].end()
		c.streams[i] = s
	} else {
		c.streams = slices.Insert(c.streams, i, s)
	}
	c.shards = shards
}

// acceptsTotal reports whether a new connection's total of shards agrees with that of the others.
func (c *connections) acceptsTotal(shards int) bool { return len(c.streams) == 0 || shards == c.shards }

func (c *connections) remove(s *Stream) {
	c.streams = slices.DeleteFunc(c.streams, func(other *Stream) bool { return other == s })
}

func (c *connections) index(shard int) (i int, found bool) {
	return slices.BinarySearchFunc(c.streams, shard, func(s *Stream, shard int) int { return s.shard - shard })
}

// ofShard returns a shard's connection, or nil.
func (c *connections) ofShard(shard int) *Stream {
	if i, found := c.index(shard); found {
		return c.streams[i]
	}
	return nil
}

// has reports whether a connection is still the one of its shard.
func (c *connections) has(s *Stream) bool { return c.ofShard(s.shard) == s }

// ofGuild returns the connection of a guild's shard, or nil.
func (c *connections) ofGuild(guild discord.Snowflake) *Stream {
	return c.ofShard(discord.ShardOf(guild, c.shards))
}

// forEvent returns the connection that gets an event, or nil if none wants it.
func (c *connections) forEvent(e *fsm.Entry) *Stream {
	if s := c.ofGuild(e.Guild); s != nil && s.wants(e) {
		return s
	}
	return nil
}

// expected is the number of connections that the copy needs before it gets events.
func (c *connections) expected() int {
	if !c.ofPart.IsZero() {
		return len(c.ofPart.IDs)
	}
	return max(c.shards, 1)
}

// belongsToPart reports whether an IDENTIFY is for one of the copy's shards. That is always so outside of a part.
func (c *connections) belongsToPart(id Identify) bool {
	return c.ofPart.IsZero() || (id.Shards == c.ofPart.Total && c.ofPart.HasShard(id.Shard))
}

// allAreReady reports whether each of the copy's shards has a connection that is ready for events.
func (c *connections) allAreReady(now Time, warmup time.Duration) bool {
	if len(c.streams) < c.expected() {
		return false
	}
	return !slices.ContainsFunc(c.streams, func(s *Stream) bool { return !s.isReady(now, warmup) })
}

// anyIsFull reports whether a connection has a whole page of items that it has not taken yet.
func (c *connections) anyIsFull() bool {
	return slices.ContainsFunc(c.streams, func(s *Stream) bool { return len(s.queue) >= PageSize })
}

// anyIsLoading reports whether the add-on of a connection has said that its program is still loading.
func (c *connections) anyIsLoading() bool {
	return slices.ContainsFunc(c.streams, func(s *Stream) bool { return s.loading.inProgress })
}

// sendPing queues a WebSocket ping for each connection, and returns the ping's number.
func (c *connections) sendPing() uint64 {
	c.lastPing++
	for _, s := range c.streams {
		s.push(Item{Ping: c.lastPing})
	}
	return c.lastPing
}

// allHaveAnswered reports whether each open connection has answered a ping, and so has read everything before it.
func (c *connections) allHaveAnswered(ping uint64) bool {
	return !slices.ContainsFunc(c.streams, func(s *Stream) bool { return !s.over && s.lastPong < ping })
}

// sendAhead queues events for all connections, ahead of the events that wait in the journal.
func (c *connections) sendAhead(entries []*fsm.Entry) {
	for _, e := range entries {
		for _, s := range c.streams {
			s.push(Item{Entry: e, Ahead: true})
		}
	}
}

// endAll has all connections closed.
func (c *connections) endAll() {
	for _, s := range c.streams {
		s.end()
	}
}
