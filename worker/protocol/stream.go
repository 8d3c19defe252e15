package protocol

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// An IDENTIFY goes through Copy.Identify, a wait for Copy.MayBegin, the commit of fsm.BeginCopy, Copy.Begin if it is
// the copy's first, and Copy.AddStream. A copy's IDENTIFYs do so one after the other.

// Identify is what a gateway connection asks for.
type Identify struct {
	Shard, Shards int
	Intents       discord.Intents
	// Passes reports whether the connection gets an event.
	Passes func(*fsm.Entry) bool
}

// Identify reports whether an IDENTIFY is the copy's first, and whether the copy is plain: no add-on reports on events.
func (c *Copy) Identify() (first, plain bool, err error) {
	if c.keyPrefix != "" {
		return false, c.plain, nil
	}
	c.plain = !c.hooked
	if c.plain && c.Standby {
		c.Fail("a standby needs botnode's add-on, which didn't load in this worker or doesn't support its library; " +
			"use discord.js 14, or discord.py 2 or a fork, or remove --standby")
		return true, true, ErrStopped
	}
	if c.plain {
		c.propose(fsm.CopyReady)
	}
	return true, c.plain, nil
}

// MayBegin is false for a plain copy while another one runs events: it can't follow with its listeners muted. After a
// logout it is false until that has been dealt with.
func (c *Copy) MayBegin(state *fsm.State) bool {
	consumer := consumerOf(state, c.Ref)
	if c.loggedOut && (c.following || !c.isAcknowledged(consumer)) {
		return false
	}
	me, _ := consumer.Copy(c.ID)
	other := func(cp fsm.Copy) bool { return cp.ID != c.ID && cp.State == fsm.CopyDraining }
	return !c.plain || c.keyPrefix != "" || me.Serves() && !slices.ContainsFunc(consumer.Copies, other)
}

// Origin is where a copy begins.
type Origin struct {
	// From is the position of its guilds, and Last the journal's last one.
	From, Last uint64
	// KeyPrefix begins the keys of its events. It isn't empty.
	KeyPrefix string
	// History is what it gets first, muted.
	History []*fsm.Entry
}

// Begin sets the copy's cursor.
func (c *Copy) Begin(o Origin) {
	if c.loggedOut {
		c.logout = logout{}
		c.cursor = cursor{plain: c.plain, takeover: c.takeover}
	}
	c.read = o.From
	c.answers = o.Last
	c.keyPrefix = o.KeyPrefix
	c.history = o.History
}

// AddStream takes a gateway connection.
func (c *Copy) AddStream(now Time, conn Conn, id Identify) (*Stream, error) {
	if c.supervisor == nil { // each shard of a key is a consumer of its own
		id.Shard = 0
		id.Shards = 1
	}
	if c.following || len(c.streams) > 0 && id.Shards != c.shards {
		c.Fail("the worker logged in (IDENTIFY) twice; it must run only one Discord client, or one set of shards")
	}
	if c.phase != serving {
		return nil, ErrStopped
	}
	s := &Stream{copy: c, conn: conn, shard: id.Shard, passes: id.Passes, since: now}
	if i, ok := c.streamIndex(id.Shard); ok { // the library has given it up, and the node doesn't know yet
		c.streams[i].end()
		c.streams[i] = s
	} else {
		c.streams = slices.Insert(c.streams, i, s)
	}
	c.shards = id.Shards
	return s, nil
}

func (c *Copy) streamIndex(shard int) (i int, ok bool) {
	return slices.BinarySearchFunc(c.streams, shard, func(s *Stream, shard int) int { return s.shard - shard })
}

// stream returns a shard's stream, or nil.
func (c *Copy) stream(shard int) *Stream {
	if i, ok := c.streamIndex(shard); ok {
		return c.streams[i]
	}
	return nil
}

// Item is the next thing to write to a gateway connection: an event, or else a WebSocket ping.
type Item struct {
	*fsm.Entry
	// Tag, unless it is nil, is the value of the field "botnode" in the event's d.
	Tag []byte
	// Ahead means that the event overtakes earlier ones.
	Ahead bool
	// Ping is the number that Stream.Pong gets back.
	Ping uint64
}

// Stream is what a copy has for one of its gateway connections.
type Stream struct {
	copy   *Copy
	conn   Conn
	shard  int
	passes func(*fsm.Entry) bool
	since  Time

	link  *addonLink // of its process, once that is ready
	queue []Item
	ready bool
	pong  uint64
	over  bool
	load
}

// Take returns a page of the items that wait. over means that the connection has to end. Only a full page makes a
// Step due.
func (s *Stream) Take() (items []Item, over bool) {
	n := min(len(s.queue), PageSize)
	items = s.queue[:n:n]
	s.queue = s.queue[n:]
	if len(s.queue) > 0 {
		s.copy.host.emit(Wake{s.conn})
	} else {
		s.queue = nil
	}
	return items, s.over
}

// CaughtUp reports whether the connection has taken all, and its copy has reached the journal's end once.
func (s *Stream) CaughtUp() bool { return len(s.queue) == 0 && s.copy.caughtUp }

// Pong records that the client has read everything before a ping.
func (s *Stream) Pong(ping uint64) {
	c := s.copy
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
		c.dirty = true
	}
}

// Close records that the connection has ended. Until a worker follows the journal, its library may try again.
func (s *Stream) Close() {
	c := s.copy
	if c.stream(s.shard) != s || c.loggedOut {
		return
	}
	if c.following && c.confirms && !c.plain {
		c.brokenAt = cmp.Or(c.brokenAt, c.host.at.Now, 1)
		return
	}
	c.streams = slices.DeleteFunc(c.streams, func(other *Stream) bool { return other == s })
	if c.following || c.supervisor == nil {
		c.halt(end{why: whyDisconnected, vague: true})
	}
}

func (s *Stream) end() {
	s.over = true
	s.copy.host.emit(Wake{s.conn})
}

func (s *Stream) push(it Item) {
	if s.copy.plain {
		it.Tag = nil
	}
	if len(s.queue) == 0 {
		s.copy.host.emit(Wake{s.conn})
	}
	s.queue = append(s.queue, it)
}

// eventOrders is the type of the dispatch that carries orders.
const eventOrders = "BOTNODE"

// orders tell an add-on what becomes of what it has held back.
type orders struct {
	Active bool     `json:"active,omitempty"`
	Run    []uint64 `json:"run,omitempty"`
	Drop   []uint64 `json:"drop,omitempty"`
	// Confirm asks for link.OpBegan.
	Confirm []uint64 `json:"confirm,omitempty"`
	// Pace asks for link.OpIdle.
	Pace []uint64 `json:"pace,omitempty"`
}

// order queues orders for the add-on, if there is one.
func (s *Stream) order(o orders) {
	if !s.copy.plain {
		raw, _ := json.Marshal(o) // plain values
		s.push(Item{Entry: &fsm.Entry{Type: eventOrders, Raw: raw}})
	}
}
