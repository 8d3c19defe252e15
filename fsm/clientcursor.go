package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
)

// Counting holds what is needed to number the events of a counted session. In such a session of a proxy client, the
// sequence number rises by one with each event that passes the session's filter. Counting is fixed when the session is
// opened, so that every node counts the same events: whether an event passes depends only on the Counting, on the
// session's shard and intents, and on the event.
type Counting struct {
	// Rules are the rules that were in force when the session was opened, or 0 if the session isn't counted. A later
	// version with a different filter has to keep filtering this session by these rules.
	Rules  uint64
	Self   discord.Snowflake // the bot's own user
	Teller uint32            // the bot's shard from which USER_UPDATE is taken
}

// Counted reports whether the session's numbers go up by one with each event.
func (c *Counting) Counted() bool { return c.Rules > 0 }

// counting returns the Counting for a session that is opened now.
func (b *Bot) counting(s *State) Counting {
	if !s.hasRules(rulesCounted) {
		return Counting{}
	}
	self := b.cache.SelfID()
	return Counting{Rules: s.Rules, Self: self, Teller: b.Teller()}
}

// Teller returns the index of the bot's first shard that this cluster has connected. That isn't always shard 0, which
// may belong to another cluster, or be parked.
func (b *Bot) Teller() uint32 {
	if sh := b.firstShard(); sh != nil {
		return sh.Key.Index
	}
	return 0
}

// BeginClient records a counted session's initial events: Number events, made from the caches as of the position Pos.
// The client is sent nothing until this command has committed.
//
// Guard: Attach is the session's newest connection. A session that has begun is left unchanged.
type BeginClient struct {
	Bot    string
	SID    string
	Attach uint64
	Number int64
	Pos    uint64
}

func (c *BeginClient) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.SID)
	x.uint(&c.Attach)
	x.int(&c.Number)
	x.uint(&c.Pos)
}

func (c *BeginClient) apply(s *State) Result {
	b, cs, res := s.clientSession(c.Bot, c.SID)
	switch {
	case cs == nil:
		return res
	case cs.Attach != c.Attach:
		return Result{Code: Old, Version: cs.Attach}
	case cs.Seq > 0:
		return Result{Version: cs.Attach}
	case !cs.Counted(), c.Number <= 0, c.Pos < cs.First, c.Pos > b.LastPos:
		return refused("the proxy session has no initial event, or an invalid start position")
	}
	next := *cs
	next.First = c.Pos
	next.Base = int64(c.Pos) - c.Number
	next.Seq = c.Number
	next.Through = int64(c.Pos)
	b.clients.sessions[c.SID] = &next
	return Result{Version: next.Attach}
}

// ClientCursor is a point in a counted session: its events up to the position Pos have the numbers
// up to Number.
type ClientCursor struct {
	Number int64
	Pos    uint64
}

// ResumeCounted says whether a counted session can resume after the sequence number s, and returns the newest cursor
// that the cluster knows. If s is below that cursor's number, the caller finds the position of s with StepBack. If s is
// above it, the caller counts the events forward from the cursor, which fails if the session never had the number s.
func (b *Bot) ResumeCounted(cs *ClientSession, s int64) (ClientCursor, ResumeResult) {
	at := ClientCursor{Number: cs.Seq, Pos: uint64(cs.Through)}
	switch {
	case s < 0 || s > at.Number+int64(b.LastPos-at.Pos):
		return at, ResumeBadSeq
	case at.Number == 0 || s < int64(cs.First)-cs.Base: // the client hasn't got all initial events
		return at, ResumeLost
	case s >= at.Number && !b.HasFrom(at.Pos+1): // the journal has dropped events after the cursor
		return at, ResumeLost
	}
	return at, ResumeOK
}

// StepBack walks back through the journal from a cursor toward the sequence number s. The parameter most limits how
// many entries it looks at, and passes is the session's filter. lost means that the journal has dropped events that
// follow s.
func (b *Bot) StepBack(at ClientCursor, s int64, most int, passes func(*Entry) bool) (to ClientCursor, lost bool) {
	for ; at.Number > s && most > 0; most-- {
		e, ok := b.journal.retained.Get(at.Pos)
		if !ok {
			return at, true
		}
		at.Pos--
		if passes(e) {
			at.Number--
		}
	}
	return at, false
}

// countedSessions returns the ids of the counted sessions of a bot's clients, sorted.
func (c *clients) countedSessions() []string {
	return slices.DeleteFunc(sortedNames(c.sessions), func(sid string) bool { return !c.sessions[sid].Counted() })
}

func (s *State) anyCounted() bool {
	for _, b := range s.bots {
		for _, cs := range b.clients.sessions {
			if cs.Counted() {
				return true
			}
		}
	}
	return false
}

func (s *State) wireCounting(x codec) {
	type countedSession struct {
		bot, sid string
		Counting
	}
	var all []countedSession
	for _, b := range sortedValues(s.bots) {
		for _, sid := range b.countedSessions() {
			all = append(all, countedSession{b.Name, sid, b.clients.sessions[sid].Counting})
		}
	}
	for c := range x.uncounted(all) {
		x.string(&c.bot)
		x.string(&c.sid)
		x.uint(&c.Rules)
		x.uint(&c.Self)
		x.uint(&c.Teller)
		_, cs, _ := s.clientSession(c.bot, c.sid)
		x.require(cs != nil && !cs.Counted() && c.Counted(), "unknown or duplicate proxy session")
		if x.isReading() && cs != nil {
			cs.Counting = c.Counting
		}
	}
}
