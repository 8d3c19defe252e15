package botnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// An announcement is stored as a timer that fires at once. These two timer functions send the announcements, and every
// program has them.
const (
	announcer = "botnode.announce" // sends messages to channels, in order
	answerer  = story.AnswerTimer  // sends DMs, and answers that can't wait for a channel's rate limit
)

// announcement is a message that is sent after the handler's writes have committed. Until then it is stored as the
// value of a timer. Messages that a handler sends at once use this type too, so that both share [Context.deliver].
type announcement struct {
	Channel snowflake.ID  `json:"channel,omitempty"`
	Message storedMessage `json:"message"`
	// Interaction, Application and Token are set if the message answers an interaction.
	Interaction snowflake.ID `json:"interaction,omitempty"`
	Application snowflake.ID `json:"application,omitempty"`
	Token       string       `json:"token,omitempty"`
	// Edit means that the interaction already has a first answer. FollowUp means that this first answer must stay, so
	// the message is sent as a follow-up.
	Edit     bool `json:"edit,omitempty"`
	FollowUp bool `json:"follow_up,omitempty"`
	// Source is the message whose component was used.
	Source snowflake.ID `json:"source,omitempty"`
	// Next are further answers to the same interaction. The run that sends one answer announces the next, which keeps
	// them in order.
	Next []announcement `json:"next,omitempty"`
	// Asks is set if the message asks a question: it is the key of the question's timer. Question is the ID of that
	// question, if it is answered by a click.
	Asks     string `json:"asks,omitempty"`
	Question string `json:"question,omitempty"`
	// Quiet is set if the function of OnRefused has announced the message. If Discord refuses such a message, that
	// function isn't called again.
	Quiet bool `json:"quiet,omitempty"`

	// The following fields are stored only if all nodes know them: see storesAllAnnouncements.

	// User is the recipient, if the message is a direct message.
	User  snowflake.ID   `json:"user,omitempty"`
	Files messages.Files `json:"files,omitempty"`
	// Update is an edit of the message Source, and is sent in place of Message. Channel is then the channel of Source,
	// or 0 if Source is ephemeral. Update is kept as JSON, because disgo decodes an empty list of components as "no
	// change".
	Update json.RawMessage `json:"update,omitempty"`
	// Notice is set if the message reports an error. A notice never replaces what the handler has shown.
	Notice bool `json:"notice,omitempty"`
	// Public is set if botnode, not the handler, has deferred the interaction privately. That deferral must not make
	// the message private.
	Public bool `json:"public,omitempty"`

	// The following fields are stored only under fsm.RulesOrderedUpdates.

	// Recorded is set if the record of the message Source has this update: see updates.go. With Combined, the
	// announcement has no Update of its own, and sends that of the record.
	Recorded bool `json:"recorded,omitempty"`
	Combined bool `json:"combined,omitempty"`
	// Sole is set if no run of the handler can have shown a message as the first answer. So a message that Discord has
	// there is this announcement.
	Sole bool `json:"sole,omitempty"`

	// function and key name the timer that sends the announcement.
	function, key string
	direct        bool // the handler sends this answer itself, at once
	followedUp    bool // the message has been sent as a follow-up
	mayBeShown    bool // an earlier request may have had the effect of this announcement
	// asFirstAnswer is the message's JSON, if the message was meant as the first answer and Discord already had one.
	asFirstAnswer []byte

	followUpContext context.Context // that of the request, if the message is sent as a follow-up
}

// message returns the message with fresh readers for its files, which one request uses up.
func (a *announcement) message() dgo.MessageCreate {
	m := a.Message.MessageCreate
	m.Files = a.Files.Open()
	return m
}

func (a *announcement) private() bool { return a.Message.Flags.Has(dgo.MessageFlagEphemeral) }

// hide makes the message ephemeral, if private is set.
func (a *announcement) hide(private bool) {
	if private {
		a.Message.Flags |= dgo.MessageFlagEphemeral
	}
}

