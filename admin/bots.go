package admin

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Bots changes which bots the cluster has.
type Bots interface {
	// AddBot creates a bot as this node's settings describe it, even if a bot of that name was removed earlier. It does
	// nothing if the cluster already has the bot.
	AddBot(ctx context.Context, bot string) error
	// RemoveBot removes a bot with all its data. It does nothing if the bot is removed already.
	RemoveBot(ctx context.Context, bot string) error
}

// botRoutes add and remove bots.
type botRoutes struct{ Bots }

func (r botRoutes) add(q *request) error {
	var b wire.AddBotRequest
	if err := q.body(&b); err != nil {
		return err
	}
	if b.Name == "" {
		return fmt.Errorf(`%w: the body must name a bot: {"name":"NAME"}`, errs.ErrBadRequest)
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.AddBot(ctx, b.Name))
}

func (r botRoutes) remove(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.RemoveBot(ctx, q.PathValue("name")))
}

// unholdBots lets the bots of a held cluster run. It serves `botnode unhold`.
func unholdBots(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return err
	}
	out := api.Released{Was: q.state.BotsHeld()}
	if out.Was != "" {
		if _, err := q.state.Command(ctx, &fsm.HoldBots{}); err != nil {
			return err
		}
	}
	return q.json(out)
}

// unlessHeld refuses a request that would wait in vain while the bots are held.
func unlessHeld(serve func(*request) error) func(*request) error {
	return func(q *request) error {
		if why := q.state.BotsHeld(); why != "" {
			return errs.WithHint(fmt.Errorf("%w: the bots are held offline: %s", errs.ErrRefused, why),
				"run `botnode unhold` to start the bots")
		}
		return serve(q)
	}
}
