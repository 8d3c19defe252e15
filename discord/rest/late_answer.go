package rest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/pause"
)

// FirstAnswer is a program's first answer to an interaction.
type FirstAnswer struct {
	Type    int
	Private bool
	// Interactive means that it has buttons, menus or inputs. CustomID is that of a modal.
	Interactive bool
	CustomID    string

	message      content
	withResponse bool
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
	a.message, a.Private, a.Interactive = body, deferral.Private(body.payload), Interactive(body.payload)
	return a, err
}

// Interactive reports whether a message, or a form with one, has components that cause interactions.
func Interactive(body []byte) bool { return bytes.Contains(body, []byte(`"custom_id"`)) }

// RefusesLateAnswer reports whether a code is one with which Discord refuses a first answer that follows another.
func RefusesLateAnswer(code int) bool {
	return code == CodeAcknowledged || code == CodeUnknownInteraction
}

// Replayed is called when a repeated run has got an earlier run's response to its first answer.
func (l *Late) Replayed(ctx context.Context, a *FirstAnswer) error {
	if l.Record.Rev == 0 && (a.Type != deferral.Deferred || !a.Private) {
		return nil
	}
	return l.save(ctx, (&delivery{FirstAnswer: a}).record)
}

// Pretend shows users nothing, and responds as if Discord had accepted the answer.
func (l *Late) Pretend(ctx context.Context, a *FirstAnswer) (*http.Response, error) {
	var m shown
	if a.withResponse && a.resourceType() != 0 {
		m, _ = l.look(ctx, l.Record.Original) // the response can do without
	}
	res, err := respond(l.callbackResponse(ctx, a, m), nil)
	res.Header.Set(HeaderReplayed, "true")
	return res, err
}

// Deliver turns the answer into an edit or a follow-up, unless users see it already. It responds as Discord would have.
func (l *Late) Deliver(ctx context.Context, a *FirstAnswer, now time.Time) (*http.Response, error) {
	if err := l.claim(ctx, now); err != nil {
		return nil, err
	}
	before := l.Record
	named := ctx.Value(nameKey) != nil
	switch {
	case !l.Shared, !before.Answered:
	case named && before.Sum == a.message.hash():
		return l.Pretend(ctx, a)
	default:
		err := refusal(http.StatusBadRequest, CodeAcknowledged, "Interaction has already been acknowledged.")
		return respond(nil, err)
	}
	d := &delivery{FirstAnswer: a, late: l}
	if err := d.run(ctx); err != nil {
		_ = l.save(ctx, func(r *deferral.Record) { // else the claim expires
			if r.ClaimedAt == before.ClaimedAt {
				r.ClaimedAt = 0
			}
		})
		return respond(nil, err)
	}
	if before.Placeholder && before.Original != d.original {
		l.dropPlaceholder(ctx)
	}
	if err := l.save(ctx, d.record); err != nil {
		return nil, err
	}
	return respond(l.callbackResponse(ctx, a, d.shown), nil)
}

const (
	// claimHolds is how long a client waits for another one's delivery, whose node may have died.
	claimHolds = 10 * time.Second
	claimAgain = 500 * time.Millisecond
)

// claim keeps other nodes from withdrawing the deferral, and other clients from answering.
func (l *Late) claim(ctx context.Context, now time.Time) error {
	for ; ; now = now.Add(claimAgain) {
		var taken bool
		err := l.save(ctx, func(r *deferral.Record) {
			taken = l.Shared && !r.Answered && now.UnixMilli()-r.ClaimedAt < claimHolds.Milliseconds()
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

// delivery is a first answer on its way to the user.
type delivery struct {
	*FirstAnswer
	late *Late
	// shown is what the program takes for @original. original is its id if it is a follow-up.
	shown          shown
	original, stub discord.Snowflake
}

func (d *delivery) record(r *deferral.Record) {
	r.Answered, r.Sum, r.Original, r.Stub = true, d.message.hash(), d.original, cmp.Or(r.Stub, d.stub)
	r.Unfilled = d.Type == deferral.Deferred && (d.Private || d.original != 0)
	r.UnfilledPrivate, r.Placeholder = d.Private, d.shown.is == placeholder
}

func (d *delivery) run(ctx context.Context) (err error) {
	l := d.late
	if d.Type < deferral.Message || d.Type > deferral.Update { // only a first answer can have its effect
		if l.Record.MayBeDeferred() {
			return unknownInteraction()
		}
		return nil
	}
	if d.Type <= deferral.Deferred {
		d.original = l.Record.Original
	}
	if d.shown, err = l.look(ctx, d.original); err != nil {
		return err
	}
	is := d.shown.is
	private := deferral.Private(d.shown.raw)
	usable := is == loading && !l.Record.Withdrawn || is == placeholder && !d.message.hasPoll()
	seen := is == answered && (private || !d.Private)
	switch {
	case d.Type == deferral.Message && seen && (l.ByOrder || l.Record.Sum == d.message.hash() || d.isShown()):
		return nil
	case d.Type == deferral.Message && usable && l.Fills(d.message.payload, private),
		d.Type == deferral.Update && (is == source || is == missing):
		edit := d.message.asEdit(is == placeholder)
		d.shown.is = answered
		d.shown.raw, err = l.webhook(ctx, http.MethodPatch, messagePath(d.original), edit)
		return err
	case d.Type == deferral.Message:
		return d.followUp(ctx, d.message, answered)
	case d.Type == deferral.Deferred && (seen || usable && l.Suits(d.Private, private)):
		return nil
	case d.Type == deferral.Deferred: // no follow-up can be a deferral
		return d.followUp(ctx, placeholderMessage().withPrivacy(d.Private), placeholder)
	}
	return d.withoutMessage(ctx)
}

// withoutMessage ends an update that has nothing to edit. A form may get one even if no message has opened it.
func (d *delivery) withoutMessage(ctx context.Context) error {
	if d.shown.is != loading && d.shown.is != stub {
		return nil
	}
	if d.Type == deferral.Update && d.late.Source == 0 {
		return refusal(http.StatusNotFound, codeUnknownMessage, "Unknown Message")
	}
	err := d.late.endLoading(ctx, d.shown)
	d.stub = d.shown.id()
	d.shown = shown{}
	return err
}

// isShown reports whether the shown message has the answer's texts and files.
func (d *delivery) isShown() bool {
	sizes := gjson.GetBytes(d.shown.raw, "attachments.#.size").Array()
	for i, part := range d.message.parts {
		if i >= len(sizes) || sizes[i].Int() != int64(len(part.data)) {
			return false
		}
	}
	return shows(d.shown.raw, d.message.payload)
}

// followUp sends a message that takes the place of @original. A stub is deleted later, so the program needn't wait.
func (d *delivery) followUp(ctx context.Context, message content, is messageKind) error {
	if d.shown.is == loading || d.shown.is == stub {
		d.stub = d.shown.id()
	}
	if err := d.late.endLoading(ctx, d.shown); err != nil {
		return err
	}
	// It mustn't take the name of the program's next follow-up, nor that of the request which it replaces.
	key := fmt.Sprint("first answer ", d.late.ID, d.Type, message.hash())
	ctx = WithName(WithNonceKey(ctx, key), Nonce(NonceParts{Key: key}))
	sent, err := d.late.webhook(ctx, http.MethodPost, "?wait=true", message)
	d.shown = shown{is, sent}
	d.original = d.shown.id()
	return err
}
