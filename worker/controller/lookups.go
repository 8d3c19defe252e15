package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// botUser returns the bot's user id, or 0. Programs read it from their token, so a copy's key has it too.
func (s *supervisorConn) botUser(ctx context.Context) (id discord.Snowflake) {
	exists := false
	s.host.o.Backend.View(func(st *fsm.State) {
		if b := st.Bot(s.ref.Bot); b != nil {
			id, exists = cmp.Or(discord.Snowflake(jsonscan.ID(jsonscan.Get(b.Cache().Self(), "id"))), s.user), true
		}
	})
	if id != 0 || !exists {
		return id
	}
	trip, base, err := s.host.o.Backend.REST(s.ref.Bot)
	if err != nil {
		return 0
	}
	// A new bot has no session yet: it waits for the intents that the program asks for.
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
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
