package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Placer moves shards to where an operator wants them.
type Placer interface {
	// MoveShard makes a planned move of a shard, pins it, and returns when the new owner has it. If
	// to is "", it removes the pin, so that the cluster may place the shard again.
	MoveShard(ctx context.Context, bot string, index int, to string) error
	// Takeover is MoveShard for all shards of a bot.
	Takeover(ctx context.Context, bot, to string) error
}

// placementRoutes move shards.
type placementRoutes struct{ Placer }

func (r placementRoutes) move(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	index, err := strconv.Atoi(q.PathValue("id"))
	if err != nil {
		return fmt.Errorf("%w: shard %q is not a number", errs.ErrBadRequest, q.PathValue("id"))
	}
	to, err := q.target(true)
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.MoveShard(ctx, bot, index, to))
}

func (r placementRoutes) takeover(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	to, err := q.target(true)
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.Takeover(ctx, bot, to))
}

// target returns the node that the request's body names, or "". required is set by the routes that move shards: their
// body has to name a node, or else ask to unpin the shards.
func (q *request) target(required bool) (string, error) {
	var t wire.Target
	if err := q.body(&t); err != nil {
		return "", err
	}
	if t.To == "" && required && !t.Release {
		return "", fmt.Errorf(`%w: the body must name a node: {"to":"ID"}`, errs.ErrBadRequest)
	}
	mayUnpin := required && t.To == ""
	if t.Release && !mayUnpin {
		return "", fmt.Errorf(
			"%w: \"release\" (unpin) is valid only when moving a shard, and can't be combined with \"to\"",
			errs.ErrBadRequest)
	}
	return t.To, nil
}
