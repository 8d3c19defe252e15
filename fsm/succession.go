package fsm

import (
	"cmp"
	"slices"
)

// Succession announces that new sessions are to replace the sessions of some shards without a gap, or cancels that. The
// present sessions live on until the new ones have taken over, guild by guild: see Succeed.
//
// Guard: Rev is the number of announcements so far. The shards are of the layout in force, are connected, and have
// sessions. Effect: the shards' owners may start second sessions.
type Succession struct {
	Bot    string
	Rev    uint64
	Total  uint32   // shard count of the new sessions
	Shards []uint32 // indexes in the layout in force
	On     bool     // false cancels
}

func (c *Succession) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.uint(&c.Total)
	x.uints(&c.Shards)
	x.bool(&c.On)
}

func (c *Succession) apply(s *State) Result {
	b := s.bots[c.Bot]
	switch {
	case b == nil:
		return noBot
	case c.Total != b.Layout:
		return c.grow(b)
	}
	same := true
	for _, index := range c.Shards {
		sh := b.shards[ShardKey{Layout: c.Total, Index: index}]
		if sh == nil {
			return noShard
		}
		same = same && sh.Succession == c.On
	}
	switch {
	case c.Rev+1 == b.SuccessionRev && same:
		return Result{Version: b.SuccessionRev} // a repeat
	case c.Rev != b.SuccessionRev:
		return Result{
			Code: Conflict, Version: b.SuccessionRev,
			Msg: "another reshard or shard session renewal was requested at the same time",
		}
	}
	for _, index := range c.Shards {
		switch sh := b.shards[ShardKey{Layout: c.Total, Index: index}]; {
		case c.On && b.Next != 0:
			return refused("the bot is being resharded")
		case c.On && sh.Parked:
			return refused("the shard is disconnected")
		case c.On && sh.SID == "":
			return refused("the shard has no session to replace")
		}
	}
	for _, index := range c.Shards {
		sh := b.shards[ShardKey{Layout: c.Total, Index: index}]
		sh.Succession = c.On
		sh.AwaitsRepair = sh.AwaitsRepair && c.On
	}
	b.SuccessionRev++
	return Result{Version: b.SuccessionRev}
}

// Succeed makes a new session take over from a shard's present session. The owner was connected to both, and has
// compared their events.
//
// Guard: the epoch is in force, a succession is announced, the shard has had exactly After sessions, and its committed
// sequence is C. Effect: the new session is the shard's. Its events after S will be applied, except for those in Owed,
// which the old session has already delivered. Nobody is told of a new session, since no event is missing.
//
// If To is a shard of the next layout, the present shard keeps its session and loses To's guilds. Both shards have the
// same owner.
type Succeed struct {
	Bot   string
	Shard ShardKey
	To    ShardKey // the shard of the new session
	Epoch uint64
	After uint64
	C     int64

	SID     string
	URL     string
	S       int64
	Intents uint64
	At      int64 // Unix milliseconds
	// Unsure says that the two sessions never agreed: events may be missing, or come twice.
	Unsure bool
	Owed   []Owed // sorted by Fingerprint
	// AwaitsRepair becomes that of the shard To. It is encoded only if it is set.
	AwaitsRepair bool
}

// Owed counts the events with one fingerprint that are already applied and that a session has yet to deliver.
type Owed struct {
	Fingerprint uint64
	Times       uint32
}

func (c *Succeed) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.shard(&c.To)
	x.uint(&c.Epoch)
	x.uint(&c.After)
	x.int(&c.C)
	x.string(&c.SID)
	x.string(&c.URL)
	x.int(&c.S)
	x.uint(&c.Intents)
	x.int(&c.At)
	x.bool(&c.Unsure)
	wireOwed(x, &c.Owed)
	if x.hasMore(c.AwaitsRepair) {
		x.bool(&c.AwaitsRepair)
	}
}

