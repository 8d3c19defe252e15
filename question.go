package botnode

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/questions"
	"github.com/botnode/botnode/internal/jsonscan"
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

// rulesManyQuestions is the first version of the cluster's rules under which a channel can have several open questions
// to anyone, each under a key of its own.
const rulesManyQuestions = 8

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
	case len(open.Clicks) > 0 && q.Anyone && c.rt.rules() >= rulesManyQuestions:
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
	if err := c.After(questionTimer, max(within, time.Millisecond), open, opts...); err != nil {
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
		OnTimer(b, questionTimer, func(c *Context, _ struct{}) error {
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
