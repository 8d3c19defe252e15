package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/jsonscan"
)

// callbackTimeout bounds a first answer, which outlasts the process that sends it.
const callbackTimeout = 10 * time.Second

// Types of first answers, and a flag of messages (interactions/receiving-and-responding.mdx).
const (
	answerMessage  = 4
	answerDeferred = 5
	answerUpdate   = 7
	flagEphemeral  = 1 << 6
)

// callback sends an interaction's first answer. If an earlier run has given one, this run gets a success too, or its
// listener would end there. A listener that answers twice gets Discord's error.
func (x *request) callback() (*http.Response, error) {
	c, e := x.copy, x.event
	var first, answered bool
	c.host.input(func() { first, answered = e.BeginAnswer() })

	ctx, cancel := context.WithTimeout(rest.Safe(context.WithoutCancel(x.Context())), callbackTimeout)
	defer cancel()
	defer context.AfterFunc(c.host.ctx, cancel)()
	if first && (e.Again || answered) {
		ctx = rest.WithRepeatedAnswer(ctx, jsonscan.String(jsonscan.Get(e.Raw, "application_id")))
	}
	x.Header.Set("Accept-Encoding", "identity") // the answer is read here
	res, err := x.send(ctx)
	var body []byte
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(res.Body, maxObject))
		_ = res.Body.Close()
		res.Body = io.NopCloser(bytes.NewReader(body))
	}
	code, _ := jsonscan.Int(jsonscan.Get(body, "code"))
	switch {
	case err == nil && res.StatusCode/100 == 2:
		return res, nil
	case err == nil && first && (code == rest.CodeAcknowledged || code == rest.CodeUnknownInteraction && answered):
		return success(res, x.callbackResponse(ctx)), nil
	}
	c.host.locked(e.AnswerFailed)
	if err != nil {
		return nil, err
	}
	return res, nil
}

// callbackResponse makes what Discord would have answered; nil if the request didn't ask for a body.
func (x *request) callbackResponse(ctx context.Context) []byte {
	if wanted, _ := strconv.ParseBool(x.URL.Query().Get("with_response")); !wanted {
		return nil
	}
	sent := struct {
		Type int
		Data struct{ Flags int }
	}{Type: answerMessage}
	if x.GetBody != nil {
		body, _ := x.GetBody()                  // it is in memory
		_ = json.NewDecoder(body).Decode(&sent) // an answer with files is a form, and a message
	}
	field := func(name string) json.RawMessage { return jsonscan.Get(x.event.Raw, name) }
	interaction := map[string]any{
		"id": field("id"), "type": field("type"), "response_message_loading": sent.Type == answerDeferred,
		"response_message_ephemeral": sent.Data.Flags&flagEphemeral != 0,
	}
	resource := map[string]any{"type": sent.Type}
	if sent.Type == answerMessage || sent.Type == answerUpdate {
		api, _, _ := strings.Cut(x.URL.String(), "/interactions/")
		webhook := jsonscan.String(field("application_id")) + "/" + jsonscan.String(field("token"))
		if message := get(ctx, x.Next, api+"/webhooks/"+webhook+"/messages/@original"); message != nil {
			resource["message"] = json.RawMessage(message)
			interaction["response_message_id"] = json.RawMessage(jsonscan.Get(message, "id"))
		}
	}
	body, _ := json.Marshal(map[string]any{"interaction": interaction, "resource": resource}) // all are valid JSON
	return body
}

// success turns Discord's refusal of a repeat into the answer that the first request has had.
func success(res *http.Response, body []byte) *http.Response {
	_ = res.Body.Close()
	res.StatusCode, res.Body, res.ContentLength = http.StatusOK, io.NopCloser(bytes.NewReader(body)), int64(len(body))
	res.Header.Set(rest.HeaderReplayed, "true")
	res.Header.Set("Content-Length", strconv.Itoa(len(body)))
	res.Header.Del("Content-Encoding")
	if body == nil {
		res.StatusCode = http.StatusNoContent
		res.Header.Del("Content-Type")
	}
	return res
}
