package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"

	"github.com/botnode/botnode/admin/internal/wire"
)

// MaxDeadLetterPage is how many dead letters are listed at a time.
const MaxDeadLetterPage = 10_000

// DeadLetter is an event that a handler has failed to process, and that won't be tried again unless an operator retries
// it.
type DeadLetter struct {
	Pos      uint64   `json:"pos"`
	Bot      string   `json:"bot"`
	Shard    int      `json:"shard"`
	Type     string   `json:"type"`
	Handlers []string `json:"handlers"`
	Attempts int      `json:"attempts"`
	Error    string   `json:"error"`
	AtMS     int64    `json:"at_ms"`
	// Refused is set if Discord refused the handlers' requests because of a guild or a user, so that the failure isn't
	// the bot's fault. Such a dead letter is dropped within three days.
	Refused bool `json:"refused,omitempty"`
	// Group is the ID of the DeadLetterGroup that the dead letter belongs to.
	Group string `json:"group,omitempty"`
	// Guild, Channel, User and Message are the event's ids, or "" where it has none. For an interaction, Message is the
	// interaction's id.
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	Message string `json:"message_id,omitempty"`
}

// DeadLetterDetail is the answer to GET /v1/dead-letters/{pos}.
type DeadLetterDetail struct {
	DeadLetter
	// Payload is the event's data. It is included only for a token with the operator right, which GET /v1/events needs
	// too.
	Payload json.RawMessage `json:"payload,omitempty"`
}

// DeadLetterGroup is an item of GET /v1/dead-letters/groups. A group has the dead letters at which the same handlers
// have failed for the same cause.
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
	// Shared counts the dead letters that a drop by handler has kept, because other handlers have failed at them too.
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
// at the end. If handler is set, only that handler's dead letters are returned.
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
	if len(page) == 0 {
		return nil, 0, nil
	}
	return page, page[len(page)-1].Pos + 1, nil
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

// AllDeadLetters asks the node to retry or drop all of the bot's dead letters, or only a handler's if handler isn't "".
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
