package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/errpattern"
	"github.com/botnode/botnode/internal/errs"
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

// errors lists the timeline's warnings by cause, the newest first. ?bot= leaves out those of other bots, and ?handler=
// all but a handler's.
func (h historyRoutes) errors(q *request) error {
	if err := q.onlyParameters("handler"); err != nil {
		return err
	}
	bot, handler := q.URL.Query().Get("bot"), q.URL.Query().Get("handler")
	if bot != "" && !slices.Contains(q.botNames(), bot) {
		return q.unknownBot(bot)
	}
	return q.json(errorGroups(slices.DeleteFunc(h.Timeline(q.Context()), func(w api.Happening) bool {
		ofOtherBot := bot != "" && w.Bot != "" && w.Bot != bot
		return w.Kind != api.HappenedWarning || ofOtherBot || handler != "" && w.Handler != handler
	})))
}

// errorGroups groups warnings, of which the newest come first.
func errorGroups(warnings []api.Happening) []api.ErrorGroup {
	groups := []api.ErrorGroup{}
	for _, w := range warnings {
		why := errpattern.Of(w.Error)
		id := groupID(w.Bot, w.Code, errpattern.Of(w.Message), w.Handler, why)
		i := slices.IndexFunc(groups, func(g api.ErrorGroup) bool { return g.ID == id })
		if i < 0 {
			i = len(groups)
			groups = append(groups, api.ErrorGroup{ID: id, Cause: why, Latest: w})
		}
		g := &groups[i]
		g.Count += w.Times
		if at, has := slices.BinarySearch(g.Nodes, w.Node); !has {
			g.Nodes = slices.Insert(g.Nodes, at, w.Node)
		}
	}
	return groups
}
