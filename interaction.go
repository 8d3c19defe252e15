package botnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Interaction is the context of one run of a handler for a command, a component, a modal or an autocompletion. It has
// the methods of Context and those of disgo's Interaction: User, Member, GuildID, Channel, Locale and so on.
//
// An interaction needs a first answer within three seconds: Respond, Reply, RespondEphemeral, Announce, UpdateMessage,
// Modal, Defer or DeferUpdate. All of these except Modal can also be called after the first answer. They then complete
// a deferred response, or send a follow-up. After a failover another node may repeat these calls, and the user still
// sees each answer once.
type Interaction struct {
	*Context
	dgo.Interaction

	vars map[string]string // the variables of the custom id: see Var
}

// Options returns the options that a slash command was run with; it is empty
// for other interactions. Its methods return them by name and type.
func (i *Interaction) Options() dgo.SlashCommandInteractionData {
	if x, ok := i.Interaction.(dgo.ApplicationCommandInteraction); ok {
		if data, ok := x.Data.(dgo.SlashCommandInteractionData); ok {
			return data
		}
	}
	return dgo.SlashCommandInteractionData{}
}

// Completing returns the options of a slash command as far as the user has filled them in. Its method Focused returns
// the option to complete. The result is empty unless the interaction is an autocompletion.
func (i *Interaction) Completing() dgo.AutocompleteInteractionData {
	x, _ := i.Interaction.(dgo.AutocompleteInteraction)
	return x.Data
}

// Component returns the data of the button or menu that was used, nil for other
// interactions.
func (i *Interaction) Component() dgo.ComponentInteractionData {
	x, _ := i.Interaction.(dgo.ComponentInteraction)
	return x.Data
}

// Message returns the message whose component was used, empty for other
// interactions.
func (i *Interaction) Message() dgo.Message {
	x, _ := i.Interaction.(dgo.ComponentInteraction)
	return x.Message
}

// Values returns what was chosen in a string select menu.
func (i *Interaction) Values() []string {
	if data, ok := i.Component().(dgo.StringSelectMenuInteractionData); ok {
		return data.Values
	}
	return nil
}

// Submitted returns what was entered in a modal, empty for other interactions.
func (i *Interaction) Submitted() dgo.ModalSubmitInteractionData {
	x, _ := i.Interaction.(dgo.ModalSubmitInteraction)
	return x.Data
}

// Var returns the segment of the custom_id that matched {name} in the pattern.
func (i *Interaction) Var(name string) string {
	value, ok := i.vars[name]
	if !ok && len(i.vars) > 0 {
		i.rt.warnPattern("Interaction.Var: the custom ID pattern has no such variable",
			zap.String("variable", name), zap.String("command", i.command))
	}
	return value
}

// isAutocomplete reports whether the event is an autocompletion.
func (c *Context) isAutocomplete() bool {
	if c.entry.Type != discord.EventInteractionCreate {
		return false
	}
	kind, _ := jsonscan.Int(jsonscan.Get(c.entry.Raw, "type"))
	return dgo.InteractionType(kind) == dgo.InteractionTypeAutocomplete
}

// replyState is what a run knows about the answers to its interaction. The type of the first answer is kept
// separately, in restclient.RunClient.
//
// Discord takes only one first answer, and that may have come from an earlier run, or from botnode's own deferral. The
// methods that answer use this state to turn whatever Discord shows into what this run asks for. See
// docs/design/replies.md. A new field also belongs in replySnapshot.
type replyState struct {
	extended   atomic.Bool   // a deferral has given the handler more time
	private    atomic.Bool   // the handler has asked for private answers
	preempted  atomic.Bool   // botnode had deferred the interaction when the handler gave its first answer
	updates    atomic.Bool   // the first answer was DeferUpdate or UpdateMessage
	edited     atomic.Bool   // Edit has filled the deferral in
	displaced  atomic.Bool   // a follow-up has to stand in for the first answer, which can't be used
	substitute atomic.Uint64 // the id of that follow-up, once it is sent
	firsts     atomic.Int64  // how many messages were meant as a first answer, or to fill a deferral
}

// awaitsSubstitute reports whether a follow-up has to stand in for the first answer, and hasn't been sent yet.
func (r *replyState) awaitsSubstitute() bool { return r.displaced.Load() && r.substitute.Load() == 0 }

