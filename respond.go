package botnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/jsonscan"
)

// This file has the answers that a handler gives at once. Discord takes one first answer, and that may be an earlier
// run's or a deferral of botnode's. Each method makes of it what this run asks for.

// replyState is what a run knows of its interaction's answers, beside the type that restclient.RunClient has. A
// new field also belongs in replySnapshot.
type replyState struct {
	extended   atomic.Bool   // a deferral has given the handler more time
	private    atomic.Bool   // the handler has asked for private answers
	preempted  atomic.Bool   // botnode had deferred the interaction when the handler gave its first answer
	updates    atomic.Bool   // the first answer was DeferUpdate or UpdateMessage
	edited     atomic.Bool   // Edit has filled the deferral in
	displaced  atomic.Bool   // the first answer can't show what Defer promised, so a follow-up stands in for it
	substitute atomic.Uint64 // that follow-up, once it is sent
	firsts     atomic.Int64  // counts the messages that were meant as a first answer, or for a deferral
}

// anySize is the limit of files that are sent at once. Discord has its own.
const anySize = math.MaxInt32 - 1

func (c *Context) interactionID() snowflake.ID { return idIn(c.entry.Raw, "id") }

func (c *Context) token() string { return jsonscan.String(jsonscan.Get(c.entry.Raw, "token")) }

// source returns the message whose component was used, or has opened the modal; 0 for none.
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

// answeredAs returns the error of a first answer. One that botnode's deferral has preempted counts as given.
func (c *Context) answeredAs(t dgo.InteractionResponseType, err error) error {
	if err != nil && !errors.Is(err, errDeferred) {
		return err
	}
	c.api.MarkAnswered(t)
	return nil
}

// answeredBefore reports whether Discord had a first answer already when this run gave one.
func (c *Context) answeredBefore() bool { return c.api.AnsweredBefore() || c.reply.preempted.Load() }

// unlessRepeat drops a refusal in a repeated first answer. The earlier run may have deleted the channel, for instance.
func (c *Context) unlessRepeat(err error) error {
	if Refused(err) && c.api.AnsweredBefore() {
		return nil
	}
	return err
}

// displace has a follow-up take the place of the first answer.
func (c *Context) displace() {
	c.api.MarkAnswered(dgo.InteractionResponseTypeCreateMessage)
	c.reply.displaced.Store(true)
	c.reply.substitute.Store(0)
}

// loading reports whether this run has deferred a message, and hasn't given it yet.
func (c *Context) loading() bool {
	return c.api.Answer() == dgo.InteractionResponseTypeDeferredCreateMessage && !c.reply.edited.Load()
}

// Respond answers with a message. After Defer it is the deferred answer, and after any other answer a follow-up.
// An ephemeral message stays private even after Defer(false). After Defer(true) every message is private.
func (i *Interaction) Respond(m dgo.MessageCreate) error {
	_, err := i.sendResponse(m)
	return err
}

// sendResponse is Respond. It returns nil for a first answer.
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
	first := !a.FollowUp || i.reply.displaced.Load() && i.reply.substitute.Load() == 0
	if first { // it is a follow-up only in some runs, and mustn't shift the ordinals of the others
		a.options = []disgorest.RequestOpt{i.RequestKey(fmt.Sprint("botnode.answer/", i.reply.firsts.Load()))}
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

// RespondEphemeral is Respond for a text that only the user sees.
func (i *Interaction) RespondEphemeral(content string) error {
	return i.Respond(dgo.MessageCreate{Content: content, Flags: dgo.MessageFlagEphemeral})
}

// Defer acknowledges the interaction, so that it can be answered later. With ephemeral, only the user sees the answer.
// Any answer but a modal can follow within 15 minutes. The handler has nearly that long, unless it has a Timeout.
// That answer is an edit, so it pings nobody.
func (i *Interaction) Defer(ephemeral bool) error {
	i.noteReply()
	hides := ephemeral && !i.reply.private.Swap(true)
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
	case !hides:
		return nil
	}
	client, err := i.REST()
	if err != nil {
		return err
	}
	a := i.toUser(deferral)
	a.Public = i.reply.preempted.Load() && i.wouldBePublic(&a)
	first, obsolete, err := a.replaceable(client)
	if obsolete { // the follow-up may never come, so the stub doesn't wait for it
		first, err = nil, a.discard(client, first)
	}
	if first == nil && (err == nil || Refused(err)) {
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
	if i.reply.preempted.Load() || err == nil && isLoading(first) {
		return errDeferred
	}
	return nil
}

// Choices answers an autocompletion with at most 25 choices.
//
// Deprecated: Use [Complete], whose function returns the choices.
func (i *Interaction) Choices(choices ...dgo.AutocompleteChoice) error {
	if choices == nil {
		choices = []dgo.AutocompleteChoice{} // null isn't a list
	}
	return i.answer(dgo.InteractionResponseTypeAutocompleteResult, dgo.AutocompleteResult{Choices: choices})
}

var errOnlyAnnounced = Final(errors.New("botnode: there is no response to edit or follow up yet: " +
	"Announce sends it only after the handler returns. Use Reply for the first message, or Announce for both"))

// adoptDeferral calls Defer for a handler that leaves it to botnode.
func (i *Interaction) adoptDeferral() error {
	switch {
	case i.api.Answered():
		return nil
	case i.autoDefer:
	case len(i.answers) > 0:
		return errOnlyAnnounced
	case !i.cancelDeferral():
		return nil
	}
	return i.Defer(false)
}

// Edit changes the answer, or gives it after Defer. It is idempotent.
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

// FollowUp sends a further message, within 15 minutes. A later run of the handler doesn't send it again.
// But Discord has no nonce for it: it appears twice if the node dies during the request.
func (i *Interaction) FollowUp(m dgo.MessageCreate) (*dgo.Message, error) {
	client, err := i.REST()
	if err == nil {
		err = i.adoptDeferral()
	}
	if err != nil {
		return nil, err
	}
	// Discord puts a follow-up in the place of a deferral, whoever can see that.
	exposed := i.loading() && m.Flags.Has(dgo.MessageFlagEphemeral) && !i.reply.private.Load()
	if exposed || i.reply.displaced.Load() && i.reply.substitute.Load() == 0 {
		return i.sendResponse(m)
	}
	if i.loading() && i.reply.private.Load() {
		m = m.WithEphemeral(true) // a repeat finds no deferral to make it so
	}
	return client.CreateFollowupMessage(i.ApplicationID(), i.Token(), m)
}
