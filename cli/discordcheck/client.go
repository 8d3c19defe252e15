package discordcheck

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
)

// maxResponse bounds the body of a response, in bytes.
const maxResponse = 1 << 20

// object is a JSON object in a request.
type object = map[string]any

// refusal is a response that says that the request was wrong, and had no effect.
type refusal struct{ status, code int }

func (r refusal) Error() string { return fmt.Sprintf("status %d, code %d", r.status, r.code) }

// refusalOf returns the refusal in err, or zeros.
func refusalOf(err error) refusal {
	r, _ := errors.AsType[refusal](err)
	return r
}

// client sends requests within Discord's rate limits, and keeps track of the messages that they create.
type client struct {
	base          string
	transport     *rest.RoundTripper
	sent, limited atomic.Int64
	created       []string // paths of messages
	untracked     error    // why a message may exist that isn't in created
}

func newClient(o Options) (c *client, err error) {
	c = &client{base: o.API}
	c.transport, err = rest.New(rest.Options{
		BaseURL: o.API, Token: func() string { return o.Token }, Dial: o.Dial, UserAgent: discord.UserAgent(o.Version),
		OnAnswer: func(status int, _, _ time.Duration) {
			c.sent.Add(1)
			if status == http.StatusTooManyRequests {
				c.limited.Add(1)
			}
		},
	})
	return c, err
}

// do sends a request, and returns the body of a successful response. A POST is finished even if ctx ends, because the
// response has the id that is needed to delete the created message.
func (c *client) do(ctx context.Context, method, path string, body object) (res gjson.Result, err error) {
	if err := ctx.Err(); err != nil {
		return res, err
	}
	if method == http.MethodPost {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var payload []byte
	if body != nil {
		payload, _ = json.Marshal(body) // plain values
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(payload))
	if err != nil {
		return res, rest.Redact(err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if res, err = c.roundTrip(req); err != nil {
		return res, fmt.Errorf("%s %s: %w", method, rest.ParseRoute(method, req.URL.Path).Template, err)
	}
	return res, nil
}

func (c *client) roundTrip(req *http.Request) (gjson.Result, error) {
	res, err := c.transport.RoundTrip(req)
	if err != nil {
		return gjson.Result{}, err
	}
	defer func() { _ = res.Body.Close() }()
	raw, err := io.ReadAll(io.LimitReader(res.Body, maxResponse))
	body := gjson.ParseBytes(raw)
	switch status := res.StatusCode; {
	case status/100 == 2:
		return body, err
	case status/100 == 4 && status != http.StatusTooManyRequests:
		return body, refusal{status, int(body.Get("code").Int())}
	default:
		return body, fmt.Errorf("status %d", status)
	}
}

// create posts a message to path. parent is the channel or webhook through which it can be deleted.
func (c *client) create(ctx context.Context, parent, path string, body object) (gjson.Result, error) {
	m, err := c.do(ctx, http.MethodPost, path, body)
	switch {
	case err == nil:
		c.track(parent + "/messages/" + m.Get("id").Str)
	case !is[refusal](err) && !errors.Is(err, context.Canceled):
		c.untracked = err
	}
	return m, err
}

func (c *client) track(path string) {
	if !slices.Contains(c.created, path) {
		c.created = append(c.created, path)
	}
}

// deleteCreated tries to delete every message, and returns the first error.
func (c *client) deleteCreated(ctx context.Context) (first error) {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	for _, path := range slices.Backward(c.created) {
		if _, err := c.do(ctx, http.MethodDelete, path, nil); refusalOf(err).status != http.StatusNotFound {
			first = cmp.Or(first, err)
		}
	}
	return cmp.Or(first, c.untracked)
}
