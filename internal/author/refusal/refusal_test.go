package refusal

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
)

func answer(path string, status int, code disgorest.JSONErrorCode) error {
	return &disgorest.Error{
		Request:  httptest.NewRequest(http.MethodPost, "/api/v10"+path, nil),
		Response: &http.Response{StatusCode: status}, Code: code, Message: "no",
	}
}

func TestKinds(t *testing.T) {
	const messages = "/channels/1/messages"
	closed, down := answer(messages, 403, 50007), answer(messages, 502, 0)
	for name, c := range map[string]struct {
		err  error
		want Kind
	}{
		"no error":                 {nil, Temporary},
		"a database":               {errors.New("down"), Temporary},
		"an outage":                {down, Temporary},
		"slow mode":                {answer(messages, 429, 20016), Denied},
		"a rate limit":             {answer(messages, 429, 20028), Temporary},
		"the bot's token":          {answer(messages, 401, 0), Temporary},
		"a web page":               {&disgorest.Error{Response: &http.Response{StatusCode: 403}}, Temporary},
		"too many DMs":             {answer("/users/@me/channels", 400, 40003), Temporary},
		"a fresh interaction":      {answer("/webhooks/1/t/messages/@original", 404, 10015), Temporary},
		"a deleted webhook":        {answer("/webhooks/1/t", 404, 10015), Denied},
		"the same, unsent":         {&url.Error{Err: rest.ErrWebhookGone}, Denied},
		"an expired token":         {answer("/webhooks/1/t/messages/@original", 401, 50027), Denied},
		"closed DMs":               {closed, Denied},
		"a deleted channel":        {answer(messages, 404, 10003), Denied},
		"an archived thread":       {answer(messages, 400, 50083), Denied},
		"500 channels":             {answer("/guilds/1/channels", 400, 30013), Denied},
		"an invalid body":          {answer(messages, 400, 50035), Mistake},
		"wrapped":                  {fmt.Errorf("remind: %w", closed), Denied},
		"wrapped with a sentinel":  {fmt.Errorf("%w: %w", errors.ErrUnsupported, closed), Denied},
		"joined with another":      {errors.Join(closed, closed), Denied},
		"joined with an outage":    {errors.Join(closed, down), Temporary},
		"joined with invalid body": {errors.Join(closed, answer(messages, 400, 50035)), Mistake},
	} {
		if got := Of(c.err); got != c.want {
			t.Errorf("%s: kind %d, want %d", name, got, c.want)
		}
	}
}
