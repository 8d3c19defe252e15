// Package urgency guesses which events a bot will answer. Events normally wait a moment, so that many can be committed
// together; an event that the bot will probably answer is committed at once instead.
//
// The package learns from the gateway's events alone. They include the bot's own messages and reactions, whichever
// program and node has sent them. The package keeps no text.
package urgency

import (
	"bytes"
	"cmp"
	"sync"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Level says how long an event may wait to be committed together with other events.
type Level uint8

// The levels.
const (
	Later Level = iota // nobody is likely to wait for the event
	Soon               // a user may be waiting, or there are too many urgent events to give each its own commit
	Now                // a user is probably waiting for an answer
)

// Times in milliseconds.
const (
	// answerWithin is how soon after a message an action of the bot counts as the answer to it. For the same time
	// after a message of the bot, anybody's message in the channel may be a reply.
	answerWithin = 3000
	// replyWithin is how long the user whom the bot has answered may take for a reply.
	replyWithin = 60_000
	// nowEvery and nowBurst limit the rate of events with the level Now: one per nowEvery, in bursts of up to 40.
	nowEvery = 25
	nowBurst = 40 * nowEvery
)

// replies is how many messages of a channel are urgent after a message of the bot.
const replies = 3

// Guesser gives each event of a bot a Level, and learns from the events which messages the bot answers. It is safe for
// concurrent use. The zero value knows nothing yet.
type Guesser struct {
	mu       sync.Mutex
	self     uint64       // the bot's user id
	quoted   []byte       // self as a JSON string
	answered bool         // the bot has answered some message with a message
	all      score        // of all messages that aren't addressed to the bot
	starts   [1024]score  // of those messages, by a hash of their first two bytes
	recent   [512]message // a ring buffer of the users' latest messages
	next     int          // the index in recent that is written next
	spoken   [256]spoken  // by a hash of the channel
	paidTo   int64        // when the budget of events with the level Now is full again
}

// score counts how many of the last few dozen messages the bot has answered, and how many were deleted.
type score struct{ seen, answered, deleted uint8 }

// see counts a message. It halves all counts now and then, so that old messages fade out.
func (s *score) see() {
	if s.seen == 64 {
		s.seen /= 2
		s.answered /= 2
		s.deleted /= 2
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

// oneIn reports whether the bot has answered at least one message in n, or probably deletes most messages. It takes
// more deletions than answers, because Discord doesn't say who has deleted a message.
func (s *score) oneIn(n int) bool {
	oftenAnswered := s.answered > 0 && int(s.answered)*n >= int(s.seen)
	mostlyDeleted := s.deleted >= 3 && 2*s.deleted > s.seen
	return oftenAnswered || mostlyDeleted
}

// message is a user's recent message that the bot hasn't answered yet.
type message struct {
	id, channel, user uint64
	at                int64
	start             *score // the score of its first two bytes; nil if it is addressed to the bot
	expected          bool   // the bot is expected to answer it
}

// spoken is a channel in which the bot has sent a message.
type spoken struct {
	channel uint64
	user    uint64 // the user whom the bot has answered, or 0
	at      int64
	left    int // how many more messages may count as replies
}

// awaits reports whether a message may be a reply to the bot.
func (s *spoken) awaits(m *message) bool {
	if s.channel != m.channel || s.left <= 0 {
		return false
	}
	since := m.at - s.at
	fromAnsweredUser := s.user == m.user && since < replyWithin
	return since < answerWithin || fromAnsweredUser
}

func idOf(user []byte) uint64 { return jsonscan.ID(jsonscan.Get(user, "id")) }

// SetSelf names the bot's user.
func (g *Guesser) SetSelf(id discord.Snowflake) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.self = uint64(id)
	g.quoted = []byte(`"` + id.String() + `"`)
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

// level returns an event's level without regard to the rate limit, and learns from the event. Only the event types that
// come in large numbers can get Later.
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

// names reports whether a JSON value contains the bot's user id.
func (g *Guesser) names(value []byte) bool { return g.self != 0 && bytes.Contains(value, g.quoted) }

func (g *Guesser) spokenIn(channel uint64) *spoken { return &g.spoken[hash(channel)%len(g.spoken)] }

func hash(n uint64) int { return int(n * 0x9e3779b97f4a7c15 >> 48) }

// seeMessage judges how likely an answer to a message is.
func (g *Guesser) seeMessage(e *Event) Level {
	unexpected := Later
	m := message{id: e.ID, channel: e.Channel, user: idOf(e.get("author")), at: e.At}
	m.expected = e.Guild == 0 || g.names(e.get("mentions")) || g.names(e.get("referenced_message"))
	if !m.expected {
		var first [3]byte // the opening quote of the JSON string, and the text's first two bytes
		copy(first[:], e.get("content"))
		const lower = 'a' - 'A'
		m.start = &g.starts[hash(uint64(first[1]|lower)<<8|uint64(first[2]|lower))%len(g.starts)]
		untried := !g.answered || m.start.seen < 8
		mayBeNewCommand := untried && isCommandPrefix(first[1])
		m.expected = m.start.oneIn(4) || g.all.oneIn(2) || mayBeNewCommand
		if isCommandPrefix(first[1]) { // the bot may answer such a command slowly, or in another channel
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

// isCommandPrefix reports whether commands usually begin with a character.
func isCommandPrefix(c byte) bool { return bytes.IndexByte([]byte("!?$%&+-.,;=~"), c) >= 0 }

// seeAnswer notes that the event e answers a recent message, and returns that message's author, or 0 if there is no
// such message. id is the message's id. If id is 0, the answer is credited to the channel's newest message for which an
// answer was expected, or else to the channel's newest message.
func (g *Guesser) seeAnswer(e *Event, id uint64) (user uint64) {
	var found *message
	for back := range len(g.recent) {
		m := &g.recent[(g.next-1-back+len(g.recent))%len(g.recent)]
		if e.At-m.at > answerWithin {
			break
		}
		otherMessage := id != 0 && m.id != id
		if m.channel != e.Channel || otherMessage {
			continue
		}
		isBetter := found != nil && m.expected && !found.expected
		if found == nil || isBetter {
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
	found.channel = 0 // so that the message isn't credited twice
	return found.user
}