func (c *Succeed) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	switch {
	case sh == nil:
		return res
	case !sh.inForce(c.Epoch):
		return sh.fenced()
	case c.SID == "":
		return refused("session id is required")
	case c.AwaitsRepair && !s.hasRules(rulesRepair):
		return needsRules(rulesRepair)
	case sh.Sessions != c.After:
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case b.inUse(b.shards[c.To]) && c.To != c.Shard:
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case b.Successor(c.Shard) != c.To:
		return refused("the shard isn't waiting for this new session")
	case sh.C != c.C:
		return Result{Code: Gap, C: sh.C, Epoch: sh.Epoch}
	}
	if c.Unsure {
		b.recordGap(GapRecord{Shard: sh.Key, Kind: "succession", From: sh.C, To: c.S, At: c.At})
	}
	if c.To != c.Shard {
		to := b.splitShard(sh, c.To)
		to.begin(c)
		b.finishGrowth()
		return to.ok()
	}
	sh.begin(c)
	return sh.ok()
}

// IsRenewing reports whether a succession of the shard is announced, or isn't complete yet.
func (sh *Shard) IsRenewing() bool { return sh.Succession || sh.AwaitsRepair }

// begin makes a session the shard's.
func (sh *Shard) begin(c *Succeed) {
	sh.SID = c.SID
	sh.URL = c.URL
	sh.C = c.S
	sh.Intents = c.Intents
	sh.Planned = false
	sh.Sessions++
	sh.Succession = false
	sh.AwaitsRepair = c.AwaitsRepair
	sh.setOwed(c.Owed)
}

// Settle forgets the events that a session still owes (see Owed), because Discord has never sent them to that session.
//
// Guard: the epoch is in force, and the session is the shard's.
type Settle struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	SID   string
}

func (c *Settle) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.string(&c.SID)
}

func (c *Settle) apply(s *State) Result {
	_, sh, res := s.shard(c.Bot, c.Shard)
	switch {
	case sh == nil:
		return res
	case !sh.inForce(c.Epoch):
		return sh.fenced()
	case sh.SID != c.SID || sh.Owes == 0:
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	sh.setOwed(nil)
	return sh.ok()
}

// setOwed sets the already applied events that the shard's session has yet to deliver.
func (sh *Shard) setOwed(list []Owed) {
	sh.owed = nil
	sh.Owes = 0
	for _, o := range list {
		if o.Times == 0 { // a snapshot wouldn't have it
			continue
		}
		if sh.owed == nil {
			sh.owed = make(map[uint64]uint32, len(list))
		}
		sh.owed[o.Fingerprint] += o.Times
		sh.Owes += uint64(o.Times)
	}
}

// takeOwed reports whether an event was already applied from an earlier session, and if so counts it off.
func (sh *Shard) takeOwed(e *Event) bool {
	if sh.Owes == 0 {
		return false
	}
	mark := e.Fingerprint()
	times := sh.owed[mark]
	if times == 0 {
		return false
	}
	sh.Owes--
	sh.owed[mark] = times - 1
	if times == 1 {
		delete(sh.owed, mark)
	}
	return true
}

func wireOwed(x codec, list *[]Owed) {
	var last uint64
	for o := range x.list(list, 2) {
		x.uintAfter(&o.Fingerprint, last)
		x.uint(&o.Times)
		last = o.Fingerprint
	}
}

// Owing turns counts by fingerprint into a sorted list.
func Owing(owed map[uint64]uint32) []Owed {
	list := make([]Owed, 0, len(owed))
	for mark, times := range owed {
		if times > 0 {
			list = append(list, Owed{Fingerprint: mark, Times: times})
		}
	}
	slices.SortFunc(list, func(x, y Owed) int { return cmp.Compare(x.Fingerprint, y.Fingerprint) })
	return list
}

// anySuccession reports whether a succession was ever announced for any bot.
func (s *State) anySuccession() bool {
	for _, b := range s.bots {
		if b.SuccessionRev > 0 {
			return true
		}
	}
	return false
}

func (s *State) wireSuccessions(x codec) {
	bots := slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return b.SuccessionRev == 0 })
	for b := range x.bots(s, x.uncounted(bots), "a saved shard session renewal refers to an unknown bot") {
		x.uint(&b.SuccessionRev)
		x.uint(&b.Next)
		busy := slices.DeleteFunc(b.sortedShards(), func(sh *Shard) bool { return !sh.Succession && sh.Owes == 0 })
		for sh := range x.shards(b, x.counted(busy, 4), "a saved shard session renewal refers to an unknown shard") {
			x.bool(&sh.Succession)
			owed := Owing(sh.owed)
			wireOwed(x, &owed)
			if x.isReading() {
				sh.setOwed(owed)
			}
		}
	}
}
