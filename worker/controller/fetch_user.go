package controller

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/botnode/botnode/discord"
)

// fetchUser asks Discord for the id of a bot's user, which the keys of the bot's copies have to contain. It returns 0
// if Discord doesn't tell.
func (h *Host) fetchUser(ctx context.Context, bot string) discord.Snowflake {
	transport, api, err := h.o.Backend.REST(bot)
	if err != nil {
		return 0
	}
	var user struct{ ID discord.Snowflake }
	// The error is dropped here, because the node reports elsewhere why Discord doesn't answer.
	_ = json.Unmarshal(getJSON(ctx, transport, api+"/users/@me"), &user)
	return user.ID
}

// getJSON returns the body of the response to a GET. It returns nil unless the status is 200 and the body is JSON.
func getJSON(ctx context.Context, transport http.RoundTripper, url string) []byte {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return nil
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBody))
	if err != nil || res.StatusCode != http.StatusOK || !json.Valid(body) {
		return nil
	}
	return body
}