// maxAnnouncedFiles bounds the bytes of an announcement's files. In base64 they must fit into a value of the store.
const maxAnnouncedFiles = 128 << 10

var errLargeFiles = Final(fmt.Errorf("%w: files passed to Announce exceed %d KiB in total; "+
	"send larger ones with Respond, SendMessage or SendDM", ErrInvalidMessage, maxAnnouncedFiles>>10))

// readFiles reads the message's files into a.Files, unless they are there already. limit bounds their bytes.
func (a *announcement) readFiles(limit int) error {
	files, err := messages.Read(a.Message.Files, limit)
	if errors.Is(err, messages.ErrTooLarge) {
		return errLargeFiles
	}
	a.Files = append(a.Files, files...)
	a.Message.Files = nil
	return err
}

// storedMessage is a message that survives encoding and decoding as JSON unchanged.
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
var ErrInvalidMessage = errors.New("botnode: invalid message")

// Announce sends a message to the channel of the event once the handler's writes have committed, and only if they do.
// So the message always matches the store. A [Context.Reply], by contrast, may report a value that a later run of the
// handler replaces. The message is stored with the writes, retried until Discord accepts or permanently rejects it, and
// shown once even if nodes die.
//
// As long as a node of the cluster runs a version of botnode without announcements, the message is sent at once, as by
// Reply.
func (c *Context) Announce(content string) error {
	return c.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message. Its files are stored with it, and are limited to 128 KiB in total.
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

// AnnounceDM is AnnounceMessage for a direct message. If the user doesn't accept direct messages, the function of
// [Bot.OnRefused] gets a [Refusal]. Direct messages are sent in no particular order.
func (c *Context) AnnounceDM(user snowflake.ID, m dgo.MessageCreate) error {
	if user == 0 {
		return Final(errors.New("botnode: AnnounceDM: user ID is required"))
	}
	a := c.toChannel(0, m)
	a.User = user
	a.function = answerer
	return c.announce(a)
}

// Announce answers the interaction once the handler's writes have committed: see [Context.Announce]. After Defer, the
// message is the deferred answer. For a private answer, use [Interaction.AnnounceMessage].
//
// The message is sent as a follow-up if the interaction already has another answer, which may be an earlier
// announcement or DeferUpdate. An ephemeral message after Defer(false) is a follow-up too. Like any
// [Interaction.FollowUp], it appears twice if the node dies during the request.
//
// If the commit has to wait for a slow handler that uses the same keys, botnode defers the interaction meanwhile.
func (i *Interaction) Announce(content string) error {
	return i.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message. The files of all announced answers are limited to 128 KiB in total.
// For an answer that only the user sees, pass an ephemeral message:
//
//	i.AnnounceMessage(botnode.Text("You have %d coins.", n).WithEphemeral(true))
func (i *Interaction) AnnounceMessage(m dgo.MessageCreate) error { return i.announce(i.toUser(m)) }

// AnnounceUpdate changes the message whose component was used, like [Interaction.UpdateMessage], but only once the
// handler's writes have committed: see [Interaction.Announce]. However many users click at once, and even if nodes die,
// the message ends as its announced updates leave it in the order of their commits.
func (i *Interaction) AnnounceUpdate(m dgo.MessageUpdate) error {
	if i.source() == 0 {
		return errNoSource
	}
	if err := messages.CheckUpdate(m); err != nil {
		return Final(fmt.Errorf("%w: %w", ErrInvalidMessage, err))
	}
	a, err := i.toSource(m, maxAnnouncedFiles)
	if err != nil {
		return err
	}
	return i.announce(a)
}

// toChannel returns the announcement of a message to a channel.
func (c *Context) toChannel(channel snowflake.ID, m dgo.MessageCreate) announcement {
	c.timers++
	return announcement{
		Channel: channel, Message: storedMessage{m},
		function: announcer, key: c.Key() + "." + strconv.Itoa(c.timers),
	}
}

// toUser returns the announcement that answers the event's interaction.
func (c *Context) toUser(m dgo.MessageCreate) announcement {
	return announcement{
		Message: storedMessage{m}, Interaction: c.interactionID(), Application: idIn(c.entry.Raw, "application_id"),
		Token: c.token(), Source: c.source(), function: answerer, key: c.Key() + ".answer",
	}
}

// check refuses a message that could never be sent, while the handler's writes can still be withheld.
func (a *announcement) check() error {
	if err := a.readFiles(maxAnnouncedFiles); err != nil || a.Update != nil {
		return err
	}
	if err := messages.Check(a.message()); err != nil {
		return Final(fmt.Errorf("%w: %w", ErrInvalidMessage, err))
	}
	return nil
}

// announce arranges for a to be sent after the commit. A message to a channel becomes a timer now. Answers to the
// interaction are collected for announceAnswers. An announcement that can't be stored is sent at once.
func (c *Context) announce(a announcement) error {
	if err := a.check(); err != nil {
		return err
	}
	c.kv.txn.DependOnUpdates() // the message may show the results of Update
	a.Quiet = c.handler == refusalListener
	err := c.rt.bot.checkTimer(a.function)
	switch {
	case c.failed: // nothing will commit
		a.Notice = true
		return c.deliverNow(a)
	case err != nil:
		return err
	case a.Token == "":
		return c.setTimerAfter(a.function, 0, a, TimerKey(a.key), inChannel(a.Channel))
	}
	size := a.Files.Size()
	for _, earlier := range c.answers { // they are stored together
		size += earlier.Files.Size()
	}
	if size > maxAnnouncedFiles {
		return errLargeFiles
	}
	// Keep a deep copy of the message, since the handler may change the message's lists before it returns.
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

// deliverNow sends an announcement that can't be stored.
func (c *Context) deliverNow(a announcement) error {
	if a.Token == "" {
		_, err := c.deliver(&a)
		return err
	}
	a.hide(c.reply.private.Load())
	a.follow(c.api.Answer())
	if _, err := c.deliver(&a); err != nil {
		return err
	}
	c.api.MarkAnswered(dgo.InteractionResponseTypeCreateMessage)
	return nil
}

// announceAnswers sets the timer for the answers that a handler has announced. It does so when the
// handler has returned, since only then is it known how else the handler has answered.
func (c *Context) announceAnswers() error {
	if len(c.answers) == 0 {
		return nil
	}
	for i := range c.answers {
		if i > 0 || !c.loading() { // the message that fills a deferral is as private as that deferral
			c.answers[i].hide(c.reply.private.Load())
		}
	}
	if c.rt.rules() >= fsm.RulesOrderedUpdates {
		c.answers[0].Sole = !c.repeat && (!c.api.Answered() || c.api.HasOnlyDeferred())
		if err := c.recordUpdates(); err != nil {
			return err
		}
	}
	first := c.answers[0]
	first.Next = c.answers[1:]
	first.follow(c.api.Answer())
	if !first.Edit {
		first.Public = c.cancelDeferral() && c.wouldBePublic(&first)
		c.deferIfCommitWaits(&first)
	}
	return c.setTimerAfter(answerer, 0, first, TimerKey(first.key))
}

// follow makes the announcement come after a first answer of the given type. Type 0 means that there is no answer.
func (a *announcement) follow(answer dgo.InteractionResponseType) {
	a.Edit = answer != 0
	a.FollowUp = a.Edit && answer != dgo.InteractionResponseTypeDeferredCreateMessage
}

// announceRetries is how often an announcement is retried. The retries take about twenty minutes in all.
const announceRetries = 20

// harmless is the option for botnode's own functions. They never crash a process, so a crash isn't blamed on them.
func harmless(h *handler) { h.policy.Harmless = true }

// registerAnnouncer registers the functions that send announcements.
func (b *Bot) registerAnnouncer() {
	onTimer(b, announcer, (*Context).send, Retries(announceRetries, time.Second), InOrder(ByChannel), harmless)
	onTimer(b, answerer, (*Context).send, Retries(announceRetries, time.Second), InOrder(Unordered), harmless)
}
