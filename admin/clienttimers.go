package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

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
	p.Next = h.Get(cursorHeader)
	if p.Total, err = strconv.Atoi(h.Get(totalHeader)); err != nil {
		return p, fmt.Errorf("the answer of %s can't be read: %w", c.BaseURL, err)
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
	return "/timers/" + segment(function) + "/" + segment(key)
}
