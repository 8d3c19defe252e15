package admin

import (
	"context"
	"net/http"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// BotToken says whether the cluster has a bot's Discord token. Nothing shows the
// token itself.
type BotToken struct {
	Bot    string `json:"bot"`
	Sealed bool   `json:"sealed"` // the replicated state has it, encrypted
	// Revision counts the tokens that have been set so far.
	Revision uint64 `json:"revision"`
	Epoch    uint64 `json:"epoch"` // epoch of the cluster secret that encrypts the token
	// Uses says which token the answering node uses: sealed, own or none; damaged if it can't decrypt the sealed one.
	Uses string `json:"uses"`
	// Differs is set if the node has its own token, and that differs from the sealed one.
	Differs bool `json:"differs,omitempty"`
}

// BotTokens are the bots' Discord tokens in the replicated state, encrypted.
type BotTokens interface {
	// BotToken says whether the cluster has a bot's token.
	BotToken(bot string) BotToken
	SetBotToken(ctx context.Context, bot, token string) error
	DropBotToken(ctx context.Context, bot string) error
}

type botTokenRequest struct {
	Token string `json:"token"`
}

// botTokenRoutes deal with the bots' Discord tokens.
type botTokenRoutes struct{ BotTokens }

// botOrRemoved is like bot, but the request may name a removed bot: that needs its token before it comes back.
func (q *request) botOrRemoved() (string, error) {
	name, removed := q.URL.Query().Get("bot"), false
	q.state.View(func(s *fsm.State) { removed = s.Removed(name) })
	if removed {
		return name, nil
	}
	return q.bot()
}

func (r botTokenRoutes) get(q *request) error {
	bot, err := q.botOrRemoved()
	if err != nil {
		return err
	}
	return q.json(r.BotToken(bot))
}

func (r botTokenRoutes) set(q *request) error {
	bot, err := q.botOrRemoved()
	if err != nil {
		return err
	}
	var b botTokenRequest
	if err := q.body(&b); err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.SetBotToken(ctx, bot, strings.TrimPrefix(strings.TrimSpace(b.Token), "Bot ")))
}

func (r botTokenRoutes) drop(q *request) error {
	bot, err := q.botOrRemoved()
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.DropBotToken(ctx, bot))
}

// BotToken says whether the cluster has the bot's token.
func (c *Client) BotToken(ctx context.Context) (out BotToken, err error) {
	return out, c.get(ctx, "/bot-token", nil, &out)
}

// SetBotToken gives the cluster the bot's Discord token, encrypted.
func (c *Client) SetBotToken(ctx context.Context, token string) error {
	return c.command(ctx, http.MethodPost, "/bot-token", botTokenRequest{token})
}

// DropBotToken takes the bot's token out of the cluster.
func (c *Client) DropBotToken(ctx context.Context) error {
	return c.command(ctx, http.MethodDelete, "/bot-token", nil)
}
