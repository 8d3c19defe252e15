package fsm

import (
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// EventRepair is the type of the journal entries that correct a guild in the cache: see cache.EventRepair.
const EventRepair = cache.EventRepair

// Repair corrects the cache by the guilds that a shard's session has begun with, after Succeed has made that session
// the shard's. The owner has compared the two.
//
// Guard: the epoch is in force, the session is the shard's and has its committed sequence at C, and the shard
// awaits a repair. So no event can have come between the comparison and its effect. A repeat changes nothing more.
// Effect: the corrections are applied like events. With IsLast the shard awaits no more.
type Repair struct {
	Bot     string
	Shard   ShardKey
	Epoch   uint64
	Session uint64 // the session's number among the shard's
	C       int64
	At      int64 // Unix milliseconds
	Guilds  []Correction
	IsLast  bool
}

// Correction is an EventRepair, or the GUILD_CREATE or GUILD_DELETE of a guild whose own the cluster has missed.
type Correction struct {
	Type  string
	Guild discord.Snowflake
	Raw   []byte
}

func (c *Repair) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.uint(&c.Session)
	x.int(&c.C)
	x.int(&c.At)
	for g := range x.list(&c.Guilds, 3) {
		x.string(&g.Type)
		x.uint(&g.Guild)
		x.bytes(&g.Raw)
	}
	x.bool(&c.IsLast)
}

func (c *Repair) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	switch {
	case sh == nil:
		return res
	case !sh.inForce(c.Epoch) || sh.SID == "" || sh.Sessions != c.Session:
		return sh.fenced()
	case !sh.AwaitsRepair:
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case sh.C != c.C:
		return Result{Code: Gap, C: sh.C, Epoch: sh.Epoch}
	}
	for _, g := range c.Guilds {
		b.correct(s, sh, g, c.At)
	}
	sh.AwaitsRepair = !c.IsLast
	return sh.ok()
}

// correct applies a correction, unless it has been applied already.
func (b *Bot) correct(s *State, sh *Shard, g Correction, at int64) {
	isUnavailable, isIn := b.cache.Home(g.Guild)
	isArriving := b.arrivals.of[g.Guild] != nil
	e := Event{S: sh.C, Type: g.Type, Guild: g.Guild, Lane: g.Guild, Raw: g.Raw}
	var isDue bool
	switch g.Type {
	case EventRepair:
		isDue = isIn
	case discord.EventGuildCreate:
		isDue = !isArriving && (!isIn || isUnavailable)
		e.Slices = cache.Slice(g.Raw).Slices // a large guild is cached in steps only if it has them
	case discord.EventGuildDelete:
		isDue = !isArriving && isIn
	}
	if !isDue {
		return
	}
	// The nonces of a handler's requests are made of the session's name and S, which an event of Discord has too.
	in := intake{at: at, sid: sh.session(s) + "/" + g.Guild.String(), handlers: s.handlersOf(sh.Owner, b)}
	before := b.LastPos
	b.dispatch(s, sh, &in, &e)
	b.extendAllowances(sh.Owner, before)
}

// CountMembers sets the numbers of members of guilds, as Discord's API has them.
//
// Guard, for each guild: the bot isn't told of joins and leaves there, which would keep the number more exactly.
type CountMembers struct {
	Bot    string
	At     int64 // Unix milliseconds
	Guilds []MemberCount
}

// MemberCount is a guild's number of members.
type MemberCount struct {
	Guild   discord.Snowflake
	Members int64
}

func (c *CountMembers) wire(x codec) {
	x.string(&c.Bot)
	x.int(&c.At)
	for g := range x.list(&c.Guilds, 2) {
		x.uint(&g.Guild)
		x.int(&g.Members)
	}
}

func (c *CountMembers) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	for _, g := range c.Guilds {
		object, isCached := b.cache.Guild(g.Guild)
		was, _ := jsonscan.Int(jsonscan.Get(object, "member_count"))
		if !isCached || was == g.Members {
			continue
		}
		if sh := b.shards[b.ShardOf(g.Guild)]; sh != nil && sh.MissesJoins() {
			b.correct(s, sh, Correction{EventRepair, g.Guild, cache.CountRepair(g.Guild, g.Members)}, c.At)
		}
	}
	return Result{}
}

// MissesJoins reports whether the shard has a session that isn't told when members join and leave.
func (sh *Shard) MissesJoins() bool {
	return sh.SID != "" && !sh.Parked && !discord.Intents(sh.Intents).Has(discord.IntentGuildMembers)
}
