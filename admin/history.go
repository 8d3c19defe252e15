package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// History tells what the nodes have done, and what they will do by schedule.
type History interface {
	// Timeline returns the happenings of an Overview.
	Timeline(ctx context.Context) []api.Happening
	// Series returns the counts of a bot, or of one of its handlers unless that is "". span is an hour or a day.
	Series(ctx context.Context, bot, handler string, span time.Duration) api.Series
	// Schedules returns the schedules of a bot's program on this node.
	Schedules(bot string) []api.Schedule
}

// historyRoutes serve a History.
type historyRoutes struct{ History }

// spans are the values of ?span=.
var spans = map[string]time.Duration{"": time.Hour, "hour": time.Hour, "day": 24 * time.Hour}

func (h historyRoutes) series(q *request) error {
	if err := q.onlyParameters("handler", "span"); err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	query := q.URL.Query()
	span, ok := spans[query.Get("span")]
	if !ok {
		return fmt.Errorf("%w: invalid span %q: must be hour or day", errs.ErrBadRequest, query.Get("span"))
	}
	return q.json(h.Series(q.Context(), bot, query.Get("handler"), span))
}

func (h historyRoutes) schedules(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	return q.json(append([]api.Schedule{}, h.Schedules(bot)...))
}
