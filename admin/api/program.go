package api

import "context"

// Program describes the code that a node runs for a bot.
type Program struct {
	// InGo says that the node is the bot's own binary, made with the Go framework, and that the bot has no worker.
	InGo bool `json:"in_go"`
}

// Program describes the code that the node runs for the bot.
func (c *Client) Program(ctx context.Context) (out Program, err error) {
	return out, c.get(ctx, "/program", nil, &out)
}

// MeetRequirements adds the intents and the caches that the node's program asks for to the bot's configuration. It
// returns when all sessions have those intents, and is refused if Discord doesn't allow one.
func (c *Client) MeetRequirements(ctx context.Context) error {
	return c.post(ctx, "/program/requirements", struct{}{}, nil)
}
