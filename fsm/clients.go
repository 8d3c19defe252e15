package fsm

import (
	"bytes"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// ClientSession is the gateway session of a client of the proxy: a position in the journal, and a filter. Any node can
// serve the session.
//
// The session's initial events, READY and a GUILD_CREATE for each guild, are made from the caches as of a position P.
// The events after P follow. The last initial event has the sequence number First minus Base, or a higher one. The
// other initial events have lower numbers.
//
// The later events are numbered in one of two ways. In a counted session, the numbers go up by one with each event that
// passes the filter (see Counting). First is the position at which the session was opened, and becomes P with
// BeginClient. A session that was opened under older rules isn't counted. There, an event's number is its position
// minus Base, and First never changes.
type ClientSession struct {
	SID     string
	Key     string // name of the client key that it was opened with
	Shard   uint32 // the client's own shard, unrelated to the bot's
	Shards  uint32
	Intents uint64
	Base    int64
	First   uint64
	// Node serves the session, or did so last. Attach counts the connections that
	// the session has had: only the newest one is served.
	Node   NodeRef
	Attach uint64
	// Conn is the newest connection's random number. It tells a repeated AttachClient from the AttachClient of another
	// connection.
	Conn uint64
	// Seq is the highest number that the client has confirmed, by a heartbeat or a RESUME. In a
	// counted session it is the number of the last event up to Through, confirmed or not.
	Seq int64
	// Through is the number up to which a client that has received Seq lacks nothing, because no event in between
	// passed the filter. Through is 0 if that isn't known. In a counted session, Through is a journal position instead.
	Through int64
	// Until is when the session expires unless its client is heard from, Unix milliseconds by the
	// clock of the node that last heard from it.
	Until int64
	Counting
}

// maxApplication bounds the application object that is kept from READY, in bytes.
const maxApplication = 64 << 10

// The limits of client sessions, per bot and per key. Apply depends on them, so changing them needs
// new rules (rules.go), or nodes of two versions would diverge.
const (
	MaxClientSessions = 10_000
	MaxKeySessions    = 2_500
)

// clients is what a bot's state holds of the proxy's clients.
type clients struct {
	keys     map[string]ClientKey
	byHash   map[[32]byte]string // key names by hash
	dropped  map[string]int64    // revoked names, with the At of their last key
	sessions map[string]*ClientSession
	intents  discord.Intents // union of all sessions' intents
	// ended counts the sessions that are over, from rules 3 on.
	ended uint64
}

func newClients() clients {
	return clients{
		keys: make(map[string]ClientKey), byHash: make(map[[32]byte]string), dropped: make(map[string]int64),
		sessions: make(map[string]*ClientSession),
	}
}

// clientSilence is the silence, in milliseconds, after which a session's client counts as gone. A
// connected client is heard from every minute.
const clientSilence = 120_000

// makeRoom makes room for the session next, and reports whether there is room. If the key of next is at its limit,
// makeRoom ends one of the key's sessions: of those whose client is gone, the one that would expire first. Before
// rulesKeyFull, it doesn't matter whether the client is gone.
func (c *clients) makeRoom(s *State, next *ClientSession) bool {
	count := 0
	var victim *ClientSession
	victimIsGone := false
	for _, cs := range c.sessions {
		if cs.Key != next.Key {
			continue
		}
		count++
		gone := s.hasRules(rulesKeyFull) && s.clientIsGone(cs, next)
		if victimIsGone && !gone {
			continue
		}
		if victim == nil || gone != victimIsGone || cs.expiresBefore(victim) {
			victim = cs
			victimIsGone = gone
		}
	}
	if count < MaxKeySessions {
		return true
	}
	if s.hasRules(rulesKeyFull) && !victimIsGone {
		return false
	}
	c.drop(s, func(cs *ClientSession) bool { return cs == victim })
	return true
}

// clientIsGone reports whether a session has no connected client: its node is down, or its client is silent. The state
// has no clock. So the expiry of the session is compared with that of opening, a session that is just being opened,
// whose client was heard from a moment ago.
func (s *State) clientIsGone(cs, opening *ClientSession) bool {
	return s.node(cs.Node) == nil || cs.Until <= opening.Until-clientSilence
}

// expiresBefore orders sessions by their expiry. The id breaks ties, so that all nodes choose the same session.
func (cs *ClientSession) expiresBefore(other *ClientSession) bool {
	if cs.Until != other.Until {
		return cs.Until < other.Until
	}
	return cs.SID < other.SID
}

// wants reports whether any client session may be sent events of a type.
func (c *clients) wants(event string) bool {
	return len(c.sessions) > 0 && event != discord.EventReady &&
		event != discord.EventResumed && c.intents.BringsAny(event)
}

// ClientNonce is the prefix of the nonces under which clients' requests for members reach Discord.
const ClientNonce = "bnp-"

// unrequestedChunk reports whether an event answers a member request that no client made, and the bot has no
// interest in its type. Such events stay out of the journal: a large guild's chunks would push out
// what clients still need.
func (b *Bot) unrequestedChunk(e *Event) bool {
	at := e.Raw
	switch e.Type {
	case discord.EventGuildMembersChunk:
	case discord.EventRateLimited:
		at = jsonscan.Get(at, "meta")
	default:
		return false
	}
	if _, ok := b.interests[e.Type]; ok {
		return false
	}
	return !strings.HasPrefix(jsonscan.String(jsonscan.Get(at, "nonce")), ClientNonce)
}

// drop ends the sessions for which gone returns true.
func (c *clients) drop(s *State, gone func(*ClientSession) bool) {
	c.intents = 0
	for sid, cs := range c.sessions {
		if gone(cs) {
			delete(c.sessions, sid)
			if s.hasRules(rulesOpenOnce) {
				c.ended++
			}
			continue
		}
		c.intents |= discord.Intents(cs.Intents)
	}
}

// shares reports whether the client's session and one of the bot's shards may have a guild in common. If so, events
// that the shard has lost are lost to the client too, and the session is ended so that the client learns of the loss.
func (cs *ClientSession) shares(k ShardKey) bool { return k.Shares(cs.Shard, cs.Shards) }

// endSharing ends the sessions that may share guilds with a shard that has a gap. Their clients have no other way to
// learn of the gap.
func (b *Bot) endSharing(s *State, k ShardKey) {
	b.clients.drop(s, func(cs *ClientSession) bool { return cs.shares(k) })
}

// Shares reports whether a guild can belong both to k and to shard i of n.
func (k ShardKey) Shares(i, n uint32) bool {
	// Euclid's algorithm leaves the greatest common divisor of the two shard counts in a.
	a, b := n, max(1, k.Layout)
	for b != 0 {
		a, b = b, a%b
	}
	return a == 0 || i%a == k.Index%a
}

// noClient is the result of a command whose client session has ended, or never existed.
var noClient = Result{Code: Old, Msg: "session not found"}

// clientSession finds a bot and one of its client sessions. If the session is nil, the Result says why.
func (s *State) clientSession(bot, sid string) (*Bot, *ClientSession, Result) {
	b := s.bots[bot]
	if b == nil {
		return nil, nil, noBot
	}
	cs := b.clients.sessions[sid]
	if cs == nil {
		return nil, nil, noClient
	}
	return b, cs, Result{}
}

// ClientsRev changes whenever a client session of any bot may have ended or moved to another
// connection, or its key lost a right. The value is local to this node.
func (s *State) ClientsRev() uint64 { return s.clientsRev }

// ClientSession returns a session of a client of the proxy.
func (c *clients) ClientSession(sid string) (ClientSession, bool) {
	if cs := c.sessions[sid]; cs != nil {
		return *cs, true
	}
	return ClientSession{}, false
}

// OpenMark changes with every gap and every ended session. After either, a repeated OpenClient must
// not reopen its session.
func (b *Bot) OpenMark() uint64 { return b.GapCount + b.clients.ended }

// wireEnded stores how many sessions of each bot's clients are over.
func (s *State) wireEnded(x codec) {
	const fault = "saved proxy sessions refer to an unknown or duplicate bot"
	bots := slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return b.clients.ended == 0 })
	for b := range x.bots(s, x.counted(bots, 2), fault) {
		isDuplicate := b.clients.ended > 0
		x.uint(&b.clients.ended)
		x.require(!isDuplicate && b.clients.ended > 0, fault)
	}
}

