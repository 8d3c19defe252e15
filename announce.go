package botnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/internal/messages"
)

// The timer functions that send announcements. Every program has them.
const (
	announcer = "botnode.announce" // into channels
	answerer  = "botnode.answer"   // to interactions, which can't wait for a channel's limit
)

// announcement is a message that is sent after the handler's writes have committed.
type announcement struct {
	Channel snowflake.ID  `json:"channel,omitempty"`
	Message storedMessage `json:"message"`
	// These are set if the message answers an interaction.
	Interaction snowflake.ID `json:"interaction,omitempty"`
	Application snowflake.ID `json:"application,omitempty"`
	Token       string       `json:"token,omitempty"`
	// Edit means that the interaction has an answer, and FollowUp that this answer is to stay. A
	// version that doesn't know FollowUp edits.
	Edit     bool `json:"edit,omitempty"`
	FollowUp bool `json:"follow_up,omitempty"`
	// Source is the message whose component was used.
	Source snowflake.ID `json:"source,omitempty"`
	// Next are the further answers. Each is announced by the commit of the one before, which keeps their order.
	Next []announcement `json:"next,omitempty"`
	// Asks is the timer key of the question that the message asks, and Question its ID if it is
	// answered by a click.
	Asks     string `json:"asks,omitempty"`
	Question string `json:"question,omitempty"`
	// Quiet: the function of OnRefused has announced it, and isn't told if it is refused.
	Quiet bool `json:"quiet,omitempty"`

	// function and key name the timer that sends it.
	function, key string
}

// storedMessage is a message that comes out of JSON as it went in.
type storedMessage struct{ dgo.MessageCreate }

// UnmarshalJSON adds the answers of a poll, which disgo writes but doesn't read.
func (m *storedMessage) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &m.MessageCreate); err != nil || m.Poll == nil {
		return err
	}
	var stored struct {
		Poll dgo.Poll `json:"poll"`
	}
	err := json.Unmarshal(data, &stored)
	for _, answer := range stored.Poll.Answers {
		m.Poll.Answers = append(m.Poll.Answers, answer.PollMedia)
	}
	return err
}

// ErrInvalidMessage is returned by Announce and Ask for a message that Discord would refuse, such
// as an empty one or one that is too long. A handler that returns it isn't retried.
var ErrInvalidMessage = errors.New("botnode: Discord would refuse this message")

// errFiles: a file is read when it is sent, and the handler is gone by then.
var errFiles = errors.New("botnode: a message with files can't be announced: send it with REST")

// Announce sends a message to the channel of the event once the handler's writes have
// committed, and only if they do. So the message matches the store, whereas a Reply may report
// a value that a later run of the handler replaces. The message is stored with the writes, retried
// until Discord has it or refuses it for good, and shown once, whichever nodes die.
//
// As long as a node of the cluster runs a version of botnode without announcements, the message is
// sent at once, as by Reply.
func (c *Context) Announce(content string) error {
	return c.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message, without files.
func (c *Context) AnnounceMessage(m dgo.MessageCreate) error {
	channel := c.channel()
	if channel == 0 {
		return ErrNoChannel
	}
	return c.AnnounceIn(snowflake.ID(channel), m)
}

// AnnounceIn is AnnounceMessage for any channel. Messages to one channel keep their order.
func (c *Context) AnnounceIn(channel snowflake.ID, m dgo.MessageCreate) error {
	return c.announce(c.toChannel(channel, m))
}

// Announce answers the interaction once the handler's writes have committed: see
// [Context.Announce]. It also gives the answer after Defer. If the interaction has another answer,
// an earlier announcement or DeferUpdate included, the message is a follow-up. So is an ephemeral
// message after Defer(false). A follow-up has the limit of [Interaction.FollowUp].
// If the commit has to wait for a slow handler with the same keys, the interaction is deferred meanwhile.
func (i *Interaction) Announce(content string) error {
	return i.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message, without files.
func (i *Interaction) AnnounceMessage(m dgo.MessageCreate) error { return i.announce(i.toUser(m)) }

func (c *Context) toChannel(channel snowflake.ID, m dgo.MessageCreate) announcement {
	c.timers++
	return announcement{
		Channel: channel, Message: storedMessage{m},
		function: announcer, key: c.Key() + "." + strconv.Itoa(c.timers),
	}
}

func (i *Interaction) toUser(m dgo.MessageCreate) announcement {
	a := announcement{
		Message: storedMessage{m}, Interaction: i.ID(), Application: i.ApplicationID(), Token: i.Token(),
		Source: i.Message().ID, function: answerer, key: i.Key() + ".answer",
	}
	if x, ok := i.Interaction.(dgo.ModalSubmitInteraction); ok && x.Message != nil {
		a.Source = x.Message.ID
	}
	return a
}

// check refuses a message that could never be sent, while the handler's writes can still be withheld.
func (a *announcement) check() error {
	if len(a.Message.Files) > 0 {
		return errFiles
	}
	if err := messages.Check(a.Message.MessageCreate); err != nil {
		return Final(fmt.Errorf("%w: %w", ErrInvalidMessage, err))
	}
	return nil
}

func (c *Context) announce(a announcement) error {
	if err := a.check(); err != nil {
		return err
	}
	c.kv.turn.KeepUpdates() // the message may tell their results
	a.Quiet = c.handler == refusalListener
	err := c.rt.bot.checkTimer(a.function)
	switch {
	case errors.Is(err, ErrNotYet): // a bot that is being upgraded goes on answering
		a.follow(c.api.Answer())
		_, err = c.deliver(&a)
		return err
	case err != nil:
		return err
	case a.Token == "":
		return c.After(a.function, 0, a, TimerKey(a.key), inChannel(a.Channel))
	}
	// A copy, since the handler may change the message's lists before it returns.
	raw, err := json.Marshal(a.Message)
	if err != nil {
		return err
	}
	a.Message = storedMessage{}
	if err := json.Unmarshal(raw, &a.Message); err != nil {
		return err
	}
	c.answers = append(c.answers, a)
	return nil
}

// announceAnswers sets the timer for the answers that a handler has announced. It does so when the
// handler has returned, since only then is it known how else the handler has answered.
func (c *Context) announceAnswers() error {
	if len(c.answers) == 0 {
		return nil
	}
	first := c.answers[0]
	first.Next = c.answers[1:]
	first.follow(c.api.Answer())
	if !first.Edit {
		c.urge(&first)
	}
	return c.After(answerer, 0, first, TimerKey(first.key))
}

// follow has the announcement come after an answer of that type; 0 for none.
func (a *announcement) follow(answer dgo.InteractionResponseType) {
	a.Edit = answer != 0
	a.FollowUp = a.Edit && answer != dgo.InteractionResponseTypeDeferredCreateMessage
}

// announceRetries last about twenty minutes.
const announceRetries = 20

// harmless is the option of a function of botnode's own, which ends no process.
func harmless(h *handler) { h.policy.Harmless = true }

// registerAnnouncer registers the functions that send announcements.
func (b *Bot) registerAnnouncer() {
	OnTimer(b, announcer, (*Context).send, Retries(announceRetries, time.Second), InOrder(ByChannel), harmless)
	OnTimer(b, answerer, (*Context).send, Retries(announceRetries, time.Second), InOrder(Unordered), harmless)
}
