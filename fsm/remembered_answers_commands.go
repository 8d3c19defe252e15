package fsm

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// RememberAnswers records Discord's answers to requests that created something. It can also record that an object was
// deleted, which takes effect after the answers.
//
// Guard: none, since an answer is true whichever node got it. The answers of an event that is done are ignored.
type RememberAnswers struct {
	Bot string
	// Pos is the event whose handler made the requests. With 0 the answers are kept for AnswerLife from Now.
	Pos     uint64
	Now     int64 // Unix milliseconds
	Answers []Answer
	// Deleted is an Answer's Object, or "".
	Deleted string
}

func (c *RememberAnswers) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Pos)
	x.int(&c.Now)
	for a := range x.list(&c.Answers, 6) {
		a.wire(x)
	}
	x.string(&c.Deleted)
}

func (c *RememberAnswers) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	wanted := c.Pos == 0 || b.Unfinished(c.Pos)
	for _, a := range c.Answers {
		if _, live := b.Answer(a.Name, c.Now); !live {
			b.answers.drop(a.Name)
		}
		switch {
		case c.Pos == 0:
			b.answers.merge(storedAnswer{Answer: a, expires: c.Now + AnswerLife})
		case wanted:
			b.answers.merge(storedAnswer{Answer: a, pos: c.Pos})
		}
	}
	b.answers.markDeleted(c.Deleted)
	b.answers.expire(b.answersClock(c.Now))
	return Result{}
}

const (
	// statusOK is the HTTP status of Discord's answer to Create Message.
	statusOK = 200
	// nonceLength is the length of the nonces that botnode makes. The nonces of users' messages are shorter.
	nonceLength = 24
	// ownMessageLife is how long the bot's own messages are kept, in milliseconds. It is longer than Discord keeps a
	// nonce, and shorter than AnswerLife: when many messages fill the bound, they are dropped before other answers.
	ownMessageLife = 10 * 60 * 1000
)

// rememberFromEvent takes from an event what it tells about requests: that a message with a nonce was created, or that
// an object is gone.
func (b *Bot) rememberFromEvent(e *Event, at int64) {
	switch e.Type {
	case discord.EventMessageCreate:
		if b.cache.IsOwnMessage(e.Raw, e.Slices) {
			b.rememberOwnMessage(e.Raw, at)
		}
	case discord.EventChannelDelete, discord.EventThreadDelete:
		b.answers.markDeleted("/channels/" + jsonscan.String(jsonscan.Get(e.Raw, "id")))
	case discord.EventGuildRoleDelete:
		role := jsonscan.String(jsonscan.Get(e.Raw, "role_id"))
		b.answers.markDeleted("/guilds/" + e.Guild.String() + "/roles/" + role)
	}
}

// rememberOwnMessage keeps a message of the bot itself as the answer to the request with its nonce.
func (b *Bot) rememberOwnMessage(message []byte, at int64) {
	nonce := jsonscan.Get(message, "nonce")
	if len(nonce) != nonceLength+len(`""`) {
		return
	}
	b.answers.merge(storedAnswer{
		Answer: Answer{Name: jsonscan.String(nonce), Status: statusOK, Body: message}, expires: at + ownMessageLife,
	})
}
