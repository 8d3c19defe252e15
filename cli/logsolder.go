package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// clockMargin is how much earlier an older node is asked to begin. It takes only an age, which it counts back from its
// own clock.
const clockMargin = time.Hour

// getPage asks a node for a page. A node of an earlier version refuses dates and context, and is then asked without.
func (r *logsRun) getPage(ctx context.Context, c *api.Client, q api.LogsQuery) (api.Logs, error) {
	if !r.isNodeOlder {
		page, err := c.Logs(ctx, q)
		if !errors.Is(err, errs.ErrBadRequest) || !strings.Contains(err.Error(), "unknown query parameter") {
			return page, err
		}
		if q.Last > 0 && q.UntilMS > 0 {
			return page, errs.WithHint(
				fmt.Errorf("%w: the node's botnode is too old to count lines back from --until", errs.ErrRefused),
				"use --since with --until, and no -n; or upgrade all nodes")
		}
		r.isNodeOlder = true
		r.warnf("the node's botnode is too old to show context, or to say whether lines were dropped; " +
			"upgrade all nodes for that\n")
	}
	return r.getOlderPage(ctx, c, q)
}

// getOlderPage asks for more than the query's times, and leaves the rest out here.
func (r *logsRun) getOlderPage(ctx context.Context, c *api.Client, q api.LogsQuery) (api.Logs, error) {
	older := api.LogsQuery{Last: q.Last, Since: q.Since, Cursor: q.Cursor, Grep: q.Grep}
	if q.FromMS > 0 {
		older.Since = time.Since(time.UnixMilli(q.FromMS)) + clockMargin
	}
	page, err := c.Logs(ctx, older)
	isLater := func(l api.LogLine) bool { return q.UntilMS > 0 && l.AtMS > q.UntilMS }
	if slices.ContainsFunc(page.Lines, isLater) {
		page.More = false
	}
	isOutside := func(l api.LogLine) bool { return l.AtMS < r.query.FromMS || isLater(l) }
	page.Lines = slices.DeleteFunc(page.Lines, isOutside)
	return page, err
}
