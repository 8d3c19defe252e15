package admin

import (
	"context"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Programs knows the code that this node runs for each bot.
type Programs interface {
	Program(bot string) api.Program
	MeetRequirements(ctx context.Context, bot string) error
}

type programRoutes struct{ Programs }

func (r programRoutes) get(q *request) error {
	if r.Programs == nil {
		return errs.ErrNotFound
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	return q.json(r.Program(bot))
}

func (r programRoutes) meetRequirements(q *request) error {
	if r.Programs == nil {
		return errs.ErrNotFound
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	if err := r.MeetRequirements(ctx, bot); err != nil {
		return err
	}
	return q.json(struct{}{})
}
