package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// arrival is a guild with so many members that it is cached in steps, one step for each Sweep command. Caching it in
// one step would block the events of all other guilds for tenths of a second. Meanwhile the guild's own events wait in
// the arrival, the GUILD_CREATE first, so that nobody sees half a guild. After a GUILD_DELETE, such a guild is removed
// from the cache in steps too.
type arrival struct {
	guild         discord.Snowflake
	cache.Arrival // progress of the first event
	events        []*queuedEvent
}

// queuedEvent is an event that waits until its guild is cached. It is immutable, and so is its entry, which has no
// journal position yet.
type queuedEvent struct {
	*Entry
	slices []byte // Event.Slices; only for a GUILD_CREATE
	deep   bool
}

// releaseBytes bounds the queued events that one step applies once their guild is complete.
const releaseBytes = 1 << 20

// queueIfArriving queues an event if its guild is being cached in steps, or has to be, and reports whether the event
// waits. An interaction doesn't wait, because Discord wants its answer within three seconds. But it is also put into
// the queue, without handlers. The older GUILD_CREATE overwrites the interaction's member in the cache, and the queued
// interaction then caches that member again.
func (b *Bot) queueIfArriving(s *State, sh *Shard, in *intake, e *Event) bool {
	a := b.arrivals.of[e.Guild]
	if a == nil {
		first := arrival{guild: e.Guild} // not on the heap: nearly all events end here
		if e.Guild == 0 || !s.hasRules(rulesArrivals) || !b.beginArrival(s, &first, sh, e) {
			return false
		}
		a = new(first)
		b.arrivals.add(a)
		s.changes.Sweep = true
	}
	h := &queuedEvent{deep: e.Deep, Entry: &Entry{
		Bot: b.Name, Shard: sh.Key, SID: in.sid, S: e.S, Type: e.Type, Guild: e.Guild,
		Lane: e.Lane, At: in.at, Raw: s.payload(e.Raw),
		Runner: sh.Owner,
	}}
	waits := e.Type != discord.EventInteractionCreate
	if waits {
		h.Handlers = in.handlersFor(e)
	}
	if e.Type == discord.EventGuildCreate {
		h.slices = slices.Clone(e.Slices)
	}
	b.queueEvent(a, h)
	return waits
}

// queueReadyGuilds queues what READY says of each guild that is being cached in steps. The queued events belong
// to the previous session, and would otherwise make an unavailable guild available.
func (b *Bot) queueReadyGuilds(sh *Shard, ready []byte) {
	if len(b.arrivals.queue) == 0 {
		return
	}
	_ = jsonscan.Elements(jsonscan.Get(ready, "guilds"), func(guild []byte) bool {
		id := discord.Snowflake(jsonscan.ID(jsonscan.Get(guild, "id")))
		if a := b.arrivals.of[id]; a != nil {
			raw := slices.Concat([]byte(`{"guilds":[`), guild, []byte(`]}`))
			entry := &Entry{Bot: b.Name, Shard: sh.Key, Type: discord.EventReady, Guild: id, Raw: raw}
			b.queueEvent(a, &queuedEvent{Entry: entry})
		}
		return true
	})
}

// queueEvent appends an event to its arrival.
func (b *Bot) queueEvent(a *arrival, h *queuedEvent) {
	h.sum = h.digest(new(writer))
	a.events = append(a.events, h)
	b.arrivingBytes += h.memory()
}

// beginArrival reports whether an event is too large to be applied in one step. If so, a is set up for the first step.
func (b *Bot) beginArrival(s *State, a *arrival, sh *Shard, e *Event) bool {
	if e.Type == discord.EventGuildDelete {
		return !e.Deep && s.hasRules(rulesDepartures) && a.BeginRemoval(b.cache, e.Guild, e.Raw)
	}
	return !e.Deep && a.Begin(b.cache, int(sh.Key.Index), int(sh.Key.Layout), e.Type, e.Raw, e.Slices)
}

