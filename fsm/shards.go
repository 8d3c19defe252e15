package fsm

import (
	"cmp"

	"github.com/botnode/botnode/discord"
)

// Grant makes a node the owner of a shard.
//
// Guard: the shard's epoch is Epoch, and To is up. Effect: the epoch rises by one and To owns the shard. Entries
// without a runner go to To. With Adopt, so do the entries of the previous owner and of From, which are dead, silent,
// or out of time to drain. A third node keeps the entries that it has from an earlier move: it may be alive, and in the
// middle of a handler.
//
// A parked shard, which an operator has disconnected, is the exception: it gets no owner. To only gets the shard's
// entries, so that the entries of a dead runner don't wait until the shard is connected.
//
// A shard that moves to another node than the one it is pinned to loses the pin: the pinned node can't have the shard
// now, and must not pull it back later. But a planned move is refused if the shard has a pin that the leader hadn't
// seen when it decided the move.
type Grant struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	To    NodeRef
	Adopt bool
	Why   Why
	// From is the previous owner as the leader saw it, or the runner that is out of time to drain.
	From NodeRef
	// PinsSeen is set for a planned move: see State.PinsSeen. It is encoded only if it is set.
	PinsSeen uint64
}

func (c *Grant) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.ref(&c.To)
	x.bool(&c.Adopt)
	x.byte(&c.Why)
	x.ref(&c.From)
	if x.hasMore(c.PinsSeen > 0) {
		x.uint(&c.PinsSeen)
	}
}

func (c *Grant) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if sh.Epoch == c.Epoch+1 && sh.Owner == c.To {
		return sh.ok() // a repeat
	}
	if sh.Parked && sh.Epoch == c.Epoch+1 {
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch} // a repeat, or too late
	}
	if sh.Epoch != c.Epoch {
		return sh.fenced()
	}
	if s.node(c.To) == nil {
		return noNode
	}
	if c.PinsSeen > 0 && b.PinnedSince(c.PinsSeen-1, sh, c.To.ID) {
		return Result{Code: Conflict, C: sh.C, Epoch: sh.Epoch, Msg: "the shard was pinned to another node meanwhile"}
	}
	previous := sh.Owner
	sh.Epoch++
	sh.Why = c.Why
	sh.From = c.From
	if !sh.Parked {
		sh.Owner = c.To
		sh.noteNewOwner(s, cmp.Or(previous, c.From))
		if sh.Pin != c.To.ID && previous.ID != c.To.ID {
			sh.Pin = ""
			sh.PinWhy = WhyNormal
		}
	}
	b.adopt(s, sh, c.To, func(runner NodeRef) bool {
		isReplaced := runner == previous || runner == c.From
		adopted := c.Adopt && isReplaced
		return runner.None() || adopted
	})
	return sh.ok()
}

// Ready records that a shard has a new session, from Discord's READY event.
//
// Guard: the epoch is in force, and the shard has had no other session since the IDENTIFY. Otherwise a late READY would
// bring back a session whose connection broke at once, and with it events that a newer session has already delivered.
// Effect: the committed sequence is READY's. A shard that had a session before gets a gap record. Cached guilds that
// READY doesn't name are deleted, by journal entries like any GUILD_DELETE.
type Ready struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	SID   string
	URL   string
	S     int64
	At    int64 // Unix milliseconds
	Raw   []byte
	// After is the number of sessions that the shard had had when IDENTIFY was
	// written.
	After uint64
	// Intents are those that IDENTIFY carried.
	Intents uint64
}

func (c *Ready) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.string(&c.SID)
	x.string(&c.URL)
	x.int(&c.S)
	x.int(&c.At)
	x.bytes(&c.Raw)
	x.uint(&c.After)
	x.uint(&c.Intents)
}

func (c *Ready) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) {
		return sh.fenced()
	}
	if c.SID == "" {
		return refused("session id is required")
	}
	if sh.SID == c.SID {
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	}
	if sh.Sessions != c.After {
		return refused("ignored an outdated READY event: the shard has started a newer session")
	}
	if sh.Sessions > 0 || b.renumbered(sh.Key) {
		kind := "session"
		if sh.Planned {
			kind = "planned"
		}
		b.recordGap(GapRecord{Shard: sh.Key, Kind: kind, From: sh.C, At: c.At})
		b.endSharing(s, sh.Key)
	}
	sh.SID = c.SID
	sh.WorkedAt = ""
	sh.URL = c.URL
	sh.C = c.S
	sh.Intents = c.Intents
	sh.Planned = false
	sh.Sessions++
	sh.Succession = false
	sh.AwaitsRepair = false
	sh.setOwed(nil)
	b.noteApplication(c.Raw)
	missing := b.cache.MissingGuilds(int(sh.Key.Index), int(sh.Key.Layout), c.Raw)
	evs := make([]Event, 0, 1+len(missing))
	evs = append(evs, Event{S: c.S, Type: discord.EventReady, Raw: c.Raw})
	for _, g := range missing {
		raw := []byte(`{"id":"` + g.String() + `"}`)
		evs = append(evs, Event{S: c.S, Type: discord.EventGuildDelete, Guild: g, Lane: g, Raw: raw})
	}
	in := intake{at: c.At, sid: sh.session(s), handlers: s.handlersOf(sh.Owner, b)}
	for i := range evs {
		b.dispatch(s, sh, &in, &evs[i])
	}
	b.queueReadyGuilds(sh, c.Raw)
	sh.listed = s.hasRules(rulesInvitations)
	return sh.ok()
}

// recordGap records that events may have been lost. Only the last maxGaps records are kept.
func (b *Bot) recordGap(g GapRecord) {
	b.GapCount++
	if len(b.Gaps) >= maxGaps {
		b.Gaps = append(b.Gaps[:0:0], b.Gaps[1:]...)
	}
	b.Gaps = append(b.Gaps, g)
}

// Lost records that a session is over.
//
// Guard: the epoch is in force and the session is the shard's.
type Lost struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	SID   string
	// Session is the session's number among the shard's (State.SessionNumber).
	Session uint64
	// Planned says that the session was ended on purpose, so the next READY records a gap of kind
	// "planned". It is encoded only if Session is set.
	Planned bool
}

func (c *Lost) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.string(&c.SID)
	if x.hasMore(c.Session > 0) {
		x.uint(&c.Session)
		x.bool(&c.Planned)
	}
}

func (c *Lost) apply(s *State) Result {
	_, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) {
		return sh.fenced()
	}
	if !sh.hasSession(s, c.SID, c.Session) {
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	sh.SID = ""
	sh.URL = ""
	sh.Planned = c.Planned
	return sh.ok()
}
