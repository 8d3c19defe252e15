package protocol

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/lookahead"
)

// Identify is what a gateway connection asks for in its IDENTIFY.
type Identify struct {
	Shard, Shards int
	Intents       discord.Intents
	// Passes reports whether the connection gets an event.
	Passes func(*fsm.Entry) bool
}

// Item is the next thing to write to a gateway connection: an event or, if Entry is nil, a WebSocket ping.
type Item struct {
	*fsm.Entry
	// Tag, unless it is nil, is the value of the field "botnode" that is added to the event's payload.
	Tag []byte
	// Ahead means that the event overtakes earlier events of the journal.
	Ahead bool
	// Ping is the ping's number, which the caller passes to Stream.Pong when the client has answered.
	Ping uint64
}

// streamOwner is the copy of a Stream. Workers and clients differ in what a pong and a closed connection mean.
type streamOwner interface {
	gotPong(s *Stream, ping uint64)
	streamClosed(s *Stream)
}

// Stream is the queue of what has to be written to one gateway connection of a copy.
type Stream struct {
	copy  *copyBase
	owner streamOwner // the same copy
	conn  Conn
	shard int
	wants func(*fsm.Entry) bool
	// withAddon means that an add-on reads the connection. Only an add-on understands tags and orders.
	withAddon    bool
	identifiedAt Time
	// guildBatches counts the batches of guilds that were written to the connection after its READY.
	guildBatches int

	// link is the link of the process that has the connection. It is nil until that process's add-on says that the
	// library has all guilds of the shard.
	link    *addonLink
	loading loading

	ahead lookahead.SentAhead
	// changePing is the number of the first ping after the last event that has changed a guild. It may not be sent yet.
	changePing uint64

	queue    []Item
	lastPong uint64 // the highest number of a ping that the client has answered
	over     bool   // the connection has to end
}

// isReady reports whether the library can handle events on this connection. An add-on says when it can. A library
// without an add-on is given a fixed time, the warmup, to take in its guilds.
func (s *Stream) isReady(now Time, warmup time.Duration) bool {
	if s.link != nil {
		return true
	}
	return !s.withAddon && now-s.identifiedAt >= warmup
}

// Take removes and returns up to PageSize items from the queue. over means that the connection has to end. If Take
// returns a full page, the copy may have been waiting for room in the queue, so the caller has to call Host.Step.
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

// CaughtUp reports whether the connection has taken all items, and its copy has reached the journal's end once.
func (s *Stream) CaughtUp() bool { return len(s.queue) == 0 && s.copy.cursor.caughtUp }

// HasTaken reports whether the connection has taken all its events up to a position.
func (s *Stream) HasTaken(pos uint64) bool { return len(s.queue) == 0 && s.copy.cursor.read >= pos }

// NoteGuildsWritten records that the connection has taken another batch of its guilds. A large bot may need minutes for
// all of them, and its start advances meanwhile.
func (s *Stream) NoteGuildsWritten() { s.guildBatches++ }

// Pong records that the client has answered a ping, and so has read everything before it.
func (s *Stream) Pong(ping uint64) {
	if ping > s.copy.connections.lastPing {
		return
	}
	s.lastPong = max(s.lastPong, ping)
	s.owner.gotPong(s, ping)
}

// Close records that the connection has ended.
func (s *Stream) Close() {
	if s.copy.connections.has(s) {
		s.owner.streamClosed(s)
	}
}

// end has the connection closed.
func (s *Stream) end() {
	s.over = true
	s.copy.host.emit(Wake{s.conn})
}

func (s *Stream) push(it Item) {
	if !s.withAddon {
		it.Tag = nil
	}
	if len(s.queue) == 0 {
		s.copy.host.emit(Wake{s.conn})
	}
	s.queue = append(s.queue, it)
	if it.Entry != nil && lookahead.ChangesGuild(it.Type) {
		s.changePing = s.copy.connections.lastPing + 1
	}
}

