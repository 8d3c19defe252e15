package fsm

import (
	"bytes"
	"math"

	"github.com/botnode/botnode/discord"
)

// AllShards stands for every shard of a bot in a Presence.
const AllShards = math.MaxUint32

// MaxPresence bounds a presence, in bytes.
const MaxPresence = discord.MaxPresence

// presence is a bot's presence on a shard.
type presence struct {
	raw []byte
	rev uint64
}

// Presence sets the bot's presence (its status at Discord) on one shard, or on all. Raw is the d of an op 3
// (events/gateway-events.mdx, "Update Presence"). An empty Raw goes back to the configured presence.
//
// Guard: Rev is the number of changes so far, or else a late repeat would bring an old presence back.
type Presence struct {
	Bot   string
	Rev   uint64
	Shard uint32 // index, or AllShards
	Raw   []byte
}

func (c *Presence) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.uint(&c.Shard)
	x.bytes(&c.Raw)
}

func (c *Presence) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if len(c.Raw) > MaxPresence {
		return refused("presence must be at most 3500 bytes")
	}
	if c.Shard != AllShards && c.Shard >= max(1, b.Layout) {
		return noShard
	}
	if p, ok := b.presences[c.Shard]; ok && p.rev == c.Rev+1 && p.rev == b.presenceRev && bytes.Equal(p.raw, c.Raw) {
		return Result{Version: b.presenceRev} // a repeat
	}
	if c.Rev != b.presenceRev {
		return Result{Code: Conflict, Version: b.presenceRev, Msg: "the bot's presence " +
			"(status) was changed by another request at the same time"}
	}
	b.presenceRev++
	if c.Shard == AllShards {
		clear(b.presences)
	}
	b.presences[c.Shard] = presence{raw: bytes.Clone(c.Raw), rev: b.presenceRev}
	return Result{Version: b.presenceRev}
}

// PresenceOf returns the presence that a shard is to show, as the d of an op 3, and the number of the change that set
// it. If no change has set one, raw is the configured presence.
func (b *Bot) PresenceOf(shard uint32) (raw []byte, rev uint64) {
	p, ok := b.presences[shard]
	if !ok {
		p = b.presences[AllShards]
	}
	if len(p.raw) == 0 {
		return b.Config.Presence, p.rev
	}
	return p.raw, p.rev
}

// PresenceRev returns the number of changes of presences.
func (b *Bot) PresenceRev() uint64 { return b.presenceRev }
