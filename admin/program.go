package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Programs knows the code that this node runs for each bot.
type Programs interface {
	Program(bot string) api.Program
	MeetRequirements(ctx context.Context, bot string) error
	NewErrors(bot string, trial time.Duration, served []string) []api.NewError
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

func (r programRoutes) newErrors(q *request) error {
	if r.Programs == nil {
		return errs.ErrNotFound
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	query := q.URL.Query()
	trial, err := time.ParseDuration(query.Get("trial"))
	if err != nil || trial < 0 {
		return fmt.Errorf("%w: invalid trial %q: must be a duration such as 1m", errs.ErrBadRequest, query.Get("trial"))
	}
	return q.json(r.NewErrors(bot, trial, query["served"]))
}