// stepArrival does the next step for the first queued guild. Once the guild is complete, its queued events are applied,
// up to releaseBytes in a step. If one of them takes the bot out of the guild, the step goes on past that bound.
// Otherwise a READY before the next step would overlook the guild's remaining events, because READY checks only the
// guilds that the bot is in.
func (b *Bot) stepArrival(s *State, most int) {
	a := b.arrivals.queue[0]
	_, inGuild := b.cache.Home(a.guild)
	for room := releaseBytes; len(a.events) > 0; a.events = a.events[1:] {
		if room <= 0 && inGuild {
			break
		}
		h := a.events[0]
		if !b.applyQueued(s, a, h, inGuild, most) {
			return
		}
		b.arrivingBytes -= h.memory()
		room -= len(h.Raw)
		_, inGuild = b.cache.Home(a.guild)
	}
	if len(a.events) == 0 {
		b.arrivals.removeFirst()
	}
}

// applyQueued applies a queued event, or returns false if that takes more steps. inGuild says whether the bot is in the
// event's guild.
func (b *Bot) applyQueued(s *State, a *arrival, h *queuedEvent, inGuild bool, most int) bool {
	sh := b.currentShard(h)
	e := h.event()
	in := &intake{at: h.At, sid: h.SID, handlers: handlerTable{h.Type: h.Handlers}}
	if s.node(h.Runner) != nil {
		in.runner = h.Runner // the event's handlers belong to the program of this runner
	}
	if !inGuild { // an earlier queued event has removed the guild
		b.noteInvitations(s, sh, e)
	}
	// A Stage other than 0 means that an earlier step has begun to cache or to remove the guild for this very event.
	// The last step sets it back to 0. applyEvent updates the caches and then the journal; cacheEvent and journalEvent
	// each do one half of that.
	switch {
	case a.Stage != 0 && h.Type == discord.EventGuildDelete:
		if !a.Remove(b.cache, a.guild, most) {
			return false
		}
		b.applyEvent(s, sh, in, e)
	case a.Stage != 0:
		if !a.Step(b.cache, h.Raw, h.slices, most) {
			return false
		}
		b.journalEvent(s, sh, in, e, h.Handlers, cachedPast{})
	case b.beginArrival(s, a, sh, e): // the guild is created again, or removed
		return false
	case h.Type == discord.EventInteractionCreate, h.Type == discord.EventReady:
		b.cacheEvent(s, sh, e)
	case h.Type == discord.EventGuildDelete && !inGuild && jsonscan.Get(h.Raw, "unavailable") == nil:
		return true // the bot had left already when READY found the guild missing, so the event is dropped
	default:
		b.applyEvent(s, sh, in, e)
	}
	return true
}

// currentShard returns the shard to which a queued event belongs now. The bot may have got more shards since the event
// was queued.
func (b *Bot) currentShard(h *queuedEvent) *Shard {
	sh := b.shards[h.Shard]
	now := b.shards[b.ShardOf(h.Guild)]
	if now == nil {
		return sh
	}
	if !b.inUse(sh) || b.guildMoved(sh, h.Guild) {
		return now
	}
	return sh
}

func (h *queuedEvent) event() *Event {
	return &Event{S: h.S, Type: h.Type, Guild: h.Guild, Lane: h.Lane, Deep: h.deep, Raw: h.Raw, Slices: h.slices}
}

// Sweeping reports whether there is anything for a Sweep to do.
func (b *Bot) Sweeping() bool {
	return len(b.arrivals.queue) > 0 || len(b.kv.deletions) > 0 || len(b.scans) > 0 || b.cache.Sweeping()
}

// ArrivingBytes estimates the memory used by events that wait for their guilds. It is not part of
// the replicated state.
func (b *Bot) ArrivingBytes() int64 { return b.arrivingBytes }

// Arriving reports whether events of a shard wait for their guild to be cached.
func (b *Bot) Arriving(k ShardKey) bool {
	return slices.ContainsFunc(b.arrivals.queue, func(a *arrival) bool {
		return slices.ContainsFunc(a.events, func(h *queuedEvent) bool { return h.Shard == k })
	})
}
