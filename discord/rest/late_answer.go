package rest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
)

// FirstAnswer is a program's first answer to an interaction: the request to Discord's callback route.
//
// This file delivers a first answer that comes too late, usually because a node has deferred the interaction meanwhile.
// The deferral has made a message, "the real @original", in which users see "thinking". If it can, the node edits the
// answer into that message. It can't if, say, the answer is private and the deferral public. It then edits the deferral
// into a "stub", a short text that is deleted later, and sends the answer as a follow-up. The program takes that
// follow-up for @original from then on. The interaction's record, in the replicated state, keeps track of all this.
type FirstAnswer struct {
	// Type is one of deferral.Message, deferral.Deferred and the constants beside them.
	Type int
	// Private means that only the interaction's user is to see the answer.
	Private bool
	// Interactive means that the answer has buttons, menus or inputs.
	Interactive bool
	// CustomID is the id of the modal, if the answer opens one.
	CustomID string

	message      content // the answer's field "data", with the request's files
	withResponse bool    // the program asks for a response with a body
}

// ReadFirstAnswer reads a request to the callback route, and leaves its body in place.
func ReadFirstAnswer(req *http.Request) (*FirstAnswer, error) {
	body, err := readContent(req)
	a := &FirstAnswer{Type: int(body.get("type").Int()), CustomID: body.get("data.custom_id").Str}
	a.withResponse, _ = strconv.ParseBool(req.URL.Query().Get("with_response"))
	data := body.get("data")
	body.payload = []byte("{}")
	if data.IsObject() {
		body.payload = []byte(data.Raw)
	}
	a.message = body
	a.Private = deferral.Private(body.payload)
	a.Interactive = Interactive(body.payload)
	return a, err
}

// Interactive reports whether a body, in JSON or as a multipart form, has components that cause interactions.
func Interactive(body []byte) bool { return bytes.Contains(body, []byte(`"custom_id"`)) }

// RefusesLateAnswer reports whether an error code is one with which Discord refuses a first answer because the
// interaction has one already.
func RefusesLateAnswer(code int) bool {
	return code == CodeAcknowledged || code == CodeUnknownInteraction
}

// NoteReplay updates the record after a repeated run has got the remembered response to an earlier run's first answer.
// An interaction without a record gets one only if the answer is a private deferral, which has to be filled privately.
func (l *Late) NoteReplay(ctx context.Context, a *FirstAnswer) error {
	hasRecord := l.Record.Rev != 0
	isPrivateDeferral := a.Type == deferral.Deferred && a.Private
	if !hasRecord && !isPrivateDeferral {
		return nil
	}
	return l.save(ctx, (&delivery{FirstAnswer: a}).record)
}

// Pretend shows users nothing, and responds as if Discord had accepted the answer.
func (l *Late) Pretend(ctx context.Context, a *FirstAnswer) (*http.Response, error) {
	var m shown
	if a.withResponse && a.resourceType() != 0 {
		m, _ = l.fetchMessage(ctx, l.Record.Original) // if this fails, the response has no message
	}
	res, err := respond(l.callbackResponse(ctx, a, m), nil)
	res.Header.Set(HeaderReplayed, "true")
	return res, err
}

// Deliver shows users a first answer that Discord no longer takes as one. It turns the answer into an edit or a
// follow-up, unless users see it already, and commits that. It returns the response that Discord would have given to an
// answer in time.
func (l *Late) Deliver(ctx context.Context, a *FirstAnswer, now time.Time) (*http.Response, error) {
	if err := l.claim(ctx, now); err != nil {
		return nil, err
	}
	before := l.Record
	if l.ForClients && before.Answered { // a client has answered already
		hasIdempotencyKey := ctx.Value(nameKey) != nil
		if hasIdempotencyKey && before.Sum == a.message.hash() { // this request is a repeat of that answer
			return l.Pretend(ctx, a)
		}
		err := refusal(http.StatusBadRequest, CodeAcknowledged, "Interaction has already been acknowledged.",
			"another client has answered the interaction")
		return respond(nil, err)
	}
	d := &delivery{FirstAnswer: a, late: l}
	if err := d.run(ctx); err != nil {
		// Give the claim up. If that fails, the claim expires by itself.
		_ = l.save(ctx, func(r *deferral.Record) {
			if r.ClaimedAt == before.ClaimedAt {
				r.ClaimedAt = 0
			}
		})
		return respond(nil, err)
	}
	if before.Placeholder && before.Original != d.original { // an earlier run's empty follow-up is no longer needed
		l.dropPlaceholder(ctx)
	}
	if err := l.save(ctx, d.record); err != nil {
		return nil, err
	}
	return respond(l.callbackResponse(ctx, a, d.shown), nil)
}

