package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// maxGrep bounds the bytes of a pattern.
	maxGrep = 1 << 10
	// maxLogTimeMS keeps a time within what nanoseconds can express. It is in the year 2255.
	maxLogTimeMS = 9_000_000_000_000
)

// LogReader answers GET /v1/logs.
type LogReader interface {
	// Read gets a query that has either a Cursor, or at least one of Last, Since and FromMS.
	Read(ctx context.Context, bot string, q api.LogsQuery) (api.Logs, error)
}

type logRoutes struct{ LogReader }

func (r logRoutes) get(q *request) error {
	err := q.onlyParameters("last", "since", "from_ms", "until_ms", "cursor", "grep", "before", "after")
	if err != nil {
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
	err = cmp.Or(
		readNumber(values, "last", &out.Last, 1, api.MaxLogLines),
		readNumber(values, "from_ms", &out.FromMS, 1, maxLogTimeMS),
		readNumber(values, "until_ms", &out.UntilMS, 1, maxLogTimeMS),
		readNumber(values, "before", &out.Before, 0, api.MaxLogContext),
		readNumber(values, "after", &out.After, 0, api.MaxLogContext))
	if err != nil {
		return out, err
	}
	if text := values.Get("since"); text != "" {
		if out.Since, err = userinput.Duration(text); err != nil || out.Since <= 0 {
			return out, fmt.Errorf("%w: since=%s is not a positive duration, such as 90m", errs.ErrBadRequest, text)
		}
	}
	hasBeginning := out.Last > 0 || out.Since > 0 || out.FromMS > 0
	if hasBeginning && out.Cursor != "" {
		return out, fmt.Errorf("%w: cursor can't be combined with last, since or from_ms", errs.ErrBadRequest)
	}
	if !hasBeginning && out.Cursor == "" {
		out.Last = api.DefaultLogLines
	}
	return out, nil
}

// readNumber stores a parameter in to, if it is given.
func readNumber[N int | int64](values url.Values, name string, to *N, least, most int64) error {
	text := values.Get(name)
	if text == "" {
		return nil
	}
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < least || number > most {
		return fmt.Errorf("%w: invalid value %q for %s: must be between %d and %d",
			errs.ErrBadRequest, text, name, least, most)
	}
	*to = N(number)
	return nil
}
