package api

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/botnode/botnode/admin/internal/wire"
)

// Bots returns the bots.
func (c *Client) Bots(ctx context.Context) (out []Bot, err error) {
	return out, c.get(ctx, "/bots", nil, &out)
}

// AddBot starts a removed bot anew, as the node's settings describe it.
func (c *Client) AddBot(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodPost, "/bots", wire.AddBotRequest{Name: name})
}

// RemoveBot removes a bot with all its data. Only restoring a backup brings the data back.
func (c *Client) RemoveBot(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/bots/"+wire.Segment(name), nil)
}

// BotConfig is a bot's replicated configuration with its revision.
type BotConfig struct {
	Bot      string          `json:"bot"`
	Revision uint64          `json:"revision"`
	Config   json.RawMessage `json:"config"`
}

// Config returns the bot's replicated configuration.
func (c *Client) Config(ctx context.Context) (out BotConfig, err error) {
	return out, c.get(ctx, "/config", nil, &out)
}

// Configure replaces the bot's configuration if its revision is still rev, and
// returns the new revision.
func (c *Client) Configure(ctx context.Context, rev uint64, config json.RawMessage) (uint64, error) {
	body, err := json.Marshal(BotConfig{Revision: rev, Config: config})
	if err != nil {
		return 0, err
	}
	var out BotConfig
	err = c.do(ctx, call{method: http.MethodPut, path: "/v1/config", body: body}, &out)
	return out.Revision, err
}

// BotToken says whether the cluster has a bot's Discord token. No route returns the token itself.
type BotToken struct {
	Bot    string `json:"bot"`
	Sealed bool   `json:"sealed"` // the replicated state has it, encrypted
	// Revision counts the tokens that have been set so far.
	Revision uint64 `json:"revision"`
	Epoch    uint64 `json:"epoch"` // epoch of the cluster secret that encrypts the token
	// Uses says which token the answering node uses: "sealed" (the cluster's), "own" (from the node's settings) or
	// "none". It is "damaged" if the node can't decrypt the cluster's token.
	Uses string `json:"uses"`
	// Differs is set if the node has its own token, and that differs from the sealed one.
	Differs bool `json:"differs,omitempty"`
}

// BotToken says whether the cluster has the bot's token.
func (c *Client) BotToken(ctx context.Context) (out BotToken, err error) {
	return out, c.get(ctx, "/bot-token", nil, &out)
}

// SetBotToken gives the cluster the bot's Discord token, encrypted.
func (c *Client) SetBotToken(ctx context.Context, token string) error {
	return c.command(ctx, http.MethodPost, "/bot-token", wire.BotTokenRequest{Token: token})
}

// DropBotToken takes the bot's token out of the cluster.
func (c *Client) DropBotToken(ctx context.Context) error {
	return c.command(ctx, http.MethodDelete, "/bot-token", nil)
}

// Released is the answer to POST /v1/release.
type Released struct {
	// Was says why the bots were held; "" if they weren't.
	Was string `json:"was"`
}

// ReleaseBots lets the bots of a cluster that is on hold connect to Discord, and run their handlers and timers. It is
// what `botnode unhold` calls, and has nothing to do with the releases of a worker's code.
func (c *Client) ReleaseBots(ctx context.Context) (out Released, err error) {
	return out, c.post(ctx, "/release", struct{}{}, &out)
}