const (
	// claimHolds is how long a client waits for another client's delivery, whose node may have died.
	claimHolds = 10 * time.Second
	// claimAgain is the pause between its tries to claim the record meanwhile.
	claimAgain = 500 * time.Millisecond
)

// claim commits that this node is delivering an answer. That keeps other nodes from withdrawing the deferral, and other
// clients from answering. If another client's answer is being delivered, claim waits until that is done, has failed, or
// has taken claimHolds.
func (l *Late) claim(ctx context.Context, now time.Time) error {
	for ; ; now = now.Add(claimAgain) {
		var taken bool
		err := l.save(ctx, func(r *deferral.Record) {
			// Another client has claimed the record recently, and hasn't finished its delivery.
			taken = l.ForClients && !r.Answered && now.UnixMilli()-r.ClaimedAt < claimHolds.Milliseconds()
			if !taken {
				r.ClaimedAt = now.UnixMilli()
			}
		})
		if err != nil || !taken {
			return err
		}
		if err := pause.For(ctx, claimAgain); err != nil {
			return err
		}
	}
}

// delivery is a late first answer on its way to the user.
type delivery struct {
	*FirstAnswer
	late *Late
	// shown is the message that the program takes for @original.
	shown shown
	// original is the id of that message if it is a follow-up, and 0 if it is the real @original.
	original discord.Snowflake
	// stub is the id of the real @original if the delivery leaves it as a stub, which has to be deleted later.
	stub discord.Snowflake
}

// record writes the result of the delivery into the interaction's record.
func (d *delivery) record(r *deferral.Record) {
	r.Answered = true
	r.Sum = d.message.hash()
	r.Original = d.original
	if r.Stub == 0 && d.stub != 0 { // an earlier withdrawal has left that message in place
		r.Stub = d.stub
		r.Withdrawn = false
		r.Deleted = false
	}
	// If the program's deferral is public, and the real @original serves for it, Discord handles the program's next
	// request as the program expects. Any other deferral has to be filled by FillOwnDeferral.
	needsHelpToFill := d.Private || d.original != 0
	r.Unfilled = d.Type == deferral.Deferred && needsHelpToFill
	r.UnfilledPrivate = d.Private
	r.Placeholder = d.shown.kind == placeholder
}

// run fetches the message that stands for @original, and sends what it takes for users to see the answer.
func (d *delivery) run(ctx context.Context) (err error) {
	l := d.late
	if d.Type < deferral.Message || d.Type > deferral.Update {
		// No edit or follow-up has the effect of this answer, which may be a modal, for instance.
		if l.Record.MayBeDeferred() {
			return unknownInteraction("a node had deferred the interaction, so it can't open a form or an activity")
		}
		return nil
	}
	if d.Type == deferral.Message || d.Type == deferral.Deferred { // an update always concerns the real @original
		d.original = l.Record.Original
	}
	if d.shown, err = l.fetchMessage(ctx, d.original); err != nil {
		return err
	}
	switch d.Type {
	case deferral.Message:
		return d.deliverMessage(ctx)
	case deferral.Deferred:
		return d.deliverDeferral(ctx)
	}
	return d.deliverUpdate(ctx)
}

// deliverMessage delivers an answer that is a new message.
func (d *delivery) deliverMessage(ctx context.Context) error {
	l := d.late
	if d.showsEarlierAnswer() {
		// If runs are matched by order, any earlier answer counts as this one. Otherwise the contents have to be the
		// same.
		isSameAnswer := l.ByOrder || l.Record.Sum == d.message.hash() || d.showsSameContent()
		if isSameAnswer {
			return nil
		}
	}
	// An edit is enough if it has the answer's full effect. It can't, for example, change who sees the message.
	if d.showsOpenDeferral() && l.Fills(d.message.payload, deferral.Private(d.shown.raw)) {
		err := d.edit(ctx)
		if _, code := refusalOf(err); code != codeUnknownMessage { // else it was deleted after the fetch
			return err
		}
	}
	return d.followUp(ctx, d.message, answered)
}

