package botnode

import (
	"context"
	"errors"
	"strings"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/questions"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/shard/protocol"
)

// announcementKey returns the store key of the announcement of a question, given the question's timer.
func announcementKey(timer []byte) string {
	return jsonscan.String(jsonscan.Get(jsonscan.Get(timer, "value"), "sent"))
}

// recordQuestion stores the id of the message that shows a question, until some time after the question's end.
func (c *Context) recordQuestion(a *announcement, message snowflake.ID) error {
	var timer fsm.Timer
	c.rt.readBot(func(b *fsm.Bot) { timer, _ = b.Timer(questionTimer, a.Asks) })
	return c.kv.change(fsm.KVChange{
		Key: questionMessageKey(a.Question), Value: []byte(message.String()),
		Expires: max(timer.Due, c.Now().UnixMilli()) + questions.MessageKept.Milliseconds(),
	})
}

// endQuestions is called when an announcement can't be sent. It makes the questions that the announcement would have
// asked time out now.
func (c *Context) endQuestions(store *Store, given *announcement) error {
	for _, a := range append([]announcement{*given}, given.Next...) {
		if a.Asks == "" {
			continue
		}
		key := fsm.TimerKey(questionTimer, a.Asks)
		var item fsm.KVItem
		c.rt.readBot(func(b *fsm.Bot) { item, _ = b.KVGet(key) })
		if announcementKey(item.Value) != fsm.TimerKey(c.handler, c.timerKey()) {
			continue // the question is over, or a newer question has replaced it
		}
		err := store.write(fsm.KVChange{Key: key, Value: item.Value, Expires: -c.Now().UnixMilli()}, &item.Version)
		if err != nil && !errors.Is(err, errs.ErrConflict) {
			return err
		}
	}
	return nil
}

// awaitShown waits while the message of an open question is being sent. Until then it isn't known
// whether the user has seen the question: Discord may have shown it already, or may refuse it.
func (c *Context) awaitShown(question string) {
	c.awaitSent(func(b *fsm.Bot) bool {
		item, _ := b.KVGet(question)
		return c.isSending(b, item.Value)
	})
}

// isSending reports whether the message of a question, given by its timer, is being sent, so that this handler can wait
// for it. Announcements to a channel run in the order ByChannel. If this handler has that order too, the announcement
// may be queued behind the handler, and waiting for it would be in vain.
func (c *Context) isSending(b *fsm.Bot, timer []byte) bool {
	key := announcementKey(timer)
	sameOrder := c.rt.bot.orderOf(c.rt.bot.handlerFor(c.entry, c.handler)) == protocol.OrderChannel
	queued := sameOrder && strings.HasPrefix(key, fsm.TimerKey(announcer, ""))
	return b.TimerRuns(key) && !queued
}

// awaitSent waits while isSending reports true, for a limited time.
func (c *Context) awaitSent(isSending func(*fsm.Bot) bool) {
	ctx, cancel := context.WithTimeout(c, questions.ShownWithin)
	defer cancel()
	for ctx.Err() == nil {
		changed := c.rt.changed()
		sending := false
		c.rt.readBot(func(b *fsm.Bot) { sending = isSending(b) })
		if !sending {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
