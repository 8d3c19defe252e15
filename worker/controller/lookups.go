package controller

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/botnode/botnode/discord"
)

// fetchUser asks Discord for a bot's user id. It returns 0 if there is no answer.
func (h *Host) fetchUser(ctx context.Context, bot string) discord.Snowflake {
	trip, base, err := h.o.Backend.REST(bot)
	if err != nil {
		return 0
	}
	var user struct{ ID discord.Snowflake }
	_ = json.Unmarshal(get(ctx, trip, base+"/users/@me"), &user) // the node reports why Discord doesn't answer
	return user.ID
}

// maxObject bounds the answers of Discord that this package reads, in bytes.
const maxObject = 1 << 20

// get returns an object of Discord's API, or nil.
func get(ctx context.Context, trip http.RoundTripper, url string) []byte {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil
	}
	res, err := trip.RoundTrip(req)
	if err != nil {
		return nil
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxObject))
	if err != nil || res.StatusCode != http.StatusOK || !json.Valid(body) {
		return nil
	}
	return body
}