// anySize is the size limit of files that are sent at once: in effect none, since Discord enforces its own.
const anySize = math.MaxInt32 - 1

func (c *Context) interactionID() snowflake.ID { return idIn(c.entry.Raw, "id") }

func (c *Context) token() string { return jsonscan.String(jsonscan.Get(c.entry.Raw, "token")) }

// source returns the id of the message whose component was used, or whose component has opened the modal. It returns 0
// if there is no such message.
func (c *Context) source() snowflake.ID { return idIn(jsonscan.Get(c.entry.Raw, "message"), "id") }

// answer gives the event's interaction its first answer.
func (c *Context) answer(t dgo.InteractionResponseType, data dgo.InteractionResponseData) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	response := dgo.InteractionResponse{Type: t, Data: data}
	return c.answeredAs(t, client.CreateInteractionResponse(c.interactionID(), c.token(), response))
}

// answeredAs records a first answer of type t, whose request returned err, and returns the error to report. If
// botnode's own deferral came first, that is no error, and the answer counts as given.
func (c *Context) answeredAs(t dgo.InteractionResponseType, err error) error {
	if err != nil && !errors.Is(err, errDeferred) {
		return err
	}
	c.api.MarkAnswered(t)
	return nil
}

// answeredBefore reports whether Discord had a first answer already when this run gave one.
func (c *Context) answeredBefore() bool { return c.api.AnsweredBefore() || c.reply.preempted.Load() }

// unlessRepeat returns err, unless it is a refusal by Discord and an earlier run has already answered the interaction.
// The earlier run may itself have caused the refusal, for instance by deleting the channel.
func (c *Context) unlessRepeat(err error) error {
	if Refused(err) && c.api.AnsweredBefore() {
		return nil
	}
	return err
}

// displace records that the next message is sent as a follow-up, which takes the place of the first answer.
func (c *Context) displace() {
	c.api.MarkAnswered(dgo.InteractionResponseTypeCreateMessage)
	c.reply.displaced.Store(true)
	c.reply.substitute.Store(0)
}

// loading reports whether this run has deferred a message, and hasn't sent that message yet.
func (c *Context) loading() bool {
	return c.api.Answer() == dgo.InteractionResponseTypeDeferredCreateMessage && !c.reply.edited.Load()
}

// Respond answers with a message. After Defer it is the deferred answer, and after any other answer a follow-up.
// An ephemeral message stays private even after Defer(false). After Defer(true) every message is private.
func (i *Interaction) Respond(m dgo.MessageCreate) error {
	_, err := i.sendResponse(m)
	return err
}

// sendResponse implements Respond. It returns the message that was sent, or nil if that was the first answer.
func (i *Interaction) sendResponse(m dgo.MessageCreate) (*dgo.Message, error) {
	a := i.toUser(m)
	a.Notice = i.failed
	a.direct = true
	if err := a.readFiles(anySize); err != nil {
		return nil, err
	}
	if i.loading() {
		a.Edit = true
	} else {
		a.FollowUp = i.api.Answered()
		a.hide(i.reply.private.Load())
	}
	first := !a.FollowUp || i.reply.awaitsSubstitute()
	if first {
		// This message is a follow-up only in some runs. Its own key keeps it from shifting the numbers by which the
		// handler's other follow-ups are matched with those of earlier runs.
		a.followUpContext = rest.WithNonceKey(i.Context, fmt.Sprint("botnode.answer/", i.reply.firsts.Load()))
	}
	sent, err := i.deliver(&a)
	if err != nil {
		return nil, i.unlessFirstRepeat(&a, err)
	}
	i.api.MarkAnswered(dgo.InteractionResponseTypeCreateMessage)
	if first {
		i.reply.firsts.Add(1)
	}
	if first && a.followedUp {
		i.reply.substitute.Store(uint64(sent.ID))
	}
	return sent, nil
}

// unlessFirstRepeat is unlessRepeat if a was sent as the first answer.
func (c *Context) unlessFirstRepeat(a *announcement, err error) error {
	if a.Edit || a.FollowUp {
		return err
	}
	return c.unlessRepeat(err)
}

// Reply is Respond for a text. It shadows Context.Reply, which would send a plain channel message, not a response.
func (i *Interaction) Reply(content string) error {
	return i.Respond(dgo.MessageCreate{Content: content})
}

