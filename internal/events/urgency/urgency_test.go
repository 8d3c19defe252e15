package urgency

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord"
)

// stream is a gateway with ten events a second. The bot is user 7.
type stream struct {
	Guesser
	last uint64
}

func newStream() *stream {
	s := &stream{last: 1000}
	s.SetSelf(7)
	return s
}

func (s *stream) send(kind string, id, channel uint64, format string, args ...any) Level {
	s.last++
	raw := fmt.Appendf(nil, format, args...)
	return s.Guess(&Event{Type: kind, ID: id, Channel: channel, Guild: 1, At: int64(s.last) * 100, Raw: raw})
}

// say sends a message that has its channel's id.
func (s *stream) say(channel uint64, user int, content, more string) Level {
	return s.send(discord.EventMessageCreate, channel, channel, `{"author":{"id":"%d"},"content":%q%s}`,
		user, content, more)
}

func TestLearnsWhatTheBotAnswers(t *testing.T) {
	for name, answer := range map[string]func(s *stream, id uint64){
		"message":  func(s *stream, id uint64) { s.say(id, 7, "pong", "") },
		"deletion": func(s *stream, id uint64) { s.send(discord.EventMessageDelete, id, id, "{}") },
		"reaction": func(s *stream, id uint64) {
			s.send(discord.EventMessageReactionAdd, 0, id, `{"user_id":"7","message_id":"%d"}`, id)
		},
	} {
		s := newStream()
		for round := range 200 {
			for range 3 {
				if s.say(s.last, 1, "hello", "") != Later {
					t.Fatalf("%s, round %d: chatter is urgent", name, round)
				}
			}
			id := s.last
			got := s.say(id, 1, []string{"pls ping", "Pls help"}[round%2], "")
			if round < 50 {
				answer(s, id)
			}
			if (round == 0 || round > 150) && got != Later || round > 2 && round <= 50 && got != Now {
				t.Fatalf("%s, round %d: level %d", name, round, got)
			}
		}
	}
}

func TestUrgentWithoutLearning(t *testing.T) {
	s := newStream()
	s.say(9, 7, "Your name?", "")
	for name, got := range map[string]Level{
		"prefix":   s.say(1, 1, "!help", ""),
		"mention":  s.say(2, 1, "hi", `,"mentions":[{"id":"7"}]`),
		"reply":    s.say(3, 1, "hi", `,"referenced_message":{"author":{"id":"7"}}`),
		"question": s.say(9, 1, "Ann", ""),
		"menu":     s.send(discord.EventMessageReactionAdd, 0, 4, `{"user_id":"1","message_author_id":"7"}`),
		"DM":       s.Guess(&Event{Type: discord.EventMessageCreate, Channel: 5, Raw: []byte(`{}`)}),
	} {
		if got != Now {
			t.Errorf("%s: level %d", name, got)
		}
	}
	if s.say(6, 1, "hi", `,"mentions":[{"id":"77"}]`) != Later {
		t.Error("a mention of another user is urgent")
	}
}

func TestPrefixOfAnotherBotIsUnlearned(t *testing.T) {
	s := newStream()
	s.say(1, 1, "!ping", "")
	s.say(1, 7, "pong", "")
	for n := range 20 {
		if got := s.say(2, 1, "?ban", ""); (got == Now) != (n < 8) {
			t.Errorf("message %d: level %d", n, got)
		}
	}
}

func TestFloodSharesCommits(t *testing.T) {
	var g Guesser
	levels := map[Level]int{}
	for ms := range int64(10_000) {
		levels[g.Guess(&Event{Type: discord.EventMessageCreate, At: ms, Raw: []byte(`{}`)})]++
	}
	if levels[Now] != 440 || levels[Later] != 0 {
		t.Error(levels)
	}
}

func TestLateReplyIsUrgentOnlyFromWhoWasAnswered(t *testing.T) {
	s := newStream()
	for range 5 {
		s.say(2, 1, "hello", "")
	}
	s.say(9, 1, "!setup", "")
	s.say(9, 7, "Your name?", "")
	s.last += 200
	if other, asked := s.say(9, 2, "hello", ""), s.say(9, 1, "Ann", ""); other != Later || asked != Now {
		t.Errorf("levels %d and %d", other, asked)
	}
}
