package fsm

import "github.com/botnode/botnode/discord"

// OpenClient opens a session of a client of the proxy.
//
// The session's First and Base are set when the command is applied, because only from then on does the journal take the
// session's events. In a session that isn't counted (see Counting), Room reserves sequence numbers for the initial
// events.
//
// A key has at most MaxKeySessions sessions. At that limit, a session without a connected client is ended to make room.
// If all clients are connected, the new session is refused. So a client that keeps identifying can't push out another
// client.
//
// Guard: the key has RightEvents, the node's process is up, the session id is unused, and Gaps still equals
// Bot.OpenMark. A gap is a stretch of events that the bot has missed, and ends the sessions that it concerns. Without
// the last check, a late repeat of this command could reopen such a session, and the client would resume past the gap
// without knowing of it.
//
// Before rules 3, only gaps change Bot.OpenMark. A late repeat can then reopen a session that has ended for another
// reason. That does no harm: no client knows the session, and it expires.
type OpenClient struct {
	Bot     string
	Session ClientSession // Attach, Seq and Through aren't sent and start at 1, 0, 0; First and Base are ignored
	Room    uint32
	Gaps    uint64 // Bot.OpenMark as the proposer saw it
}

func (c *OpenClient) wire(x codec) {
	x.string(&c.Bot)
	c.Session.wire(x)
	x.uint(&c.Room)
	x.uint(&c.Gaps)
}

func (c *OpenClient) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	cs := c.Session
	key, ok := b.clients.keys[cs.Key]
	had := b.clients.sessions[cs.SID]
	switch {
	case cs.SID == "" || len(cs.SID) > MaxClientKeyName:
		return refused("session id must be 1 to 64 bytes long")
	case !ok || !key.Rights.Has(RightEvents):
		return refused("the client key is not allowed to open gateway sessions")
	case cs.Shards == 0 || cs.Shard >= cs.Shards:
		return refused("shard index must be less than the shard count")
	case s.node(cs.Node) == nil:
		return noNode
	case had != nil && had.Attach == 1 && had.Conn == cs.Conn:
		return Result{Version: had.Attach}
	case had != nil:
		return Result{Code: Conflict, Version: had.Attach, Msg: "the session already exists"}
	case c.Gaps != b.OpenMark():
		return Result{
			Code: Conflict,
			Msg:  "another session ended, or events were missed, while this one was opening; try again",
		}
	}
	if !b.clients.makeRoom(s, &cs) {
		return refused("limit of 2500 active sessions per client key reached; close some, or use another key")
	}
	if len(b.clients.sessions) >= MaxClientSessions {
		return refused("limit of 10000 proxy sessions per bot reached; wait for unused ones to expire")
	}
	cs.Attach = 1
	cs.Seq = 0
	cs.Through = 0
	cs.First = b.LastPos
	cs.Base = int64(b.LastPos) - int64(c.Room)
	cs.Counting = b.counting(s)
	b.clients.sessions[cs.SID] = &cs
	b.clients.intents |= discord.Intents(cs.Intents)
	return Result{Version: cs.Attach}
}

// AttachClient gives a session to a new connection of its client, perhaps on another node. The previous connection is
// no longer served.
//
// Guard: the session has had exactly Attach connections, and the node's process is up.
type AttachClient struct {
	Bot    string
	SID    string
	Attach uint64
	Conn   uint64
	Seq    int64
	Node   NodeRef
	Until  int64
}

func (c *AttachClient) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.SID)
	x.uint(&c.Attach)
	x.uint(&c.Conn)
	x.int(&c.Seq)
	x.ref(&c.Node)
	x.int(&c.Until)
}

func (c *AttachClient) apply(s *State) Result {
	b, cs, res := s.clientSession(c.Bot, c.SID)
	switch {
	case cs == nil:
		return res
	case s.node(c.Node) == nil:
		return noNode
	case cs.Attach == c.Attach+1 && cs.Conn == c.Conn:
		return Result{Version: cs.Attach}
	case cs.Attach != c.Attach:
		return Result{Code: Conflict, Version: cs.Attach, Msg: "the session was resumed on another connection"}
	}
	next := *cs
	next.Attach = cs.Attach + 1
	next.Conn = c.Conn
	next.Node = c.Node
	next.Until = max(cs.Until, c.Until)
	if !cs.Counted() {
		next.Seq = max(cs.Seq, c.Seq)
	}
	b.clients.sessions[c.SID] = &next
	return Result{Version: next.Attach}
}

// TouchClient reports that a session's client is alive. Seq and Through say what the client has confirmed or, for a
// counted session, are a newer cursor.
//
// Guard: the connection is the session's newest.
type TouchClient struct {
	Bot    string
	SID    string
	Attach uint64
	Seq    int64
	// Through is as in ClientSession.
	Through int64
	Until   int64
}

func (c *TouchClient) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.SID)
	x.uint(&c.Attach)
	x.int(&c.Seq)
	x.int(&c.Through)
	x.int(&c.Until)
}

func (c *TouchClient) apply(s *State) Result {
	b, cs, res := s.clientSession(c.Bot, c.SID)
	if cs == nil {
		return res
	}
	if cs.Attach != c.Attach {
		return Result{Code: Old, Version: cs.Attach}
	}
	next := *cs
	next.Until = max(cs.Until, c.Until)
	switch {
	case !cs.Counted():
		next.Seq = max(cs.Seq, c.Seq)
		next.Through = max(cs.Through, c.Through)
	case cs.Seq > 0 && c.Through > cs.Through && uint64(c.Through) <= b.LastPos:
		next.Seq = c.Seq
		next.Through = c.Through
	}
	b.clients.sessions[c.SID] = &next
	return Result{Version: next.Attach}
}

// CloseClient ends a session: its client has closed it for good.
//
// Guard: the closing connection is the session's newest.
type CloseClient struct {
	Bot    string
	SID    string
	Attach uint64
}

func (c *CloseClient) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.SID)
	x.uint(&c.Attach)
}

func (c *CloseClient) apply(s *State) Result {
	b, cs, res := s.clientSession(c.Bot, c.SID)
	if cs == nil {
		return res
	}
	if cs.Attach != c.Attach {
		return Result{Code: Old, Version: cs.Attach}
	}
	b.clients.drop(s, func(o *ClientSession) bool { return o == cs })
	return Result{}
}

// ExpireClients ends the client sessions that have expired.
//
// Guard: none. Now is read from the leader's clock, so a session may last longer by the clock skew between its node and
// the leader.
type ExpireClients struct {
	Bot string
	Now int64 // Unix milliseconds
}

func (c *ExpireClients) wire(x codec) {
	x.string(&c.Bot)
	x.int(&c.Now)
}

func (c *ExpireClients) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	b.clients.drop(s, func(cs *ClientSession) bool { return cs.Until <= c.Now })
	return Result{}
}
