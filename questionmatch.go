package botnode

import (
	"errors"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// questionTimers returns the store keys of a channel's question to a user, and of its question to anyone.
func questionTimers(channel, user snowflake.ID) []string {
	return []string{
		fsm.TimerKey(questionTimer, questionKey(channel, user)), fsm.TimerKey(questionTimer, questionKey(channel, 0)),
	}
}

// answerQuestionByMessage runs the function of the question that a message answers, if there is such a question.
func (c *Context) answerQuestionByMessage(m *dgo.Message) error {
	keys := questionTimers(m.ChannelID, m.Author.ID)
	for _, key := range keys {
		c.awaitShown(key)
	}
	_, err := c.answerFirst(keys, Answer{Message: m}, func(q *openQuestion) (bool, error) {
		if len(q.Clicks) > 0 {
			return false, nil
		}
		return c.mayAnswer(m, c.rt.bot.questions[q.Function])
	})
	return err
}

// mayAnswer reports whether the author of a message passes the checks of a function.
func (c *Context) mayAnswer(m *dgo.Message, f *answerFunction) (bool, error) {
	switch {
	case f == nil: // runAnswer reports the missing function
		return true, nil
	case f.needsClick(): // another version of the program has asked this question
		return false, nil
	case m.GuildID == nil || m.Member == nil:
		return !f.options.guildOnly, nil
	case f.options.permissions == 0:
		return true, nil
	}
	member := *m.Member
	member.GuildID = *m.GuildID
	member.User = m.Author
	has, err := c.Cache().Permissions(member, m.ChannelID)
	return has.Has(f.options.permissions), err
}

// answerQuestionByClick runs the function of the question that a click answers. It reports whether there is such a
// question.
func (i *Interaction) answerQuestionByClick() (bool, error) {
	x, ok := i.Interaction.(dgo.ComponentInteraction)
	if !ok || len(i.rt.bot.questions) == 0 {
		return false, nil
	}
	keys := questionTimers(snowflake.ID(i.channel()), x.User().ID)
	if own, found := i.questionOfMessage(keys[1] + "/"); found {
		keys = []string{own}
	}
	return i.answerFirst(keys, Answer{Click: i}, func(q *openQuestion) (bool, error) {
		if !slices.Contains(q.Clicks, x.Data.CustomID()) {
			return false, nil
		}
		asked, err := i.kv.Get(questionMessageKey(q.ID)) // a question to another user may have the same buttons
		return err != nil || string(asked) == x.Message.ID.String(), nil
	})
}

// questionOfMessage returns the key of the question that the clicked message shows. It searches the questions whose
// keys begin with prefix. It reads outside of the transaction, so that answers to different questions don't conflict.
func (i *Interaction) questionOfMessage(prefix string) (key string, found bool) {
	message := i.Message().ID.String()
	// A click can arrive before the id of its message is stored, and the buttons alone may fit several questions.
	i.awaitSent(func(b *fsm.Bot) (sending bool) {
		for candidate, item := range b.KVScan(prefix, "") {
			asked, known := b.KVGet(questionMessageKey(candidate[len(fsm.TimerKey(questionTimer, "")):]))
			if string(asked.Value) == message {
				key = candidate
				return false
			}
			couldBeClicked := !sending && !known && hasButton(item.Value, i.Component().CustomID())
			if couldBeClicked && i.isSending(b, item.Value) {
				sending = true
			}
		}
		return sending
	})
	return key, key != ""
}

// hasButton reports whether a question, given by its timer, has a component with this custom id.
func hasButton(timer []byte, customID string) (has bool) {
	clicks := jsonscan.Get(jsonscan.Get(timer, "value"), "clicks")
	_ = jsonscan.Elements(clicks, func(id []byte) bool { // an error means no list
		has = jsonscan.String(id) == customID
		return !has
	})
	return has
}

// answerFirst looks at the questions under keys, in order. It closes the first question that fits the answer, and runs
// that question's function. It returns false if no question fits.
func (c *Context) answerFirst(keys []string, a Answer, fits func(*openQuestion) (bool, error)) (bool, error) {
	for _, key := range keys {
		body, err := c.kv.Get(key)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return true, err
		}
		if body == nil {
			continue // there is no question, or it has timed out and its timer will run the function
		}
		open := jsonscan.Get(body, "value")
		q, err := valueOf[openQuestion](c.rt.bot, open)
		if err != nil {
			return true, err
		}
		if c.entry.Pos <= q.After {
			continue
		}
		ok, err := fits(&q)
		if err != nil {
			return true, err
		}
		if ok {
			c.kv.Delete(key)
			return true, c.runAnswer(open, a)
		}
	}
	return false, nil
}
