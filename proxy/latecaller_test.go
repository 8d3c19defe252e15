package proxy

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/worker/link"
)

// caller answers an interaction through a node.
type caller struct {
	node        *bedNode
	token       string
	pos         uint64 // of the event that its requests name
	idempotency string
	in          *sim.Interacted
	urlEncodes  bool // it sends JSON in a URL-encoded form, as py-cord does
}

func (c caller) webhook() string  { return "/webhooks/99/" + c.in.Token }
func (c caller) original() string { return c.webhook() + "/messages/%40original" }
func (c caller) callback() string {
	return fmt.Sprintf("/interactions/%d/%s/callback", c.in.ID, c.in.Token)
}

// answer takes steps such as reply:text, which are private in parentheses. It returns the last response.
func (c caller) answer(steps string) gjson.Result {
	c.node.t.Helper()
	status, body := c.try(steps)
	if status/100 != 2 {
		c.node.t.Fatalf("%s: %d %s", steps, status, body.Raw)
	}
	return body
}

func (c caller) wantRefused(steps string, code int64) {
	c.node.t.Helper()
	if status, body := c.try(steps); status/100 == 2 || body.Get("code").Int() != code {
		c.node.t.Errorf("%s: %d %s, want the code %d", steps, status, body.Raw, code)
	}
}

// try stops at the first failure.
func (c caller) try(steps string) (status int, body gjson.Result) {
	for step := range strings.FieldsSeq(steps) {
		status, body = c.step(step)
		if status/100 != 2 {
			break
		}
	}
	return status, body
}

// specialPosts are the texts that stand for more than a content.
var specialPosts = map[string]struct {
	fields string
	flags  int
}{
	"file":   {fields: `"attachments":[{"id":0}]`},
	"tts":    {fields: `"content":"tts","tts":true`},
	"silent": {flags: 1 << 12},
	"v2":     {fields: `"components":[{"type":10,"content":"v2"}]`, flags: 1 << 15},
	"poll":   {fields: `"poll":{"question":{"text":"poll"},"answers":[{"poll_media":{"text":"a"}}],"duration":1}`},
	"menu": {fields: `"content":"menu",` +
		`"components":[{"type":1,"components":[{"type":2,"custom_id":"x","label":"x","style":1}]}]`},
	"form": {fields: `"custom_id":"f","title":"f",` +
		`"components":[{"type":1,"components":[{"type":4,"custom_id":"i","label":"i","style":1}]}]`},
}

func (c caller) step(step string) (int, gjson.Result) {
	verb, text, _ := strings.Cut(strings.Trim(step, "()"), ":")
	special := specialPosts[text]
	data := fmt.Sprintf(`{%s,"flags":%d}`, cmp.Or(special.fields, fmt.Sprintf(`"content":%q`, text)),
		special.flags|strings.Count(step, "(")*postPrivate)
	switch verb {
	case "follow":
		return c.call("POST", c.webhook()+"?wait=true", data)
	case "edit":
		return c.call("PATCH", c.original(), data)
	case "get", "delete":
		return c.call(strings.ToUpper(verb), c.original(), "")
	}
	kind := map[string]int{"reply": 4, "defer": 5, "ack": 6, "update": 7, "choices": 8, "open": 9, "launch": 12}[verb]
	return c.call("POST", c.callback()+"?with_response=true", fmt.Sprintf(`{"type":%d,"data":%s}`, kind, data))
}

// call adds a file to a message with attachments. The status is 0 if no response comes.
func (c caller) call(method, route, body string) (int, gjson.Result) {
	kind := "application/json"
	if strings.Contains(body, `"attachments"`) {
		const part = "--b\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n"
		kind = "multipart/form-data; boundary=b"
		body = fmt.Sprintf(part+part+"--b--\r\n", `"files[0]"; filename="file"`, "data", "payload_json", body)
	} else if c.urlEncodes && body != "" {
		kind = "application/x-www-form-urlencoded"
		body = url.Values{"payload_json": {body}}.Encode()
	}
	return c.send(method, route, kind, body)
}

func (c caller) send(method, route, kind, body string) (int, gjson.Result) {
	address := "http://" + c.node.server.Addr().String() + "/api/v10" + route
	req, _ := http.NewRequestWithContext(c.node.t.Context(), method, address, strings.NewReader(body))
	req.Header.Set("Content-Type", kind)
	if c.token != "" {
		req.Header.Set("Authorization", "Bot "+c.token)
		req.Header.Set(link.HeaderEvent, fmt.Sprint(c.pos))
	}
	if c.idempotency != "" {
		req.Header.Set("Botnode-Idempotency-Key", c.idempotency)
	}
	res, err := c.node.http.Do(req)
	if err != nil {
		return 0, gjson.Result{}
	}
	defer func() { _ = res.Body.Close() }()
	raw, _ := io.ReadAll(res.Body)
	return res.StatusCode, gjson.ParseBytes(raw)
}
