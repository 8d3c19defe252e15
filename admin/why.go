package admin

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/errs"
)

// maxStories is the most stories in an answer.
const maxStories = 200

// Explainer answers GET /v1/why.
type Explainer interface {
	Why(ctx context.Context, bot string, q api.WhyQuery) (api.Why, error)
}

type whyRoutes struct{ Explainer }

func (r whyRoutes) get(q *request) error {
	err := q.onlyParameters("user", "guild", "channel", "command", "ref", "failed", "since", "limit", "no_text")
	if err != nil {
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
	for name, flag := range map[string]*bool{"failed": &out.Failed, "no_text": &out.NoText} {
		text := values.Get(name)
		if *flag, err = strconv.ParseBool(cmp.Or(text, "false")); err != nil {
			return out, fmt.Errorf("%w: invalid value %q for %s: must be true or false", errs.ErrBadRequest, text, name)
		}
	}
	out.NoText = out.NoText || !q.seesText()
	if values.Get("limit") != "" {
		out.Limit, err = q.limit(maxStories)
	}
	return out, err
}
