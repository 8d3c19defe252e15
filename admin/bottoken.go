package admin

import (
	"context"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
)

// BotTokens are the bots' Discord tokens in the replicated state, encrypted.
type BotTokens interface {
	// BotToken says whether the cluster has a bot's token.
	BotToken(bot string) api.BotToken
	SetBotToken(ctx context.Context, bot, token string) error
	DropBotToken(ctx context.Context, bot string) error
}

// TokenComparer compares texts with the bots' Discord tokens.
type TokenComparer interface {
	// IsOtherToken reports whether a text is a token of the bot's account, but not the one that the node uses.
	IsOtherToken(bot, text string) bool
}

// botTokenRoutes deal with the bots' Discord tokens.
type botTokenRoutes struct{ BotTokens }

// botOrRemoved is like bot, but the request may also name a removed bot, because a removed bot needs its token before
// it can be added again.
func (q *request) botOrRemoved() (string, error) {
	name := q.URL.Query().Get("bot")
	removed := false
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
	var b wire.BotTokenRequest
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
