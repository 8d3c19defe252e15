package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/botnode/botnode/admin/internal/wire"
)

// MaxDeadLetterPage is how many dead letters are listed at a time.
const MaxDeadLetterPage = 10_000

// DeadLetter is an event that was given up.
type DeadLetter struct {
	Pos      uint64   `json:"pos"`
	Bot      string   `json:"bot"`
	Shard    int      `json:"shard"`
	Type     string   `json:"type"`
	Handlers []string `json:"handlers"`
	Attempts int      `json:"attempts"`
	Error    string   `json:"error"`
	AtMS     int64    `json:"at_ms"`
	// Refused means that a guild or a user has caused it. It is dropped within three days.
	Refused bool `json:"refused,omitempty"`
	// Group is the ID of its DeadLetterGroup.
	Group string `json:"group,omitempty"`
	// Guild, Channel, User and Message are "" where the event has none. Message is an interaction's id, too.
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	Message string `json:"message_id,omitempty"`
}

// DeadLetterDetail is the answer to GET /v1/dead-letters/{pos}.
type DeadLetterDetail struct {
	DeadLetter
	// Payload is the event's data. It takes the right operator, like GET /v1/events.
	Payload json.RawMessage `json:"payload,omitempty"`
}

// DeadLetterGroup is an item of GET /v1/dead-letters/groups: the dead letters that the same handlers gave up for the
// same cause.
type DeadLetterGroup struct {
	ID      string     `json:"id"`
	Cause   string     `json:"cause"` // as in ErrorGroup
	Count   int        `json:"count"`
	FirstMS int64      `json:"first_ms"` // when the oldest of their events was read
	Latest  DeadLetter `json:"latest"`
}

// DeadLetterCounts is the answer to POST /v1/dead-letters/retry and /v1/dead-letters/drop.
type DeadLetterCounts struct {
	Done int `json:"done"`
	// Shared counts the letters that weren't dropped by handler, because other handlers gave them up too.
	Shared int `json:"shared,omitempty"`
	// OfWorker counts a worker's letters, which can't be retried.
	OfWorker int `json:"of_worker,omitempty"`
}

// DeadLetters returns all of the bot's dead letters. Use DeadLetterPage if there may be many.
func (c *Client) DeadLetters(ctx context.Context) ([]DeadLetter, error) {
	all := []DeadLetter{}
	for from := uint64(0); ; {
		page, next, err := c.DeadLetterPage(ctx, "", from)
		all = append(all, page...)
		if err != nil || next == 0 {
			return all, err
		}
		from = next
	}
}

// DeadLettersFrom returns at most limit of the bot's dead letters, from a position on.
func (c *Client) DeadLettersFrom(ctx context.Context, pos uint64, limit int) (out []DeadLetter, err error) {
	q := url.Values{"from": {wire.Number(pos)}, "limit": {strconv.Itoa(limit)}}
	return out, c.get(ctx, "/dead-letters", q, &out)
}

// DeadLetterPage returns a page of the bot's dead letters starting at from, and the position of the next page, or 0
// at the end. A page may be empty before the end. If handler is set, only that handler's dead letters are returned.
func (c *Client) DeadLetterPage(
	ctx context.Context, handler string, from uint64,
) (page []DeadLetter, next uint64, err error) {
	q := url.Values{"from": {wire.Number(from)}, "limit": {strconv.Itoa(MaxDeadLetterPage)}}
	if handler != "" {
		q.Set("handler", handler)
	}
	if err := c.get(ctx, "/dead-letters", q, &page); err != nil {
		return nil, 0, err
	}
	// Older nodes ignore ?from= and ?handler=, so filter here too.
	page = slices.DeleteFunc(page, func(d DeadLetter) bool { return d.Pos < from })
	if len(page) == 0 {
		return nil, 0, nil
	}
	next = page[len(page)-1].Pos + 1
	ofOthers := func(d DeadLetter) bool { return handler != "" && !slices.Contains(d.Handlers, handler) }
	return slices.DeleteFunc(page, ofOthers), next, nil
}

// DeadLetterAt returns the dead letter at a position.
func (c *Client) DeadLetterAt(ctx context.Context, pos uint64) (out DeadLetterDetail, err error) {
	return out, c.get(ctx, "/dead-letters/"+wire.Number(pos), nil, &out)
}

// DeadLetter retries or drops a dead letter.
func (c *Client) DeadLetter(ctx context.Context, pos uint64, retry bool) error {
	verb := "/drop"
	if retry {
		verb = "/retry"
	}
	return c.command(ctx, http.MethodPost, "/dead-letters/"+wire.Number(pos)+verb, nil)
}

// AllDeadLetters has the node retry or drop the bot's dead letters, or those of a handler unless that is "". The
// error of an older node is ErrNotFound.
func (c *Client) AllDeadLetters(ctx context.Context, handler string, retry bool) (out DeadLetterCounts, err error) {
	r := call{method: http.MethodPost, path: "/v1/dead-letters/drop"}
	if retry {
		r.path = "/v1/dead-letters/retry"
	}
	if handler != "" {
		r.query = url.Values{"handler": {handler}}
	}
	return out, c.do(ctx, r, &out)
}