// pushEvent queues an event of the journal in its turn.
func (s *Stream) pushEvent(e *fsm.Entry, mode string) {
	if s.ahead.Reach(e.Pos) { // the add-on holds the event already
		switch mode {
		case modeRun:
			s.order(orders{Run: []uint64{e.Pos}})
		case modeMute, modeFeed:
			s.order(orders{Drop: []uint64{e.Pos}})
		}
		return
	}
	// When the bot begins a new session, Discord sends its guilds again. A library accepts a guild that it knows
	// already only if it believes the guild to be unavailable. So it first gets a GUILD_DELETE which says that.
	if e.Type == discord.EventGuildCreate && string(jsonscan.Get(e.Raw, "unavailable")) == "false" {
		raw := fmt.Appendf(nil, `{"id":"%d","unavailable":true}`, e.Guild)
		s.push(Item{Entry: &fsm.Entry{Type: discord.EventGuildDelete, Guild: e.Guild, Raw: raw}, Tag: mutedTag})
	}
	s.push(Item{Entry: s.ahead.Refresh(e), Tag: s.copy.cursor.tag(e.Pos, mode)})
	s.repeatChangesUndoneBy(e)
}

func (s *Stream) repeatChangesUndoneBy(e *fsm.Entry) {
	for _, again := range s.ahead.UndoneBy(e) {
		s.push(Item{Entry: again, Tag: mutedTag, Ahead: true})
	}
}

// takesForCache reports whether an event can update the library's cache without running. That takes an add-on, and a
// cache that isn't newer than the event.
func (s *Stream) takesForCache(e *fsm.Entry) bool {
	return s.withAddon && e.Pos > s.copy.cursor.guildsAt
}

// pushMuted queues an event for which no listener is called, if the library's cache needs it.
func (s *Stream) pushMuted(e *fsm.Entry) {
	if s.takesForCache(e) && updatesCache(e) {
		s.pushEvent(e, modeMute)
	} else if s.ahead.Reach(e.Pos) { // it has been erased since
		s.order(orders{Drop: []uint64{e.Pos}})
	}
}

// pushRepair queues the events by which the library corrects its cache. They are muted: the changes may be months old,
// and a bot by itself would have learned of them from a GUILD_CREATE, without its listeners.
func (s *Stream) pushRepair(repair *fsm.Entry) {
	for name, d := range cache.RepairEvents(repair.Raw) {
		e := &fsm.Entry{Pos: repair.Pos, Shard: repair.Shard, Type: name, Guild: repair.Guild, Raw: d}
		if s.wants(e) {
			s.push(Item{Entry: e, Tag: mutedTag})
		}
	}
	s.repeatChangesUndoneBy(repair)
}

// pushAhead queues a change before its turn. Its listeners wait for pushEvent.
func (s *Stream) pushAhead(e *fsm.Entry) {
	s.ahead.Add(e)
	s.push(Item{Entry: e, Tag: s.copy.cursor.tag(e.Pos, modeHold), Ahead: true})
	s.repeatChangesUndoneBy(e)
}

// eventOrders is the type of the dispatch that carries orders.
const eventOrders = "BOTNODE"

// orders are instructions for an add-on. They travel on the gateway connection, so that they stay in order with the
// events. The numbers are positions of events.
type orders struct {
	// Active says that the copy has taken over. A standby then runs the start of its program, which it has put off.
	Active bool `json:"active,omitempty"`
	// Run and Drop say what becomes of held events.
	Run  []uint64 `json:"run,omitempty"`
	Drop []uint64 `json:"drop,omitempty"`
	// Confirm asks for a link.OpBegan when an event's listeners are called.
	Confirm []uint64 `json:"confirm,omitempty"`
	// Pace asks for a link.OpIdle when an event has no work left.
	Pace []uint64 `json:"pace,omitempty"`
}

// order queues orders for the add-on, if the connection has one.
func (s *Stream) order(o orders) {
	if s.withAddon {
		raw, _ := json.Marshal(o) // numbers and a boolean can't fail
		s.push(Item{Entry: &fsm.Entry{Type: eventOrders, Raw: raw}})
	}
}
