package rest

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// resourceType returns the type of the resource in Discord's response to this answer, or 0 if that response has no
// message. For a deferral it is the type of the answer that is being deferred (discord-api-spec,
// InteractionCallbackResponse).
func (a *FirstAnswer) resourceType() int {
	switch a.Type {
	case deferral.Message, deferral.Deferred:
		return deferral.Message
	case deferral.Update, deferral.DeferredUpdate:
		return deferral.Update
	}
	return 0
}

// callbackResponse makes the body that Discord would have responded with if the first answer had come in time. It
// returns nil if the program hasn't asked for a body. m is the message that the program takes for @original.
func (l *Late) callbackResponse(ctx context.Context, a *FirstAnswer, m shown) []byte {
	if !a.withResponse {
		return nil
	}
	switch {
	// The program expects a deferral. So make the placeholder, the follow-up that was sent in its place, look like one.
	case a.Type == deferral.Deferred && m.kind == placeholder:
		flags := gjson.GetBytes(m.raw, "flags").Int() | deferral.FlagLoading
		m.raw = jsonscan.Merge(nil, m.raw, fmt.Appendf(nil, `{"content":"","flags":%d}`, flags), nil)
	case a.Type == deferral.DeferredUpdate && l.Source != 0 && m.kind != source:
		// An earlier run has answered with a new message, but the program expects the clicked one. If the fetch fails,
		// the response has no message.
		m, _ = l.fetchMessage(ctx, l.Source)
	}
	interaction := map[string]any{
		"id": l.ID, "type": l.Type, "response_message_loading": a.Type == deferral.Deferred,
		"response_message_ephemeral": a.Private || deferral.Private(m.raw),
	}
	response := map[string]any{"interaction": interaction}
	// A resource has to have its message, so without one it is left out.
	if json.Valid(m.raw) {
		interaction["response_message_id"] = m.id()
		nothingToUpdate := a.resourceType() == deferral.Update && l.Source == 0
		if a.resourceType() != 0 && !nothingToUpdate {
			response["resource"] = map[string]any{"type": a.resourceType(), "message": json.RawMessage(m.raw)}
		}
	}
	body, _ := json.Marshal(response) // can't fail: all values are valid JSON
	return body
}
