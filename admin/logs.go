package admin

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/userinput"
)

// maxGrep bounds the bytes of a pattern.
const maxGrep = 1 << 10

// LogReader answers GET /v1/logs.
type LogReader interface {
	// Read gets a query that has either a Cursor, or at least one of Last and Since.
	Read(ctx context.Context, bot string, q api.LogsQuery) (api.Logs, error)
}

type logRoutes struct{ LogReader }

func (r logRoutes) get(q *request) error {
	if err := q.onlyParameters("last", "since", "cursor", "grep"); err != nil {
		return err
	}
	query, err := q.logsQuery()
	if err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	if r.LogReader == nil {
		return fmt.Errorf("%w: this node doesn't serve the output of workers", errs.ErrNotFound)
	}
	logs, err := r.Read(q.Context(), bot, query)
	if err != nil {
		return err
	}
	return q.json(logs)
}

func (q *request) logsQuery() (out api.LogsQuery, err error) {
	values := q.URL.Query()
	out = api.LogsQuery{Cursor: values.Get("cursor"), Grep: values.Get("grep")}
	if len(out.Grep) > maxGrep {
		return out, fmt.Errorf("%w: the pattern of grep is longer than %d bytes", errs.ErrBadRequest, maxGrep)
	}
	if _, err := regexp.Compile(out.Grep); err != nil {
		return out, fmt.Errorf(`%w: grep: %w; put \ before a character that is meant literally`,
			errs.ErrBadRequest, err)
	}
	if text := values.Get("last"); text != "" {
		if out.Last, err = strconv.Atoi(text); err != nil || out.Last < 1 || out.Last > api.MaxLogLines {
			return out, fmt.Errorf("%w: invalid value %q for last: must be between 1 and %d",
				errs.ErrBadRequest, text, api.MaxLogLines)
		}
	}
	if text := values.Get("since"); text != "" {
		if out.Since, err = userinput.Duration(text); err != nil || out.Since <= 0 {
			return out, fmt.Errorf("%w: since=%s is not a positive duration, such as 90m", errs.ErrBadRequest, text)
		}
	}
	hasBeginning := out.Last > 0 || out.Since > 0
	if hasBeginning && out.Cursor != "" {
		return out, fmt.Errorf("%w: cursor can't be combined with last or since", errs.ErrBadRequest)
	}
	if !hasBeginning && out.Cursor == "" {
		out.Last = api.DefaultLogLines
	}
	return out, nil
}
