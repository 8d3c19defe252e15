// Package urgency guesses which events a bot will answer, so that only those are committed at once. It learns from the
// gateway alone, which shows what the bot has sent, whatever program and node has sent it. It keeps no text.
package urgency

import (
	"bytes"
	"cmp"
	"sync"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Level says how long an event may wait for others.
type Level uint8

// The levels.
const (
	Later Level = iota
	Soon        // somebody may wait, or too many do to give each a commit
	Now
)

// Times in milliseconds.
const (
	answerWithin = 3000
	replyWithin  = 60_000
	// nowEvery and nowBurst bound the events with the level Now.
	nowEvery = 25
	nowBurst = 40 * nowEvery
)

// replies is how many messages of a channel are urgent after a message of the bot.
const replies = 3

// Guesser is safe for concurrent use. The zero value knows nothing yet.
type Guesser struct {
	mu       sync.Mutex
	self     uint64
	quoted   []byte // self, as JSON has it
	answered bool   // any message so far
	all      score
	starts   [1024]score // by a hash of a message's first two bytes
	recent   [512]message
	next     int // in recent
	spoken   [256]spoken
	paidTo   int64 // when the budget of Now is full again
}

// score is the share of answered messages among the last few dozen.
type score struct{ seen, answered, deleted uint8 }

func (s *score) see() {
	if s.seen == 64 {
		s.seen = s.seen / 2
		s.answered = s.answered / 2
		s.deleted = s.deleted / 2
	}
	s.seen++
}

func (s *score) answer(event string) {
	if event == discord.EventMessageDelete {
		s.deleted = min(s.deleted+1, s.seen)
	} else {
		s.answered = min(s.answered+1, s.seen)
	}
}

// oneIn reports whether at least one message in n was answered, or most were deleted. A deletion proves less: Discord
// doesn't say whose it is.
func (s *score) oneIn(n int) bool {
	return s.answered > 0 && int(s.answered)*n >= int(s.seen) || s.deleted >= 3 && 2*s.deleted > s.seen
}

// message is one that the bot hasn't answered yet.
type message struct {
	id, channel, user uint64
	at                int64
	start             *score // nil if it was urgent whatever its text
	expected          bool
}

// spoken is a channel in which the bot has sent a message.
type spoken struct {
	channel uint64
	user    uint64 // whom it has answered, or 0
	at      int64
	left    int
}

// awaits reports whether a message may be a reply to the bot.
func (s *spoken) awaits(m *message) bool {
	since := m.at - s.at
	return s.channel == m.channel && s.left > 0 && (since < answerWithin || since < replyWithin && s.user == m.user)
}

func idOf(user []byte) uint64 { return jsonscan.ID(jsonscan.Get(user, "id")) }

// SetSelf names the bot's user.
func (g *Guesser) SetSelf(id discord.Snowflake) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.self, g.quoted = uint64(id), []byte(`"`+id.String()+`"`)
}

// Event is what the guess needs of an event.
type Event struct {
	Type               string
	ID, Channel, Guild uint64
	At                 int64 // Unix milliseconds
	Raw                []byte
	Fields             []jsonscan.Field // of Raw, if they are known
}

func (e *Event) get(name string) []byte {
	if len(e.Fields) == 0 {
		return jsonscan.Get(e.Raw, name)
	}
	for _, f := range e.Fields {
		if key, value := f.In(e.Raw); string(key) == name {
			return value
		}
	}
	return nil
}

// Guess returns an event's level, and learns from it.
func (g *Guesser) Guess(e *Event) Level {
	g.mu.Lock()
	defer g.mu.Unlock()
	if level := g.level(e); level != Now {
		return level
	}
	if g.paidTo < e.At || g.paidTo > e.At+2*nowBurst { // the latter after the clock was set back
		g.paidTo = e.At
	}
	if g.paidTo >= e.At+nowBurst {
		return Soon
	}
	g.paidTo += nowEvery
	return Now
}

// level gives Later only to the types that come in masses.
func (g *Guesser) level(e *Event) Level {
	switch e.Type {
	case discord.EventMessageCreate:
		if !g.names(e.get("author")) {
			return g.seeMessage(e)
		}
		user := g.seeAnswer(e, jsonscan.ID(jsonscan.Get(e.get("message_reference"), "message_id")))
		invoker := idOf(jsonscan.Get(e.get("interaction_metadata"), "user"))
		*g.spokenIn(e.Channel) = spoken{e.Channel, cmp.Or(invoker, user), e.At, replies}
	case discord.EventMessageReactionAdd, discord.EventTypingStart:
		if !g.names(e.get("user_id")) {
			return nowIf(g.names(e.get("message_author_id")), Later)
		}
		g.seeAnswer(e, jsonscan.ID(e.get("message_id")))
	case discord.EventMessageDelete:
		g.seeAnswer(e, e.ID)
	case discord.EventMessageUpdate, discord.EventPresenceUpdate, discord.EventGuildMemberUpdate:
	default:
		return Soon
	}
	return Later
}

func nowIf(awaited bool, otherwise Level) Level {
	if awaited {
		return Now
	}
	return otherwise
}

func (g *Guesser) names(value []byte) bool { return g.self != 0 && bytes.Contains(value, g.quoted) }

func (g *Guesser) spokenIn(channel uint64) *spoken { return &g.spoken[hash(channel)%len(g.spoken)] }

func hash(n uint64) int { return int(n * 0x9e3779b97f4a7c15 >> 48) }

// seeMessage judges how likely an answer to a message is.
func (g *Guesser) seeMessage(e *Event) Level {
	unexpected := Later
	m := message{id: e.ID, channel: e.Channel, user: idOf(e.get("author")), at: e.At}
	m.expected = e.Guild == 0 || g.names(e.get("mentions")) || g.names(e.get("referenced_message"))
	if !m.expected {
		var first [3]byte // with the quote
		copy(first[:], e.get("content"))
		const lower = 'a' - 'A'
		m.start = &g.starts[hash(uint64(first[1]|lower)<<8|uint64(first[2]|lower))%len(g.starts)]
		untried := !g.answered || m.start.seen < 8
		m.expected = m.start.oneIn(4) || g.all.oneIn(2) || untried && isCommandPrefix(first[1])
		if isCommandPrefix(first[1]) { // its answers may be slow, or elsewhere
			unexpected = Soon
		}
		m.start.see()
		g.all.see()
	}
	g.recent[g.next] = m
	g.next = (g.next + 1) % len(g.recent)
	if s := g.spokenIn(e.Channel); s.awaits(&m) {
		s.left--
		return Now
	}
	return nowIf(m.expected, unexpected)
}

func isCommandPrefix(c byte) bool { return bytes.IndexByte([]byte("!?$%&+-.,;=~"), c) >= 0 }

// seeAnswer credits the message with an id. For 0 that is the channel's newest for which an answer was expected, or
// else its newest. It returns the author, or 0.
func (g *Guesser) seeAnswer(e *Event, id uint64) (user uint64) {
	var found *message
	for back := range len(g.recent) {
		m := &g.recent[(g.next-1-back+len(g.recent))%len(g.recent)]
		if e.At-m.at > answerWithin {
			break
		}
		fits := m.channel == e.Channel && (id == 0 || m.id == id)
		if fits && (found == nil || m.expected && !found.expected) {
			found = m
		}
	}
	if found == nil {
		return 0
	}
	if found.start != nil {
		found.start.answer(e.Type)
		g.all.answer(e.Type)
	}
	g.answered = g.answered || e.Type == discord.EventMessageCreate
	found.channel = 0 // it is credited once
	return found.user
}
