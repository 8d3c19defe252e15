package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
)

// arrival is a guild that comes with so many people that it is taken in steps, one a Sweep. Taken
// at once it would hold up the events of all other guilds for some tenths of a second. Its own
// events wait here meanwhile, the GUILD_CREATE first, so nobody is shown half of it. Such a guild
// is removed in the same way, behind its GUILD_DELETE.
type arrival struct {
	guild         discord.Snowflake
	cache.Arrival // of the first event
	events        []*held
}

// held is an event that waits. Neither it nor its entry, which has no position yet, is changed.
type held struct {
	*Entry
	slices []byte // of a GUILD_CREATE
	deep   bool
}

// releaseBytes bounds the events of a guild that has arrived to which one step gives their effect.
const releaseBytes = 1 << 20

// hold has an event wait if its guild is being taken in steps, or has to be. An interaction
// doesn't wait: Discord wants its answer within three seconds. What it shows of its member is
// cached again in its turn, or the older GUILD_CREATE would undo it.
func (b *Bot) hold(s *State, sh *Shard, in *intake, e *Event) bool {
	a := b.arrivals.of[e.Guild]
	if a == nil {
		first := arrival{guild: e.Guild} // not on the heap: nearly all events end here
		if e.Guild == 0 || !s.since(rulesArrivals) || !b.begins(s, &first, sh, e) {
			return false
		}
		a = new(first)
		b.arrivals.add(a)
		s.changes.Sweep = true
	}
	h := &held{deep: e.Deep, Entry: &Entry{
		Bot: b.Name, Shard: sh.Key, SID: in.sid, S: e.S, Type: e.Type, Guild: e.Guild, Lane: e.Lane, At: in.at, Raw: s.payload(e.Raw),
		Runner: sh.Owner,
	}}
	waits := e.Type != discord.EventInteractionCreate
	if waits {
		h.Handlers = in.wanting(e)
	}
	if e.Type == discord.EventGuildCreate {
		h.slices = slices.Clone(e.Slices)
	}
	b.wait(a, h)
	return waits
}

// remind has what READY says of guilds that are being taken come in its turn, too: what waits is
// of the session before, and would bring back a guild that Discord can't serve.
func (b *Bot) remind(sh *Shard, ready []byte) {
	if len(b.arrivals.queue) == 0 {
		return
	}
	_ = jsonscan.Elements(jsonscan.Get(ready, "guilds"), func(guild []byte) bool {
		id := discord.Snowflake(jsonscan.ID(jsonscan.Get(guild, "id")))
		if a := b.arrivals.of[id]; a != nil {
			raw := slices.Concat([]byte(`{"guilds":[`), guild, []byte(`]}`))
			b.wait(a, &held{Entry: &Entry{Bot: b.Name, Shard: sh.Key, Type: discord.EventReady, Guild: id, Raw: raw}})
		}
		return true
	})
}

// wait puts an event behind those that wait with it.
func (b *Bot) wait(a *arrival, h *held) {
	h.sum = h.digest(new(writer))
	a.events = append(a.events, h)
	b.waiting += h.memory()
}

// begins reports whether an event has to be taken in steps.
func (b *Bot) begins(s *State, a *arrival, sh *Shard, e *Event) bool {
	if e.Type == discord.EventGuildDelete {
		return !e.Deep && s.since(rulesDepartures) && a.BeginRemoval(b.cache, e.Guild, e.Raw)
	}
	return !e.Deep && a.Begin(b.cache, int(sh.Key.Index), int(sh.Key.Layout), e.Type, e.Raw, e.Slices)
}

// arrive takes the next step of the first guild that is being taken. Once it is whole, its events
// have their effect. As long as some wait, the bot is in the guild: READY looks for those it is in.
func (b *Bot) arrive(s *State, most int) {
	a := b.arrivals.queue[0]
	_, in := b.cache.Home(a.guild)
	for room := releaseBytes; len(a.events) > 0 && (room > 0 || !in); a.events = a.events[1:] {
		h := a.events[0]
		if !b.release(s, a, h, in, most) {
			return
		}
		b.waiting -= h.memory()
		room -= len(h.Raw)
		_, in = b.cache.Home(a.guild)
	}
	if len(a.events) == 0 {
		b.arrivals.next()
	}
}

// release gives an event that has waited its effect, and reports false if that takes more steps.
// there says that the bot is in the guild.
func (b *Bot) release(s *State, a *arrival, h *held, there bool, most int) bool {
	sh, e := b.present(h), h.event()
	in := &intake{at: h.At, sid: h.SID, handlers: handlerTable{h.Type: h.Handlers}}
	if s.node(h.Runner) != nil {
		in.runner = h.Runner // whose program has these handlers
	}
	switch {
	case a.Stage != 0 && h.Type == discord.EventGuildDelete:
		if !a.Remove(b.cache, a.guild, most) {
			return false
		}
		b.take(s, sh, in, e)
	case a.Stage != 0:
		if !a.Go(b.cache, h.Raw, h.slices, most) {
			return false
		}
		b.enter(s, sh, in, e, h.Handlers, nil)
	case b.begins(s, a, sh, e): // the guild comes once more, or goes
		return false
	case h.Type == discord.EventInteractionCreate, h.Type == discord.EventReady:
		b.show(s, sh, e)
	case h.Type == discord.EventGuildDelete && !there && jsonscan.Get(h.Raw, "unavailable") == nil:
		// The bot had left already when READY found the guild missing.
	default:
		b.take(s, sh, in, e)
	}
	return true
}

// present returns the shard that an event is of by now: the bot may have got more since.
func (b *Bot) present(h *held) *Shard {
	sh := b.shards[h.Shard]
	if now := b.shards[b.ShardOf(h.Guild)]; now != nil && (!b.inUse(sh) || b.gone(sh, &Event{Guild: h.Guild})) {
		return now
	}
	return sh
}

func (h *held) event() *Event {
	return &Event{S: h.S, Type: h.Type, Guild: h.Guild, Lane: h.Lane, Deep: h.deep, Raw: h.Raw, Slices: h.slices}
}

// Sweeping reports whether there is anything for a Sweep to do.
func (b *Bot) Sweeping() bool { return len(b.arrivals.queue) > 0 || b.cache.Sweeping() }

// ArrivingBytes is about what the events that wait for their guilds take of a node's memory. It is
// no part of the replicated state.
func (b *Bot) ArrivingBytes() int64 { return b.waiting }

// Arriving reports whether events of a shard wait for their guild to be taken.
func (b *Bot) Arriving(k ShardKey) bool {
	return slices.ContainsFunc(b.arrivals.queue, func(a *arrival) bool {
		return slices.ContainsFunc(a.events, func(h *held) bool { return h.Shard == k })
	})
}
