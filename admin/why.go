package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/userinput"
)

// maxStories is the most stories in an answer.
const maxStories = 200

// Explainer answers GET /v1/why.
type Explainer interface {
	Why(ctx context.Context, bot string, q api.WhyQuery) (api.Why, error)
}

type whyRoutes struct{ Explainer }

func (r whyRoutes) get(q *request) error {
	if err := q.onlyParameters("user", "guild", "channel", "command", "ref", "failed", "since", "limit"); err != nil {
		return err
	}
	query, err := q.whyQuery()
	if err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	if r.Explainer == nil {
		return fmt.Errorf("%w: this node doesn't keep the event records that `botnode why` shows", errs.ErrNotFound)
	}
	why, err := r.Why(q.Context(), bot, query)
	if err != nil {
		return err
	}
	if q.needs(fsm.AdminOperate) != nil { // as for the events themselves
		for i := range why.Stories {
			why.Stories[i].Text = "" // those that followed are timers, which have none
		}
	}
	return q.json(why)
}

func (q *request) whyQuery() (out api.WhyQuery, err error) {
	values := q.URL.Query()
	out = api.WhyQuery{Command: values.Get("command"), Ref: values.Get("ref")}
	ids := map[string]*discord.Snowflake{"user": &out.User, "guild": &out.Guild, "channel": &out.Channel}
	for name, id := range ids {
		if text := values.Get(name); text != "" {
			if *id, err = discord.ParseSnowflake(text); err != nil || *id == 0 {
				return out, fmt.Errorf("%w: invalid %s id %q", errs.ErrBadRequest, name, text)
			}
		}
	}
	if text := values.Get("since"); text != "" {
		if out.Since, err = userinput.Duration(text); err != nil || out.Since <= 0 {
			return out, fmt.Errorf("%w: since=%s is not a positive duration, such as 90m", errs.ErrBadRequest, text)
		}
	}
	if text := values.Get("failed"); text != "" {
		if out.Failed, err = strconv.ParseBool(text); err != nil {
			return out, fmt.Errorf("%w: invalid value %q for failed: must be true or false", errs.ErrBadRequest, text)
		}
	}
	if values.Get("limit") != "" {
		out.Limit, err = q.limit(maxStories)
	}
	return out, err
}
