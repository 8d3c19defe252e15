package fsm

import "github.com/botnode/botnode/discord"

// This file holds the commands with which an operator disconnects and connects shards by hand, for example to move a
// gateway session from one cluster to another.

// Disconnect takes a shard from its owner and parks it. A parked shard gets no owner until a Connect.
//
// Guard: the epoch is in force. Effect: the epoch rises by one, so the owner's later proposals are fenced (refused),
// and the shard's committed sequence C is final. The session stays on record, to be resumed here or elsewhere. Entries
// stay with their runners, which may be in the middle of a handler.
type Disconnect struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
}

func (c *Disconnect) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
}

func (c *Disconnect) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	atOrJustAfterEpoch := sh.Epoch == c.Epoch || sh.Epoch == c.Epoch+1
	switch {
	case sh.Parked && atOrJustAfterEpoch: // parked before the command, or by it
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case sh.Epoch != c.Epoch:
		return sh.fenced()
	case b.Next != 0:
		return refused("the bot is being resharded")
	}
	sh.Epoch++
	sh.From = sh.Owner
	sh.Owner = NodeRef{}
	sh.Parked = true
	sh.Planned = false
	sh.Succession = false
	sh.AwaitsRepair = false
	return sh.ok()
}

// Connect undoes Disconnect. It may bring the session of another cluster. It creates the shard if this cluster has
// never had it, because a bot whose shards are connected by hand starts without shards.
//
// Guard: either the shard is parked and the epoch is in force, or the shard is unknown and the epoch is Bot.FirstEpoch.
// The shard count is the one in force. If the session is the one on record, C doesn't go back.
//
// Effect: the epoch rises by one and To owns the shard, which is pinned there unless To is draining. If To is zero, the
// leader picks an owner.
//
// What this cluster has missed is recorded as a gap. The gap's kind is "elsewhere" for the events between this
// cluster's last session and the imported one. It is "state" for guilds that aren't cached, since a resumed session
// gets no GUILD_CREATE.
type Connect struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	To    NodeRef
	// SID, URL and C are the session to resume. Without a SID the session on record is resumed, if
	// there is one.
	SID, URL string
	C        int64
	// Guilds is the number of guilds that the session had in the other cluster.
	Guilds int64
	At     int64 // Unix milliseconds
}

func (c *Connect) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.ref(&c.To)
	x.string(&c.SID)
	x.string(&c.URL)
	x.int(&c.C)
	x.int(&c.Guilds)
	x.int(&c.At)
}

func (c *Connect) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	sh, res := b.connectableShard(c.Shard, c.Epoch)
	switch {
	case sh != nil && c.hasTakenEffect(sh):
		return sh.ok() // a repeat
	case sh == nil || res.Code != OK:
		return res
	case !c.To.None() && s.node(c.To) == nil:
		return noNode
	case c.SID != "" && sh.SID == c.SID && c.C < sh.C:
		return refused("the resume data is out of date: this cluster has already received later events of that session")
	}
	b.addShard(sh)
	if c.SID != "" {
		b.takeSession(s, sh, c)
	}
	sh.Epoch++
	sh.Parked = false
	sh.Owner = c.To
	sh.From = NodeRef{}
	sh.Why = WhyNormal
	if !c.To.None() {
		if !s.node(c.To).Draining {
			sh.Pin = c.To.ID
			sh.PinWhy = WhyHandoff
			b.PinRev++ // makes earlier Pins stale
		}
		b.adopt(s, sh, c.To, NodeRef.None)
	}
	return sh.ok()
}

// hasTakenEffect reports whether a shard is exactly as this command leaves it.
func (c *Connect) hasTakenEffect(sh *Shard) bool {
	sameSession := c.SID == "" || sh.SID == c.SID
	return !sh.Parked && sh.Epoch == c.Epoch+1 && sh.Owner == c.To && sameSession
}

