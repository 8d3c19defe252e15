package botnode

import (
	"context"
	"errors"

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

// endQuestions lets the questions of an announcement that was given up time out now.
func (c *Context) endQuestions(store *Store, given *announcement) error {
	for _, a := range append([]announcement{*given}, given.Next...) {
		if a.Asks == "" {
			continue
		}
		key := fsm.TimerKey(questionTimer, a.Asks)
		var item fsm.KVItem
		c.rt.readBot(func(b *fsm.Bot) { item, _ = b.KVGet(key) })
		if announcementKey(item.Value) != fsm.TimerKey(c.handler, c.timerKey()) {
			continue // it is over, or a newer question has replaced it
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
	if c.rt.bot.orderOf(c.rt.bot.handlers[answerListener]) == protocol.OrderChannel {
		return // the announcement has this order too: it is done, or waits for this handler
	}
	ctx, cancel := context.WithTimeout(c, questions.ShownWithin)
	defer cancel()
	for ctx.Err() == nil {
		changed, sending := c.rt.changed(), false
		c.rt.readBot(func(b *fsm.Bot) {
			item, _ := b.KVGet(question)
			sending = b.TimerRuns(announcementKey(item.Value))
		})
		if !sending {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
