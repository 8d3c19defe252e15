package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Builds serves the command that deploys a bot in Go.
type Builds interface {
	// MarkOutdated sets whether a node has missed a change of its program.
	MarkOutdated(ctx context.Context, id string, on bool) error
	// NewErrors returns the errors that speak against this node's build, whose trial has lasted that long.
	NewErrors(bot string, trial time.Duration, served []string) []api.NewError
}

type buildRoutes struct{ Builds }

func (r buildRoutes) markOutdated(on bool) func(*request) error {
	return func(q *request) error {
		ctx, cancel := q.command()
		defer cancel()
		return q.done(r.MarkOutdated(ctx, q.PathValue("id"), on))
	}
}

func (r buildRoutes) newErrors(q *request) error {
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