// takeSession installs a session from another cluster. Events that were handled there are a gap for
// this cluster's clients.
func (b *Bot) takeSession(s *State, sh *Shard, c *Connect) {
	gaps := b.GapCount
	sessionMovedOn := sh.SID != c.SID || sh.C != c.C
	if sh.Sessions > 0 && sessionMovedOn {
		b.recordGap(GapRecord{Shard: sh.Key, Kind: "elsewhere", From: sh.C, To: c.C, At: c.At})
	}
	if int64(b.cache.GuildCount(int(sh.Key.Index), int(sh.Key.Layout))) < c.Guilds {
		b.recordGap(GapRecord{Shard: sh.Key, Kind: "state", To: c.C, At: c.At})
	}
	if b.GapCount > gaps && s.hasRules(rulesConnectEnds) {
		b.endSharing(s, sh.Key)
	}
	if sh.SID != c.SID {
		sh.Sessions++
		sh.setOwed(nil)
	}
	sh.SID = c.SID
	sh.URL = c.URL
	sh.C = c.C
	sh.listed = false // the session may have guilds that this cluster has never heard of
	// The session's intents are unknown here. Assume the configured ones, or the imported session
	// would be ended at once as outdated.
	sh.Intents = b.Config.Intents
}

// Import caches a parked shard's guilds as another cluster had them, from events like those that begin a session.
// Nothing enters the journal.
//
// Guard: the same as for Connect. A repeat writes the same data once more. A repeat that comes after the Connect is
// fenced.
type Import struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	Evs   []Imported
}

// Imported is one event of an Import: a GUILD_CREATE, a GUILD_MEMBERS_CHUNK, or a READY, which brings the bot's own
// user.
type Imported struct {
	Type string
	Raw  []byte
}

func (c *Import) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	for e := range x.list(&c.Evs, 2) {
		x.string(&e.Type)
		x.bytes(&e.Raw)
	}
}

func (c *Import) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	sh, res := b.connectableShard(c.Shard, c.Epoch)
	if sh == nil || res.Code != OK {
		return res
	}
	for _, e := range c.Evs {
		switch e.Type {
		case discord.EventReady, discord.EventGuildCreate, discord.EventGuildMembersChunk:
		default:
			return refused("only users, guilds and members can be imported")
		}
	}
	if b.Arriving(c.Shard) { // the shard's queued events are older, and would undo what is imported
		return refused("the shard's guilds are still being cached; try again in a moment")
	}
	b.addShard(sh)
	for _, e := range c.Evs {
		b.cache.Apply(int(sh.Key.Index), int(sh.Key.Layout), e.Type, e.Raw)
		if e.Type == discord.EventReady {
			b.noteApplication(e.Raw)
		}
	}
	return sh.ok()
}

// connectableShard returns a shard that may be connected: one that is parked under the epoch, or a new one,
// which the caller adds with addShard. A Result other than OK says why the shard can't be connected.
func (b *Bot) connectableShard(k ShardKey, epoch uint64) (*Shard, Result) {
	if sh := b.shards[k]; sh != nil {
		switch {
		case b.SuccessionRev > 0 && b.Layout != k.Layout:
			return sh, refused("the given shard count doesn't match the bot's current shard count")
		case sh.Epoch != epoch:
			return sh, sh.fenced()
		case !sh.Parked:
			return sh, refused("the shard is already connected")
		}
		return sh, Result{}
	}
	switch {
	case b.Layout != 0 && b.Layout != k.Layout:
		return nil, refused("the given shard count doesn't match the bot's current shard count")
	case epoch != b.firstEpoch:
		return nil, Result{Code: Fenced}
	}
	sh := b.newShard(k)
	sh.Parked = true
	return sh, Result{}
}

// addShard adds a shard to the bot and puts its layout in force.
func (b *Bot) addShard(sh *Shard) {
	b.shards[sh.Key] = sh
	b.Layout = sh.Key.Layout
}