// anyEnded reports whether there is something for wireEnded to write.
func (s *State) anyEnded() bool {
	for _, b := range s.bots {
		if b.clients.ended > 0 {
			return true
		}
	}
	return false
}

// ClientSessions returns the sessions of the proxy's clients, by id.
func (c *clients) ClientSessions() []ClientSession {
	out := make([]ClientSession, 0, len(c.sessions))
	for _, sid := range sortedNames(c.sessions) {
		out = append(out, *c.sessions[sid])
	}
	return out
}

// NextClientExpiry returns the earliest Until of the client sessions, Unix milliseconds.
func (c *clients) NextClientExpiry() (at int64, ok bool) {
	for _, cs := range c.sessions {
		if !ok || cs.Until < at {
			at = cs.Until
			ok = true
		}
	}
	return at, ok
}

func (cs *ClientSession) wire(x codec) {
	x.string(&cs.SID)
	x.string(&cs.Key)
	x.uint(&cs.Shard)
	x.uint(&cs.Shards)
	x.uint(&cs.Intents)
	x.int(&cs.Base)
	x.uint(&cs.First)
	x.ref(&cs.Node)
	x.int(&cs.Until)
	x.uint(&cs.Conn)
}

// noteApplication keeps READY's application object, which a client's READY repeats.
func (b *Bot) noteApplication(ready []byte) {
	if app := jsonscan.Get(ready, "application"); len(app) > 0 && len(app) <= maxApplication && app[0] == '{' {
		b.Application = bytes.Clone(app)
	}
}

// wireClients stores keys and sessions.
func (b *Bot) wireClients(x codec) {
	x.bytesOrNil(&b.Application)
	for k := range x.counted(b.ClientKeys(), 36) {
		k.wire(x)
		if x.isReading() {
			b.clients.putKey(k)
		}
	}
	for name, at := range x.entries(&b.clients.dropped, 2) {
		x.string(name)
		x.int(at)
	}
	for cs := range x.counted(sortedValues(b.clients.sessions), 13) {
		cs = x.orNew(cs)
		cs.wire(x)
		x.uint(&cs.Attach)
		x.int(&cs.Seq)
		x.int(&cs.Through)
		if x.isReading() {
			b.clients.sessions[cs.SID] = cs
			b.clients.intents |= discord.Intents(cs.Intents)
		}
	}
}
