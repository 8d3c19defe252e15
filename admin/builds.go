package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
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

// The bounds of a build's trial, which the replicated state keeps.
const (
	maxTrialMS         = 366 * 24 * 60 * 60 * 1000
	maxTrialNamesBytes = 1 << 10
)

func beginTrial(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var body api.BuildTrial
	if err := q.body(&body); err != nil {
		return err
	}
	hasNames := body.Build != "" && len(body.Build)+len(strings.Join(body.Served, " ")) <= maxTrialNamesBytes
	if !hasNames || body.ForMS <= 0 || body.ForMS > maxTrialMS {
		return fmt.Errorf(`%w: the body needs a "build", names of at most 1 KiB in all, and a positive "for_ms" `+
			`of at most a year`, errs.ErrBadRequest)
	}
	now := time.Now().UnixMilli()
	trial := fsm.Trial{
		Release: fsm.BuildNumber(body.Build), Build: body.Build, Served: body.Served,
		Began: now, Ends: now + body.ForMS,
	}
	_, err = q.change(func(s *fsm.State) (fsm.Command, error) {
		if b := s.Bot(bot); b != nil {
			trial.Rev = b.Trial.Rev
		}
		return &fsm.PutTrial{Bot: bot, Trial: trial}, nil
	})
	return q.done(err)
}
