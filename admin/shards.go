package admin

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Sessions starts and ends shards' sessions at Discord at an operator's request.
type Sessions interface {
	// DisconnectShard takes a shard off Discord without ending its session, waits up to drain for
	// its events to be handled, and returns what is needed to resume the session. A shard that is
	// already disconnected gets the same answer.
	DisconnectShard(ctx context.Context, bot string, index int, drain time.Duration) (api.Resume, error)
	// ConnectShard connects a shard that is disconnected or not known yet. It returns the shard once it is ready, or
	// its current state after a timeout. With req.Check it only reports whether the request would be rejected.
	ConnectShard(ctx context.Context, bot string, index int, req api.ConnectRequest) (api.Shard, error)
	// RenewShard starts a new session for a shard. It returns the shard once it is ready, or its
	// current state after a timeout. A connected shard keeps its old session until the new one has
	// taken over; otherwise the bot loses what Discord sends in between.
	RenewShard(ctx context.Context, bot string, index int) (api.Shard, error)
	// Reshard raises a running bot's shard count. It returns the cost, or the progress if
	// resharding is already under way.
	Reshard(ctx context.Context, bot string, req api.ReshardRequest) (api.Reshard, error)
	// ImportShard loads the guilds of a shard that isn't connected yet into the caches.
	ImportShard(ctx context.Context, bot string, index, of int, evs []fsm.Imported) error
}

// How long a disconnect waits for handlers: by default, and at most.
const (
	defaultDrain = 20 * time.Second
	maxDrain     = 40 * time.Second
)

func (q *request) shardID() (int, error) {
	index, err := strconv.Atoi(q.PathValue("id"))
	if err != nil || index < 0 || index >= fsm.MaxShards {
		return 0, fmt.Errorf("%w: invalid shard number %q", errs.ErrBadRequest, q.PathValue("id"))
	}
	return index, nil
}

// shard returns the bot and the number of the shard that a request is about.
func (q *request) shard() (bot string, index int, err error) {
	if bot, err = q.bot(); err != nil {
		return "", 0, err
	}
	index, err = q.shardID()
	return bot, index, err
}

// sessionRoutes begin and end the sessions of shards.
type sessionRoutes struct{ Sessions }

func (r sessionRoutes) disconnect(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	var body api.DisconnectRequest
	if err := q.body(&body); err != nil {
		return err
	}
	drain := defaultDrain
	if body.DrainMS != nil {
		drain = time.Duration(*body.DrainMS) * time.Millisecond
	}
	if drain < 0 || drain > maxDrain {
		return fmt.Errorf("%w: drain_ms must be between 0 and %d", errs.ErrBadRequest, maxDrain.Milliseconds())
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.DisconnectShard(ctx, bot, index, drain)
	if err != nil {
		return err
	}
	return q.json(out)
}

func (r sessionRoutes) connect(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	var body api.ConnectRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if err := checkConnect(&body, bot, index); err != nil {
		return err
	}
	if body.Resume != nil { // the bot's token is sent to the address in Resume
		if err := q.needs(fsm.AdminAll); err != nil {
			return err
		}
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.ConnectShard(ctx, bot, index, body)
	if err != nil {
		return err
	}
	return q.json(out)
}

func (r sessionRoutes) renew(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.RenewShard(ctx, bot, index)
	if err != nil {
		return err
	}
	return q.json(out)
}

// checkConnect validates a request without consulting the cluster. It fills in Of from Resume.
func checkConnect(c *api.ConnectRequest, bot string, index int) error {
	if c.Of < 0 || c.Of > fsm.MaxShards {
		return fmt.Errorf("%w: shard count must be between 1 and %d", errs.ErrBadRequest, fsm.MaxShards)
	}
	if c.Resume == nil {
		return nil
	}
	r := c.Resume
	totalInRange := r.Total >= 1 && r.Total <= fsm.MaxShards
	totalDiffers := c.Of != 0 && c.Of != r.Total
	switch {
	case r.Schema != 1:
		return errs.WithHint(fmt.Errorf("%w: the resume data has unsupported schema version %d",
			errs.ErrBadRequest, r.Schema),
			"pass the output of `botnode shard disconnect`")
	case r.SessionID == "" || r.Seq < 1:
		return errs.WithHint(
			fmt.Errorf("%w: can't resume: the shard had no session when it was disconnected", errs.ErrBadRequest),
			"to start a new session instead, run `botnode shard connect` without --resume")
	case r.Bot != bot:
		return errs.WithHint(fmt.Errorf("%w: the resume data is for bot %q, not %q", errs.ErrRefused, r.Bot, bot),
			"give the bot the same name in both clusters: the name is part of each event's id")
	case r.Shard != index:
		return fmt.Errorf("%w: the resume data is for shard %d, not %d", errs.ErrRefused, r.Shard, index)
	case !totalInRange || totalDiffers:
		return fmt.Errorf("%w: the session was started with a shard count of %d, not %d",
			errs.ErrRefused, r.Total, c.Of)
	case len(r.User) > 0 && jsonscan.ID(jsonscan.Get(r.User, "id")) == 0:
		return fmt.Errorf("%w: the resume data has no valid user id for the bot", errs.ErrBadRequest)
	}
	c.Of = r.Total
	return nil
}

func (r sessionRoutes) reshard(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var body api.ReshardRequest
	if err := q.body(&body); err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.Reshard(ctx, bot, body)
	if err != nil {
		return err
	}
	return q.json(out)
}