// RespondEphemeral is Respond for a text that only the user sees. To send such a text after the commit, use
// [Interaction.AnnounceMessage].
func (i *Interaction) RespondEphemeral(content string) error {
	return i.Respond(dgo.MessageCreate{Content: content, Flags: dgo.MessageFlagEphemeral})
}

// Defer acknowledges the interaction, so that it can be answered later. If ephemeral is true, only the user sees the
// answer. Any answer but a modal can follow within 15 minutes, and the handler may run for nearly that long, unless it
// has a [Timeout]. The later answer is an edit of the deferral, so it pings nobody.
func (i *Interaction) Defer(ephemeral bool) error {
	i.noteReply()
	becomesPrivate := ephemeral && !i.reply.private.Swap(true)
	deferral := dgo.MessageCreate{}.WithEphemeral(i.reply.private.Load())
	switch {
	case !i.api.Answered():
		err := i.answer(dgo.InteractionResponseTypeDeferredCreateMessage, deferral)
		if err != nil || !i.answeredBefore() {
			return err
		}
	case !i.loading():
		i.api.OnDeferred()
		i.displace()
		return nil
	case !becomesPrivate:
		return nil
	}
	// Discord shows a first answer that may not fit this deferral. If no edit can make it fit, a follow-up will.
	client, err := i.REST()
	if err != nil {
		return err
	}
	a := i.toUser(deferral)
	a.Public = i.reply.preempted.Load() && i.wouldBePublic(&a)
	first, obsolete, err := a.replaceable(client)
	if obsolete { // delete the first answer now, since the follow-up may never come
		err = a.discard(client, first)
		first = nil
	}
	conclusive := err == nil || Refused(err)
	if first == nil && conclusive {
		i.displace()
	}
	return i.unlessRepeat(err)
}

// DeferUpdate acknowledges a component interaction without showing anything. UpdateMessage or Edit may change the
// component's message later; the handler has 15 minutes, as after Defer.
func (i *Interaction) DeferUpdate() error {
	if i.api.Answered() {
		i.api.OnDeferred()
		return nil
	}
	if err := i.answer(dgo.InteractionResponseTypeDeferredUpdateMessage, nil); err != nil {
		return err
	}
	i.reply.updates.Store(true)
	if !i.answeredBefore() {
		return nil
	}
	client, err := i.REST()
	if err != nil {
		return err
	}
	a := i.toUser(dgo.MessageCreate{})
	_, err = a.dropDeferral(client)
	return i.unlessRepeat(err)
}

// UpdateMessage changes the message whose component was used, as the first answer or after any other. After Defer
// it ends the deferral.
func (i *Interaction) UpdateMessage(m dgo.MessageUpdate) error {
	if i.Type() == dgo.InteractionTypeApplicationCommand {
		return errNoSource
	}
	if i.reply.updates.Load() && !i.answeredBefore() && !i.reply.displaced.Load() && len(m.Files) == 0 {
		_, err := i.Edit(m)
		return err
	}
	a, err := i.toSource(m, anySize)
	if err != nil {
		return err
	}
	a.Edit = i.api.Answered()
	if _, err := i.deliver(&a); err != nil {
		return i.unlessFirstRepeat(&a, err)
	}
	if !a.Edit {
		i.reply.updates.Store(true)
	}
	if i.loading() {
		i.displace()
	}
	return nil
}

// toSource returns the announcement that changes the component's message. limit bounds the bytes of its files.
func (c *Context) toSource(m dgo.MessageUpdate, limit int) (a announcement, err error) {
	a = c.toUser(dgo.MessageCreate{Files: m.Files})
	if err := a.readFiles(limit); err != nil {
		return a, err
	}
	source := jsonscan.Get(c.entry.Raw, "message")
	if len(a.Files) > 0 && m.Attachments == nil {
		m.Attachments = attachmentsOf(source)
	}
	flags, _ := jsonscan.Int(jsonscan.Get(source, "flags"))
	if !dgo.MessageFlags(flags).Has(dgo.MessageFlagEphemeral) {
		a.Channel = snowflake.ID(c.channel())
	}
	a.Update, err = json.Marshal(a.Files.ListIn(m))
	return a, err
}