// deliverDeferral delivers an answer that is the program's own deferral.
func (d *delivery) deliverDeferral(ctx context.Context) error {
	if d.showsEarlierAnswer() {
		return nil
	}
	if d.showsOpenDeferral() && d.late.Suits(d.Private, deferral.Private(d.shown.raw)) {
		return nil
	}
	// A follow-up can't be a deferral. So send a placeholder: a follow-up without content, which the program fills
	// later.
	ctx = context.WithValue(ctx, placeholderKey, true)
	return d.followUp(ctx, placeholderMessage().withPrivacy(d.Private), placeholder)
}

// deliverUpdate delivers an answer that updates the clicked message, or defers such an update.
func (d *delivery) deliverUpdate(ctx context.Context) error {
	originalIsClickedMessage := d.shown.kind == source || d.shown.kind == missing
	if d.Type == deferral.Update && originalIsClickedMessage {
		return d.edit(ctx)
	}
	return d.endUpdateWithoutEdit(ctx)
}

// showsOpenDeferral reports whether the shown message is a deferral or a placeholder that an edit can still fill.
func (d *delivery) showsOpenDeferral() bool {
	switch d.shown.kind {
	case loading:
		return !d.late.Record.Withdrawn
	case placeholder:
		return !d.message.hasPoll()
	}
	return false
}

// showsEarlierAnswer reports whether the shown message is an earlier run's answer that can serve as this one. A public
// message can't serve as a private answer.
func (d *delivery) showsEarlierAnswer() bool {
	if d.shown.kind != answered {
		return false
	}
	return deferral.Private(d.shown.raw) || !d.Private
}

// edit puts the answer into the shown message.
func (d *delivery) edit(ctx context.Context) (err error) {
	edit := d.message.asEdit(d.shown.kind == placeholder)
	d.shown.kind = answered
	d.shown.raw, err = d.late.webhook(ctx, http.MethodPatch, messagePath(d.original), edit)
	return err
}

// endUpdateWithoutEdit ends an update, or a deferred update, that has nothing to edit. A program may give such an
// answer to a form even if no message has opened that form. A deferral that users still see becomes a stub.
func (d *delivery) endUpdateWithoutEdit(ctx context.Context) error {
	if !d.shown.isDeferralOrStub() {
		return nil
	}
	if d.Type == deferral.Update && d.late.Source == 0 {
		return refusal(http.StatusNotFound, codeUnknownMessage, "Unknown Message",
			"the answer is an update, but the interaction has no message")
	}
	err := d.late.endLoading(ctx, d.shown)
	d.stub = d.shown.id()
	d.shown = shown{}
	return err
}

// showsSameContent reports whether the shown message has the answer's texts, and files of the same sizes.
func (d *delivery) showsSameContent() bool {
	sizes := gjson.GetBytes(d.shown.raw, "attachments.#.size").Array()
	for i, part := range d.message.parts {
		if i >= len(sizes) || sizes[i].Int() != int64(len(part.data)) {
			return false
		}
	}
	return shows(d.shown.raw, d.message.payload)
}

// followUp sends a message that takes the place of @original. If the real @original is a deferral, it first becomes a
// stub. The stub is deleted later, so that the program needn't wait for that.
func (d *delivery) followUp(ctx context.Context, message content, kind messageKind) error {
	if d.shown.isDeferralOrStub() {
		d.stub = d.shown.id()
	}
	if err := d.late.endLoading(ctx, d.shown); err != nil {
		return err
	}
	// Discord's response to the follow-up is remembered under a name, so that a later run doesn't send it again. That
	// name is made here, and differs from those of the program's next follow-up and of the callback that it replaces.
	key := fmt.Sprint("first answer ", d.late.ID, d.Type, message.hash())
	ctx = WithName(WithNonceKey(ctx, key), Nonce(NonceParts{Key: key}))
	sent, err := d.late.webhook(ctx, http.MethodPost, "?wait=true", message)
	d.shown = shown{kind, sent}
	d.original = d.shown.id()
	return err
}
