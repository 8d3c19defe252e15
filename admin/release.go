package admin

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// Released is the answer to POST /v1/release.
type Released struct {
	// Was says why the bots were held; "" if they weren't.
	Was string `json:"was"`
}

// release lets the bots of a held cluster run.
func release(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return err
	}
	out := Released{Was: q.state.BotsHeld()}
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
			return WithHint(fmt.Errorf("%w: the bots are held: %s", ErrRefused, why), "`botnode release` lets them run")
		}
		return serve(q)
	}
}

// ReleaseBots lets the bots of a held cluster connect to Discord, and run their handlers and timers.
func (c *Client) ReleaseBots(ctx context.Context) (out Released, err error) {
	return out, c.post(ctx, "/release", struct{}{}, &out)
}
