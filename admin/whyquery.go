package admin

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// maxStories is the most stories in an answer.
const maxStories = 200

// WhyQuery selects events. An event matches if it has all that is set.
type WhyQuery struct {
	User, Guild, Channel discord.Snowflake
	// Command is a command's path, such as "tag create", or a component's custom id.
	Command string
	// Ref is a link to a message or a channel, the error id in a failed command's reply, a position in the journal
	// such as a dead letter's, or the id of a guild, channel, user or message.
	Ref string
	// Failed leaves out the stories in which nothing went wrong.
	Failed bool
	// Since is how far to look back; 0 for a day, or for all that is kept if one event is named.
	Since time.Duration
	// Limit is the most stories to return; 0 for 20.
	Limit int
}

// Explainer answers GET /v1/why.
type Explainer interface {
	Why(ctx context.Context, bot string, q WhyQuery) (Why, error)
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
		return fmt.Errorf("%w: this node keeps no stories", ErrNotFound)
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

func (q *request) whyQuery() (out WhyQuery, err error) {
	values := q.URL.Query()
	out = WhyQuery{Command: values.Get("command"), Ref: values.Get("ref")}
	for name, id := range out.ids() {
		if text := values.Get(name); text != "" {
			if *id, err = discord.ParseSnowflake(text); err != nil || *id == 0 {
				return out, fmt.Errorf("%w: invalid %s id %q", ErrBadRequest, name, text)
			}
		}
	}
	if text := values.Get("since"); text != "" {
		if out.Since, err = time.ParseDuration(text); err != nil || out.Since <= 0 {
			return out, fmt.Errorf("%w: since=%s is not a positive duration, such as 90m", ErrBadRequest, text)
		}
	}
	if text := values.Get("failed"); text != "" {
		if out.Failed, err = strconv.ParseBool(text); err != nil {
			return out, fmt.Errorf("%w: failed=%s is neither true nor false", ErrBadRequest, text)
		}
	}
	if values.Get("limit") != "" {
		out.Limit, err = q.limit(maxStories)
	}
	return out, err
}

// ids returns the query's ids by the names of their parameters.
func (q *WhyQuery) ids() map[string]*discord.Snowflake {
	return map[string]*discord.Snowflake{"user": &q.User, "guild": &q.Guild, "channel": &q.Channel}
}

// Why returns what became of the bot's events that match q.
func (c *Client) Why(ctx context.Context, q WhyQuery) (out Why, err error) {
	values := url.Values{}
	set := func(name, value string, given bool) {
		if given {
			values.Set(name, value)
		}
	}
	for name, id := range q.ids() {
		set(name, id.String(), *id != 0)
	}
	set("command", q.Command, q.Command != "")
	set("failed", "true", q.Failed)
	set("ref", q.Ref, q.Ref != "")
	set("since", q.Since.String(), q.Since != 0)
	set("limit", strconv.Itoa(q.Limit), q.Limit != 0)
	return out, c.get(ctx, "/why", values, &out)
}
