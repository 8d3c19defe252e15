package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"
)

// Types of first answers, and flags of messages (interactions/receiving-and-responding.mdx).
const (
	answerMessage  = 4
	answerDeferred = 5
	flagEphemeral  = 1 << 6
	flagLoading    = 1 << 7
)

// Messages that stand in for a deferral.
const (
	publicPlaceholder  = `{"content":"…"}`
	privatePlaceholder = `{"content":"…","flags":64}`
)

var errNotPrivate = errors.New("rest: can't make a follow-up private: its body has no JSON object")

// rerun is what a repeated run believes of its interaction, while Discord goes by an earlier run.
type rerun struct {
	original string // the id of the follow-up that the run takes for its first answer; "" for none
	private  bool   // the run expects its next follow-up to fill in a private deferral
}

// WithRepeatedAnswer returns a context for the first answer to an interaction that an earlier run may have answered.
// If the attempt has ByContent, a message that users haven't seen is then sent as a follow-up. The caller still gets
// Discord's refusal of the first answer, unless the follow-up fails.
func WithRepeatedAnswer(ctx context.Context, application string) context.Context {
	return context.WithValue(ctx, applicationKey, application)
}

// original is true for the routes of an interaction's first message. discord.js escapes the @.
func (r Route) original() bool {
	name := strings.TrimPrefix(r.Template, "/webhooks/{id}/{token}/messages/")
	return name == "@original" || name == "%40original"
}

// redirectOriginal points a request for the first answer at the follow-up that took its place, if there is one.
func (c *call) redirectOriginal() bool {
	if !c.route.original() {
		return false
	}
	id := c.t.reruns.get(c.route.Major).original
	if id != "" {
		c.out.URL = c.out.URL.JoinPath("..", id)
	}
	return id != ""
}

// runAnswer is runOnce for a request that may have an interaction's token.
func (c *call) runAnswer() (*http.Response, error) {
	application, _ := c.original.Context().Value(applicationKey).(string)
	if c.route.Callback() && application != "" {
		return c.runFirstAnswer("/webhooks/" + application + "/" + segments(c.path)[2])
	}
	if c.route.Method == http.MethodGet || !c.t.reruns.get(c.route.Major).private {
		return c.runOnce()
	}
	if c.route.creates() { // an earlier run may have used the deferral up
		if err := makePrivate(c.out); err != nil {
			closeBody(c.out)
			return nil, err
		}
	}
	res, err := c.runOnce()
	if succeeded(res, err) {
		c.t.reruns.update(c.route.Major, func(r *rerun) { r.private = false })
	}
	return res, err
}

func makePrivate(req *http.Request) error {
	body, err := readContent(req)
	if err != nil {
		return err
	}
	message := decodeObject(body.payload)
	if message == nil {
		return errNotPrivate
	}
	message["flags"] = body.get("flags").Int() | flagEphemeral
	body.payload, _ = json.Marshal(message) // it was JSON
	setBody(req, body.encode())
	return nil
}

// runFirstAnswer sends the first answer of a repeated run.
func (c *call) runFirstAnswer(webhook string) (*http.Response, error) {
	body, err := readContent(c.out)
	if err != nil {
		return nil, err
	}
	kind := body.get("type").Int()
	body.payload = []byte(body.get("data").Raw)
	a := lateAnswer{call: c, webhook: webhook, message: body, private: body.get("flags").Int()&flagEphemeral != 0}
	a.deferred = kind == answerDeferred && a.private
	key := ParseRoute(http.MethodPost, webhook).Major
	c.t.reruns.update(key, func(r *rerun) { *r = rerun{} })
	res, err := c.runOnce()
	if err != nil {
		return nil, err
	}
	if (kind == answerMessage || a.deferred) && tooLate(res) {
		drain(res) // a failure may take its place
		if failure, err := a.deliver(); failure != nil || err != nil {
			return failure, err
		}
	}
	c.t.reruns.update(key, func(r *rerun) { *r = rerun{original: a.id, private: a.deferred} })
	return res, nil
}

// tooLate reports whether Discord has refused a first answer as it does when there has been one.
func tooLate(res *http.Response) bool {
	if res.StatusCode/100 != 4 {
		return false
	}
	code, _ := errorCode(res)
	return code == CodeAcknowledged || code == CodeUnknownInteraction
}

// lateAnswer is a message or a private deferral that Discord has refused as a first answer.
type lateAnswer struct {
	call              *call
	webhook           string
	message           content
	private, deferred bool
	id                string // of the follow-up, once it is sent
}

// deliver sends the answer as a follow-up, unless the earlier answer does as well. It returns the response only of a
// request that has failed.
func (a *lateAnswer) deliver() (failure *http.Response, err error) {
	const original = "/messages/@original"
	res, shown, err := a.request(http.MethodGet, original, content{})
	if err != nil || res.StatusCode != http.StatusOK && res.StatusCode != http.StatusNotFound {
		return res, err
	}
	if unknownWebhook(res) { // the interaction has expired without any answer
		return nil, nil
	}
	there, flags := res.StatusCode == http.StatusOK, gjson.GetBytes(shown, "flags").Int()
	loading := flags&flagLoading != 0
	exposed := there && a.private && flags&flagEphemeral == 0
	serves := a.deferred || there && !loading && len(a.message.parts) == 0 && shows(shown, a.message.payload)
	if serves && !exposed {
		return nil, nil
	}
	if exposed && loading { // the follow-up would fill in the public deferral, whatever its flags
		res, _, err = a.request(http.MethodPatch, original, content{payload: []byte(publicPlaceholder)})
		if !succeeded(res, err) {
			return res, err
		}
	}
	if a.deferred { // the run needs a private message to edit
		a.message = content{payload: []byte(privatePlaceholder)}
	}
	res, sent, err := a.request(http.MethodPost, "?wait=true", a.message)
	if !succeeded(res, err) {
		return res, err
	}
	a.id = gjson.GetBytes(sent, "id").String()
	return nil, nil
}

// request calls the interaction's webhook as part of the attempt. The response can still be read, from memory.
func (a *lateAnswer) request(method, path string, body content) (*http.Response, []byte, error) {
	ctx := context.WithValue(a.call.original.Context(), safeKey, false) // unlike a first answer, it could act twice
	if method == http.MethodGet {
		ctx = WithObserver(ctx, nil) // the program hasn't asked for it, and users don't see it
	}
	req, err := http.NewRequestWithContext(ctx, method, a.webhook+path, bytes.NewReader(body.encode()))
	if err != nil {
		return nil, nil, Redact(err)
	}
	switch {
	case body.boundary != "":
		req.Header.Set("Content-Type", a.call.out.Header.Get("Content-Type"))
	case body.payload != nil:
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := a.call.t.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxCompared))
	_ = res.Body.Close()
	if err != nil {
		return nil, nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(answer))
	return res, answer, nil
}
