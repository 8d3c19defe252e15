package rest

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"path"
	"slices"

	"github.com/botnode/botnode/internal/events/deferral"
)

// After a late first answer, the program goes on with requests to the interaction's webhook: edits, follow-ups and
// deletions. This file gives them the effect that they would have had after a first answer in time. Of the Late's
// Interaction, it needs only Application and Token.
//
// The program's late answer may have been delivered as a follow-up, which then stands in for the message @original. If
// that answer was a deferral, the follow-up is a placeholder: it has no content until the program fills it.

// RefuseAsUnknownWebhook responds to a request as Discord does if the interaction has no first answer yet.
func RefuseAsUnknownWebhook(req *http.Request) (*http.Response, error) {
	closeBody(req)
	return respond(nil, refusal(http.StatusNotFound, codeUnknownWebhook, "Unknown Webhook",
		"the program hasn't given the interaction its first answer yet"))
}

// Redirect points a request for @original at the follow-up that stands in for @original. It returns any other request
// as it is.
func (l *Late) Redirect(req *http.Request) *http.Request {
	if l.Record.Original == 0 || !l.isForOriginal(req) {
		return req
	}
	req = req.Clone(req.Context())
	req.URL = req.URL.JoinPath("..", l.Record.Original.String())
	return req
}

// isForOriginal reports whether a request is about the message that the program takes for @original.
func (l *Late) isForOriginal(req *http.Request) bool {
	message := path.Base(req.URL.Path)
	namesStandIn := l.Record.Original != 0 && message == l.Record.Original.String()
	return message == "@original" || namesStandIn
}

// EndsOwnDeferral reports whether the program has yet to fill a deferral that it has sent late, and this request ends
// that deferral: it is a follow-up, or it edits or deletes @original. Such a request has to go to FillOwnDeferral.
func (l *Late) EndsOwnDeferral(req *http.Request) bool {
	if !l.Record.Unfilled {
		return false
	}
	switch req.Method {
	case http.MethodPost:
		return true
	case http.MethodPatch, http.MethodDelete:
		return l.isForOriginal(req)
	}
	return false
}

// FillOwnDeferral sends what it takes to give a request its effect on the program's own deferral, commits that the
// deferral is filled, and returns the response for the program.
func (l *Late) FillOwnDeferral(req *http.Request) (*http.Response, error) {
	body, err := readContent(req)
	if err != nil {
		return nil, err
	}
	if body.hasOnlyFiles() {
		body.payload = []byte("{}")
	}
	if req.Method != http.MethodDelete && decodeObject(body.payload) == nil {
		return respond(nil, refusal(http.StatusBadRequest, codeInvalidJSON, "The request body contains invalid JSON.",
			"an answer after a node's deferral needs a JSON object as its body or payload_json"))
	}
	return respond(l.fill(req, body))
}

// fill does the work of FillOwnDeferral. It returns the message as Discord has it afterwards.
func (l *Late) fill(req *http.Request, body content) (sent []byte, err error) {
	// Whatever is sent below, its answer is remembered under the content of the program's request.
	ctx := context.WithValue(req.Context(), unchangedKey, body)
	method := req.Method
	r := l.Record
	sum := body.hash()
	original := r.Original
	// An earlier run may already have put this same message into the follow-up that stands in for @original.
	matchesByOrder := l.ByOrder && r.FillSum != 0
	matchesEarlierFill := sum == r.FillSum || matchesByOrder
	repeats := original != 0 && matchesEarlierFill
	switch {
	case method == http.MethodDelete:
		_, err = l.webhook(ctx, method, messagePath(original), content{})
	case r.Placeholder && body.hasPoll(): // an edit can't add the poll, so a new message replaces the placeholder
		if sent, err = l.webhook(ctx, http.MethodPost, "?wait=true", body.withPrivacy(r.UnfilledPrivate)); err == nil {
			l.dropPlaceholder(ctx)
			original = shown{raw: sent}.id()
		}
	case repeats && body.hasPoll(): // a message with a poll can't be edited
		sent, err = l.webhook(ctx, http.MethodGet, messagePath(original), content{})
	case method == http.MethodPatch, r.Placeholder, repeats:
		sent, err = l.webhook(ctx, http.MethodPatch, messagePath(original), body.asEdit(r.Placeholder))
	default:
		// The request is a follow-up. If an earlier run has filled the deferral already, Discord makes a new message of
		// it, which doesn't inherit the deferral's visibility. So the request has to state that visibility.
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

// dropPlaceholder deletes the placeholder that the record names. It ignores a failure, since the user has the answer.
func (l *Late) dropPlaceholder(ctx context.Context) {
	_, _ = l.webhook(ctx, http.MethodDelete, messagePath(l.Record.Original), content{})
}

// hasOnlyFiles reports whether a body is a form with files and nothing else, which is a valid message.
func (c content) hasOnlyFiles() bool {
	hasField := slices.ContainsFunc(c.parts, func(p formPart) bool { return p.file == "" })
	return len(c.parts) > 0 && c.payload == nil && !hasField
}

// hasPoll reports whether a message has a poll. An edit can add a poll only to a real deferral.
func (c content) hasPoll() bool { return c.get("poll").IsObject() }

// editFields are the fields of a message that an edit may have (resources/webhook.mdx, "Edit Webhook Message").
var editFields = []string{"content", "embeds", "flags", "allowed_mentions", "components", "attachments", "poll"}

// asEdit turns a new message into the body of an edit. With clearText, the edit removes the old text even if the
// message has no text of its own.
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

// withPrivacy returns the message with the flag that makes it private if private is true, and else unchanged.
func (c content) withPrivacy(private bool) content {
	if !private {
		return c
	}
	return c.changed(func(message map[string]any) { message["flags"] = c.get("flags").Int() | deferral.FlagPrivate })
}

// changed returns the content after change has edited its decoded payload. A payload that is no JSON object stays as it
// is, and Discord will refuse it.
func (c content) changed(change func(message map[string]any)) content {
	if message := decodeObject(c.payload); message != nil {
		change(message)
		c.payload, _ = json.Marshal(message) // can't fail: the message was decoded from JSON
	}
	return c
}
