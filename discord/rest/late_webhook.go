package rest

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"path"
	"slices"

	"github.com/botnode/botnode/internal/deferral"
)

var errNoMessage = errors.New("rest: can't fill a deferral: the request's body has no JSON object")

// Forward sends a program's request to the interaction's webhook, with the effect that it would have had after the
// program's own first answer. It needs only the interaction's Application and Token.
func (l *Late) Forward(req *http.Request) (*http.Response, error) {
	r := l.Record
	name := path.Base(req.URL.Path)
	if r.MayBeDeferred() && !r.Answered { // it could fill a deferral that the wrong people see
		closeBody(req)
		return respond(nil, refusal(http.StatusNotFound, codeUnknownWebhook, "Unknown Webhook"))
	}
	original := name == "@original" || r.Original != 0 && name == r.Original.String()
	if original && r.Original != 0 {
		req = req.Clone(req.Context())
		req.URL = req.URL.JoinPath("..", r.Original.String())
	}
	changes := original && (req.Method == http.MethodPatch || req.Method == http.MethodDelete)
	if !r.Unfilled || !changes && req.Method != http.MethodPost {
		return l.Send(req)
	}
	body, err := readContent(req)
	if err != nil {
		return nil, err
	}
	if req.Method != http.MethodDelete && decodeObject(body.payload) == nil {
		return nil, errNoMessage
	}
	return respond(l.fill(req, body))
}

// fill sends the request that ends the program's own deferral.
func (l *Late) fill(req *http.Request, body content) (sent []byte, err error) {
	ctx := context.WithValue(req.Context(), unchangedKey, body)
	method := req.Method
	r := l.Record
	sum := body.hash()
	original := r.Original
	repeats := original != 0 && (sum == r.FillSum || l.ByOrder && r.FillSum != 0)
	switch {
	case method == http.MethodDelete:
		_, err = l.webhook(ctx, method, messagePath(original), content{})
	case r.Placeholder && body.hasPoll():
		if sent, err = l.webhook(ctx, http.MethodPost, "?wait=true", body.withPrivacy(r.UnfilledPrivate)); err == nil {
			l.dropPlaceholder(ctx)
			original = shown{raw: sent}.id()
		}
	case repeats && body.hasPoll(): // it can't be edited
		sent, err = l.webhook(ctx, http.MethodGet, messagePath(original), content{})
	case method == http.MethodPatch, r.Placeholder, repeats:
		sent, err = l.webhook(ctx, http.MethodPatch, messagePath(original), body.asEdit(r.Placeholder))
	default: // an earlier run may have used the deferral up
		sent, err = l.webhook(ctx, http.MethodPost, "?"+req.URL.RawQuery, body.withPrivacy(r.UnfilledPrivate))
		sum = r.FillSum
	}
	if err != nil {
		return nil, err
	}
	return sent, l.save(ctx, func(r *deferral.Record) {
		r.Unfilled = false
		r.Placeholder = false
		r.FillSum = sum
		r.Original = original
	})
}

// dropPlaceholder deletes the record's placeholder. A failure doesn't count, since the user has the answer.
func (l *Late) dropPlaceholder(ctx context.Context) {
	_, _ = l.webhook(ctx, http.MethodDelete, messagePath(l.Record.Original), content{})
}

// hasPoll reports whether a message has a poll, which only a real deferral can gain by an edit.
func (c content) hasPoll() bool { return c.get("poll").IsObject() }

// editFields are what an edit takes of a message (resources/webhook.mdx, "Edit Webhook Message").
var editFields = []string{"content", "embeds", "flags", "allowed_mentions", "components", "attachments", "poll"}

// asEdit returns a message as an edit. With clearText, the text that is there goes in any case.
func (c content) asEdit(clearText bool) content {
	return c.changed(func(message map[string]any) {
		maps.DeleteFunc(message, func(field string, _ any) bool { return !slices.Contains(editFields, field) })
		if message["flags"] != nil {
			message["flags"] = c.get("flags").Int() & deferral.EditFlags
		}
		if _, has := message["content"]; clearText && !has {
			message["content"] = nil
		}
	})
}

// withPrivacy returns a message that is private if that is asked for, and else as it is.
func (c content) withPrivacy(private bool) content {
	if !private {
		return c
	}
	return c.changed(func(message map[string]any) { message["flags"] = c.get("flags").Int() | deferral.FlagPrivate })
}

// changed leaves a payload that is no object for Discord to refuse.
func (c content) changed(change func(message map[string]any)) content {
	if message := decodeObject(c.payload); message != nil {
		change(message)
		c.payload, _ = json.Marshal(message) // it was JSON
	}
	return c
}
