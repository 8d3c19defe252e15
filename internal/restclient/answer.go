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
	"github.com/botnode/botnode/internal/jsonscan"
)

// isCallback reports whether a request is the answer to an interaction
// (interactions/receiving-and-responding.mdx, "Create Interaction Response").
func isCallback(req *http.Request) bool {
	segs := strings.Split(strings.Trim(req.URL.Path, "/"), "/")
	n := len(segs)
	return req.Method == http.MethodPost && n >= 4 && segs[n-4] == "interactions" && segs[n-1] == "callback"
}

// answer turns Discord's rejection of a second answer into success, unless the first came from this
// turn too: a handler that answers twice gets the error. It also records that an interaction has
// expired.
func (t *turnTransport) answer(req *http.Request, res *http.Response) (*http.Response, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if res.StatusCode/100 == 4 {
		body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
		_ = res.Body.Close()
		if err != nil {
			return nil, err
		}
		res.Body = io.NopCloser(bytes.NewReader(body))
		switch code, _ := jsonscan.Int(jsonscan.Get(body, "code")); {
		case code == rest.CodeUnknownInteraction:
			t.turn.late.Store(true)
		case code == rest.CodeAcknowledged && !t.answered[req.URL.Path]:
			t.turn.before.Store(true)
			res.StatusCode, res.Status = http.StatusOK, "200 OK"
			res.Body = io.NopCloser(strings.NewReader("{}"))
			res.ContentLength = int64(len("{}"))
		}
	}
	if res.Header.Get(rest.HeaderReplayed) != "" {
		t.turn.before.Store(true)
	}
	if res.StatusCode/100 == 2 {
		if t.answered == nil {
			t.answered = make(map[string]bool)
		}
		t.answered[req.URL.Path] = true
		t.turn.reply.Store(true)
	}
	return res, nil
}

// Answer returns the type of the answer that the turn has given an interaction, 0 for none.
func (t *Turn) Answer() dgo.InteractionResponseType {
	if !t.Answered() {
		return 0
	}
	return cmp.Or(dgo.InteractionResponseType(t.answer.Load()), dgo.InteractionResponseTypeCreateMessage)
}

// noteAnswer records what a successful request means for Answer. An answer with files has no type here: it is a
// message.
func (t *Turn) noteAnswer(endpoint *disgorest.Endpoint, body any) {
	if endpoint == disgorest.CreateFollowupMessage { // it takes the place of a deferred answer
		t.answer.Store(int32(dgo.InteractionResponseTypeCreateMessage))
	}
	if answer, ok := body.(dgo.InteractionResponse); ok {
		t.Assume(answer.Type)
	}
}

// Assume records that the interaction has an answer of this type, however it got it.
func (t *Turn) Assume(answer dgo.InteractionResponseType) {
	t.answer.Store(int32(answer))
	t.reply.Store(true)
	deferred := answer == dgo.InteractionResponseTypeDeferredCreateMessage ||
		answer == dgo.InteractionResponseTypeDeferredUpdateMessage
	if deferred && t.Deferred != nil {
		t.Deferred()
	}
}
