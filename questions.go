package botnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/questions"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

// Question is what [Context.Ask] asks.
type Question struct {
	// Message is sent when the handler's writes commit. If it has buttons or menus, the user answers by using one of
	// them. Otherwise the user's next message in the channel is the answer.
	Message dgo.MessageCreate
	// User is who may answer; 0 means the user who caused the event.
	User snowflake.ID
	// Anyone accepts the first answer of any user.
	Anyone bool
	// Channel is where to ask; 0 for the event's channel.
	Channel snowflake.ID
	// Within is the timeout for an answer; 0 means ten minutes.
	Within time.Duration
}

// Answer is the outcome of a question. If both fields are nil, the question timed out, or
// Discord refused to show it.
type Answer struct {
	Message *dgo.Message
	// Click is the use of a button or a menu. It must be answered within three seconds.
	Click *Interaction
}

// TimedOut reports whether nobody has answered in time.
func (a Answer) TimedOut() bool { return a.Message == nil && a.Click == nil }

// OnAnswer registers the function that runs when a question of [Context.Ask] is answered or times out. T is the type of
// the value given to Ask, which is stored as JSON. No goroutine waits for the answer: the question is in the store, and
// survives failovers and restarts.
//
// To read answers that are messages, the bot needs the Message Content Intent. A function whose questions all have
// buttons can take the option [Clicks], and then needs no such intent.
//
// Checks among the options say who may answer. A click that fails a check is refused, and a message that fails a check
// is ignored. In both cases the question stays open. [Requires] and [GuildOnly] work for clicks and for messages. All
// other checks, [Cooldown] and [MaxConcurrent] work only for clicks, so their questions need buttons.
func OnAnswer[T any](b *Bot, name string, f func(*Context, T, Answer) error, opts ...Option) {
	if f == nil || name == "" {
		panic(errors.New("botnode: OnAnswer needs a name and a function"))
	}
	if b.questions[name] != nil {
		panic(fmt.Errorf("botnode: OnAnswer: duplicate name %q", name))
	}
	h := new(handler)
	for _, o := range opts {
		o(h)
	}
	b.listenForAnswers(h.clicks)
	around := slices.Clone(b.middleware)
	b.middlewareUsed = len(around)
	b.questions[name] = &answerFunction{options: h, run: func(c *Context, value []byte, a Answer) error {
		v, err := valueOf[T](b, value)
		if err != nil {
			return fmt.Errorf("OnAnswer %q: %w", name, err)
		}
		run := func(c *Context) error { return f(c, v, a) }
		if a.Click != nil { // a click has already passed the middleware of InteractionsHandler
			return wrap(func(c *Context) error {
				return a.Click.runChecked(h, func(*Interaction) error { return run(c) })
			}, around[b.routerMiddleware:])(c)
		}
		return wrap(run, around)(c)
	}}
}

// answerFunction is what OnAnswer has registered.
type answerFunction struct {
	options *handler
	run     func(c *Context, value []byte, a Answer) error
}

// needsClick reports whether the function has an option that can't be applied to a message.
func (f *answerFunction) needsClick() bool {
	return f.options.checksInteraction || len(f.options.limits) > 0
}

// Clicks is an option of [OnAnswer]. It declares that all questions of the function have buttons or menus, so the bot
// doesn't have to read messages for their answers.
func Clicks() Option { return func(h *handler) { h.clicks = true } }

// openQuestion is a question that waits for its answer. It is stored as the value of the timer that times it out.
type openQuestion struct {
	Function string       `json:"function"`
	Value    any          `json:"value"`
	Clicks   []string     `json:"clicks,omitempty"` // the custom ids of its components
	Channel  snowflake.ID `json:"channel"`
	// ID tells the question apart from other questions to the same user. It is set if the answer is a click.
	ID string `json:"id,omitempty"`
	// After is the journal position of the event that asked. Only a later event can answer.
	After uint64 `json:"after,omitempty"`
	// Sent is the store key of the announcement that shows the question.
	Sent string `json:"sent,omitempty"`
}

const (
	questionTimer  = "botnode.question" // the timer function that times questions out
	answerListener = "botnode.answers"  // the handler that looks for answers among messages
)

// Ask asks a question. The answer goes to the function that [OnAnswer] registered under name, together with value. The
// question is sent when the handler's writes commit.
//
// A user has at most one open question in a channel: a new question replaces the old one. Likewise, a channel has at
// most one open question to Anyone that is answered by a message. Any number of questions to Anyone can be open if they
// have buttons or menus.
func (c *Context) Ask(name string, q Question, value any) error {
	return c.ask(name, q, value, c.toChannel)
}

// Ask is [Context.Ask]; the question is the interaction's answer, unless it goes to another channel.
func (i *Interaction) Ask(name string, q Question, value any) error {
	if q.Channel != 0 {
		return i.Context.Ask(name, q, value)
	}
	return i.ask(name, q, value, func(_ snowflake.ID, m dgo.MessageCreate) announcement { return i.toUser(m) })
}

