package restclient

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// isCallback reports whether a request is the first answer to an interaction.
func (t *runTransport) isCallback(req *http.Request) bool {
	path := strings.TrimPrefix(req.URL.EscapedPath(), t.basePath)
	return req.Method == http.MethodPost && rest.ParseRoute(req.Method, path).Callback()
}

// answer processes Discord's response to an interaction's first answer. If Discord says that the interaction is already
// answered, an earlier run has answered it, so the rejection is turned into a success. That isn't done if this run gave
// the earlier answer: a handler that answers twice gets the error. answer also records whether the interaction has
// expired.
func (t *runTransport) answer(req *http.Request, res *http.Response) (*http.Response, error) {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	if res.StatusCode/100 == 4 {
		body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
		_ = res.Body.Close()
		if err != nil {
			return nil, err
		}
		res.Body = io.NopCloser(bytes.NewReader(body))
		switch code, _ := jsonscan.Int(jsonscan.Get(body, "code")); {
		case code == rest.CodeUnknownInteraction:
			t.run.late.Store(true)
		case code == rest.CodeAcknowledged && !t.run.callbacks[req.URL.Path]:
			t.run.answeredBefore.Store(true)
			res.StatusCode = http.StatusOK
			res.Status = "200 OK"
			res.Body = io.NopCloser(strings.NewReader("{}"))
			res.ContentLength = int64(len("{}"))
		}
	}
	if res.Header.Get(rest.HeaderReplayed) != "" {
		t.run.answeredBefore.Store(true)
	}
	if res.StatusCode/100 == 2 {
		if t.run.callbacks == nil {
			t.run.callbacks = make(map[string]bool)
		}
		t.run.callbacks[req.URL.Path] = true
		t.run.answered.Store(true)
		t.run.reportAnswer()
	}
	return res, nil
}

// Answer returns the type of the answer that the run has given an interaction, 0 for none.
func (c *RunClient) Answer() dgo.InteractionResponseType {
	if !c.Answered() {
		return 0
	}
	return cmp.Or(dgo.InteractionResponseType(c.answer.Load()), dgo.InteractionResponseTypeCreateMessage)
}

// HasOnlyDeferred reports whether the run has deferred an interaction, and has shown nothing since.
func (c *RunClient) HasOnlyDeferred() bool { return isDeferral(c.Answer()) && !c.followedUp.Load() }

func isDeferral(answer dgo.InteractionResponseType) bool {
	return answer == dgo.InteractionResponseTypeDeferredCreateMessage ||
		answer == dgo.InteractionResponseTypeDeferredUpdateMessage
}

// noteAnswer updates the result of Answer after a successful request. The body of an answer with files doesn't show its
// type here. Answer then reports a message, which such an answer is.
func (c *RunClient) noteAnswer(endpoint *disgorest.Endpoint, body any) {
	switch endpoint {
	case disgorest.CreateFollowupMessage, disgorest.UpdateFollowupMessage, disgorest.UpdateInteractionResponse,
		disgorest.DeleteInteractionResponse:
		c.followedUp.Store(true)
	}
	if endpoint == disgorest.CreateFollowupMessage { // a follow-up takes the place of a deferred answer
		c.answer.Store(int32(dgo.InteractionResponseTypeCreateMessage))
		c.reportAnswer()
	}
	if answer, ok := body.(dgo.InteractionResponse); ok {
		c.MarkAnswered(answer.Type)
	}
}

// MarkAnswered records that the interaction has an answer of this type, however it got it.
func (c *RunClient) MarkAnswered(answer dgo.InteractionResponseType) {
	c.answer.Store(int32(answer))
	c.answered.Store(true)
	c.reportAnswer()
	if isDeferral(answer) && c.OnDeferred != nil {
		c.OnDeferred()
	}
}

func (c *RunClient) reportAnswer() {
	if c.OnAnswer != nil {
		c.OnAnswer()
	}
}

// SetAnswer sets what Answer and AnsweredBefore return. If answer is 0, the run may give its first answer again.
func (c *RunClient) SetAnswer(answer dgo.InteractionResponseType, before bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answer.Store(int32(answer))
	c.answered.Store(answer != 0)
	c.answeredBefore.Store(before)
	if answer == 0 {
		clear(c.callbacks)
	}
}