// attachmentsOf returns the list with which an edit keeps a message's files.
func attachmentsOf(message []byte) *[]dgo.AttachmentUpdate {
	var kept []dgo.AttachmentUpdate
	_ = jsonscan.Elements(jsonscan.Get(message, "attachments"), func(one []byte) bool { // an error means no list
		kept = append(kept, dgo.AttachmentKeep{ID: idIn(one, "id")})
		return true
	})
	return &kept
}

// Modal answers by asking the user to fill in a form. It has to be the first answer: no deferral can precede it.
func (i *Interaction) Modal(m dgo.ModalCreate) error {
	if i.api.Answered() {
		return errDeferred
	}
	if err := i.answer(dgo.InteractionResponseTypeModal, m); err != nil || !i.answeredBefore() {
		return err
	}
	client, err := i.REST()
	if err != nil {
		return err
	}
	// If the earlier answer was this modal, there is no message to get.
	first, err := client.GetInteractionResponse(i.ApplicationID(), i.Token())
	if i.reply.preempted.Load() {
		return errDeferred
	}
	if err == nil && isLoading(first) {
		return errDeferred
	}
	return nil
}

// suggest answers an autocompletion with at most 25 choices.
func (i *Interaction) suggest(choices ...dgo.AutocompleteChoice) error {
	if choices == nil {
		choices = []dgo.AutocompleteChoice{} // null isn't a list
	}
	return i.answer(dgo.InteractionResponseTypeAutocompleteResult, dgo.AutocompleteResult{Choices: choices})
}

var errOnlyAnnounced = Final(errors.New("botnode: there is no response to edit or follow up yet: " +
	"Announce sends it only after the handler returns. Use Reply for the first message, or Announce for both"))

// adoptDeferral prepares for Edit or FollowUp in a handler that hasn't answered itself. If the handler has AutoDefer,
// or botnode has deferred the interaction, it calls Defer, so that the run goes on as if the handler had deferred.
func (i *Interaction) adoptDeferral() error {
	if i.api.Answered() {
		return nil
	}
	if i.autoDefer {
		return i.Defer(false)
	}
	if len(i.answers) > 0 {
		return errOnlyAnnounced
	}
	if deferred := i.cancelDeferral(); deferred {
		return i.Defer(false)
	}
	return nil
}

// Edit changes the interaction's answer. After Defer, it gives the deferred answer. Repeating an edit is harmless.
func (i *Interaction) Edit(m dgo.MessageUpdate) (*dgo.Message, error) {
	client, err := i.REST()
	if err == nil {
		err = i.adoptDeferral()
	}
	if err != nil {
		return nil, err
	}
	switch substitute := snowflake.ID(i.reply.substitute.Load()); {
	case substitute != 0:
		return client.UpdateFollowupMessage(i.ApplicationID(), i.Token(), substitute, m)
	case i.reply.displaced.Load():
		return i.sendResponse(messages.AsMessage(m))
	case i.reply.updates.Load() && i.answeredBefore() && i.source() != 0:
		a, err := i.toSource(m, anySize)
		if err != nil {
			return nil, err
		}
		return a.update(client)
	}
	edited, err := client.UpdateInteractionResponse(i.ApplicationID(), i.Token(), m)
	if err == nil {
		i.reply.edited.Store(true)
		i.noteReply()
	}
	return edited, err
}

// FollowUp sends a further message, within 15 minutes of the interaction. A later run of the handler doesn't send it
// again. But Discord has no nonce for follow-ups, so the message appears twice if the node dies during the request.
func (i *Interaction) FollowUp(m dgo.MessageCreate) (*dgo.Message, error) {
	client, err := i.REST()
	if err == nil {
		err = i.adoptDeferral()
	}
	if err != nil {
		return nil, err
	}
	// Discord puts the first follow-up in the place of a deferral, and the deferral decides who sees it. So after a
	// public deferral, a private follow-up would be shown to everybody.
	exposed := i.loading() && m.Flags.Has(dgo.MessageFlagEphemeral) && !i.reply.private.Load()
	if exposed || i.reply.awaitsSubstitute() {
		return i.sendResponse(m)
	}
	if i.loading() && i.reply.private.Load() {
		m = m.WithEphemeral(true) // a repeated run may find no deferral that makes the message private
	}
	return client.CreateFollowupMessage(i.ApplicationID(), i.Token(), m)
}