func (c *Context) ask(name string, q Question, value any, to func(snowflake.ID, dgo.MessageCreate) announcement) error {
	if c.rt.bot.questions[name] == nil {
		return fmt.Errorf("botnode: no function %q is registered with OnAnswer", name)
	}
	q.Channel = cmp.Or(q.Channel, snowflake.ID(c.channel()))
	if q.Channel == 0 {
		return ErrNoChannel
	}
	q.User = cmp.Or(q.User, c.Origin().User)
	if q.User == 0 && !q.Anyone {
		return errors.New("botnode: Ask: the event has no user to ask: set Question.User or Question.Anyone")
	}
	if q.Anyone {
		q.User = 0
	}
	open := openQuestion{
		Function: name, Value: value, Clicks: customIDs(q.Message.Components), Channel: q.Channel, After: c.entry.Pos,
	}
	key := questionKey(q.Channel, q.User)
	within := cmp.Or(q.Within, questions.DefaultWithin)
	switch {
	case len(open.Clicks) > 0 && q.Anyone:
		key += "/" + c.Key() + "." + strconv.Itoa(c.timers)
		open.ID = key
	case len(open.Clicks) > 0:
		open.ID = key + "/" + c.Key()
	case c.rt.bot.questions[name].needsClick():
		return Final(fmt.Errorf("botnode: Ask: OnAnswer %q has a check or a limit that works only for clicks: "+
			"give the question a button, or use only Requires or GuildOnly", name))
	}
	a := to(q.Channel, q.Message)
	if err := a.check(); err != nil {
		return err
	}
	a.Asks = key
	a.Question = open.ID
	open.Sent = fsm.TimerKey(a.function, a.key)
	opts := []TimerOption{TimerKey(key), inChannel(q.Channel), forUser(q.User)}
	if err := c.setTimerAfter(questionTimer, max(within, time.Millisecond), open, opts...); err != nil {
		return err
	}
	return c.announce(a)
}

// questionMessageKey returns the store key that holds the id of a question's message, once that is sent.
func questionMessageKey(question string) string { return "botnode/asked/" + question }

// questionKey returns the timer key of the open question to a user in a channel. User 0 is anyone.
func questionKey(channel, user snowflake.ID) string { return channel.String() + "/" + user.String() }

// customIDs lists the custom ids of a message's buttons and menus.
func customIDs(rows []dgo.LayoutComponent) (ids []string) {
	var walk func(c dgo.Component)
	walk = func(c dgo.Component) {
		if i, ok := c.(dgo.InteractiveComponent); ok && i.GetCustomID() != "" {
			ids = append(ids, i.GetCustomID())
		}
		if l, ok := c.(dgo.ComponentIter); ok {
			for sub := range l.SubComponents() {
				walk(sub)
			}
		}
	}
	for _, row := range rows {
		walk(row)
	}
	return ids
}

// listenForAnswers registers the handlers that receive answers and timeouts, once.
func (b *Bot) listenForAnswers(clicks bool) {
	b.routes()
	around := b.middleware // OnAnswer wraps each function itself
	b.middleware = nil
	defer func() { b.middleware = around }()
	if b.questions == nil {
		b.questions = make(map[string]*answerFunction)
		onTimer(b, questionTimer, func(c *Context, _ struct{}) error {
			return c.runAnswer(jsonscan.Get(c.entry.Raw, "value"), Answer{})
		})
	}
	if !clicks && b.handlers[answerListener] == nil {
		On(b, answerListener, func(c *Context, e gateway.EventMessageCreate) error {
			if !fromUser(&e.Message) {
				return nil
			}
			return c.answerQuestionByMessage(&e.Message)
		}, Filter(b.isAsked))
	}
}

// fromUser reports whether a user has written a message. The bot's own question must not count as an answer, and
// neither must a system message, such as the notice that somebody has pinned a message.
func fromUser(m *dgo.Message) bool {
	isWritten := m.Type == dgo.MessageTypeDefault || m.Type == dgo.MessageTypeReply
	return !m.Author.Bot && isWritten
}

// isAsked reports whether there is an open question to the author of a message. A question is
// committed before it is sent, so the state has it before its answer arrives.
func (b *Bot) isAsked(raw []byte) (open bool) {
	rt := b.rt.Load()
	if rt == nil {
		return true
	}
	channel := snowflake.ID(jsonscan.ID(jsonscan.Get(raw, "channel_id")))
	user := snowflake.ID(protocol.UserOf(raw))
	rt.readBot(func(st *fsm.Bot) {
		for _, who := range []snowflake.ID{user, 0} {
			_, there := st.Timer(questionTimer, questionKey(channel, who))
			open = open || there
		}
	})
	return open
}

// runAnswer runs the function of a question.
func (c *Context) runAnswer(open []byte, a Answer) error {
	function := jsonscan.String(jsonscan.Get(open, "function"))
	f := c.rt.bot.questions[function]
	if f == nil {
		return fmt.Errorf("%w: no function %q is registered with OnAnswer", shard.ErrNoHandler, function)
	}
	if a.Click != nil {
		c.command = "answer " + function
	}
	return f.run(c, jsonscan.Get(open, "value"), a)
}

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
			if !sending && !known {
				sending = hasButton(item.Value, i.Component().CustomID()) && i.isSending(b, item.Value)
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
