package restclient

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
)

// Send sends a text to a channel. It builds the request itself, which is cheaper than going through disgo's client.
func (c *RunClient) Send(channel discord.Snowflake, content string) error {
	trip, api, err := c.Transport()
	if err != nil {
		return err
	}
	body, err := json.Marshal(struct {
		Content string `json:"content"`
	}{content})
	if err != nil {
		return err
	}
	url := api + "/channels/" + channel.String() + "/messages"
	req, err := http.NewRequestWithContext(c.Observed(c.Context), http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if err := c.BeforeRequest(); err != nil {
		return err
	}
	res, err := c.roundTrip(trip, req)
	if err != nil {
		return rest.Redact(err)
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode/100 != 2 {
		return refused(req, body, res)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

// refused returns the error that disgo's client would return for this error response.
func refused(req *http.Request, body []byte, res *http.Response) error {
	answer, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	if err != nil {
		return err
	}
	e := &disgorest.Error{Request: req, RqBody: body, Response: res, RsBody: answer}
	_ = json.Unmarshal(answer, e) // a proxy in front of the API may answer with a web page instead
	return e
}
