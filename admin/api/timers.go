package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/botnode/botnode/admin/internal/wire"
)

// MaxTimerPage is the most timers on a page. The limit is low because the replicated state is locked while a page is
// read, and with a million timers each listed timer takes microseconds. A page also ends once its values reach
// MaxKVPageBytes.
const MaxTimerPage = 1000

// Timer is a function that is to run at a time, and has not begun.
type Timer struct {
	Bot      string `json:"bot"`
	Function string `json:"function"`
	Key      string `json:"key"` // unique among the function's timers
	DueMS    int64  `json:"due_ms"`
	Guild    string `json:"guild_id,omitempty"`
	Channel  string `json:"channel_id,omitempty"`
	// Value is the function's argument, as a JSON string if it isn't valid JSON.
	Value json.RawMessage `json:"value"`
}

// Schedule is an item of GET /v1/schedules: a schedule of the answering node's program.
type Schedule struct {
	Name  string `json:"name"`
	Times string `json:"times"` // "every 5m0s", or a cron expression
	// LastMS is the time of the last run, and NextMS of the next; 0 for none.
	LastMS int64 `json:"last_ms,omitempty"`
	NextMS int64 `json:"next_ms,omitempty"`
	// Running is set while a run has neither succeeded nor been given up.
	Running bool `json:"running,omitempty"`
}

// TimerPage is a page of a bot's timers, ordered by due time.
type TimerPage struct {
	Timers []Timer
	Next   string // cursor of the next page, "" after the last
	Total  int    // number of timers on all pages
}

// Timers returns a page of the bot's timers, only those of function unless that is "": at most
// limit, or the node's maximum if limit is 0. Pass the cursor "" for the first page.
func (c *Client) Timers(ctx context.Context, function, cursor string, limit int) (p TimerPage, err error) {
	q := url.Values{}
	if function != "" {
		q.Set("function", function)
	}
	h, err := c.pageHeader(ctx, "/timers", q, cursor, limit, &p.Timers)
	if err != nil {
		return p, err
	}
	p.Next = h.Get(wire.CursorHeader)
	if p.Total, err = strconv.Atoi(h.Get(wire.TotalHeader)); err != nil {
		return p, fmt.Errorf("can't decode the response from %s: %w", c.BaseURL, err)
	}
	return p, nil
}

// Timer returns a pending timer.
func (c *Client) Timer(ctx context.Context, function, key string) (out Timer, err error) {
	return out, c.get(ctx, timerPath(function, key), nil, &out)
}

// RunTimer fires a timer now.
func (c *Client) RunTimer(ctx context.Context, function, key string) error {
	return c.command(ctx, http.MethodPost, timerPath(function, key)+"/run", nil)
}

// CancelTimer cancels a pending timer.
func (c *Client) CancelTimer(ctx context.Context, function, key string) error {
	return c.command(ctx, http.MethodDelete, timerPath(function, key), nil)
}

func timerPath(function, key string) string {
	return "/timers/" + wire.Segment(function) + "/" + wire.Segment(key)
}
