package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/botnode/botnode/fsm"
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
	// Refused means that a guild or a user has caused it. It is dropped after a while.
	Refused bool `json:"refused,omitempty"`
	// Group is the ID of its DeadLetterGroup.
	Group string `json:"group,omitempty"`
	// Guild, Channel, User and Message are "" where the event has none. Message is an interaction's id, too.
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	Message string `json:"message_id,omitempty"`
}

// listDeadLetters lists dead letters starting at the position ?from=; ?handler= filters by the
// handler that gave up. The header Botnode-Cursor has the ?from= of the next page, which may be
// given as ?cursor=, as with the other lists.
func listDeadLetters(q *request) error {
	start := "from"
	if q.URL.Query().Get("cursor") != "" {
		start = "cursor"
	}
	from, err := q.number(start)
	if err != nil {
		return err
	}
	limit, err := q.limit(MaxDeadLetterPage)
	if err != nil {
		return err
	}
	handler := q.URL.Query().Get("handler")
	out := []DeadLetter{}
	for more := true; more; {
		if from, more, err = q.readDeadLetters(from, func(d DeadLetter) bool {
			if handler == "" || slices.Contains(d.Handlers, handler) {
				out = append(out, d)
			}
			return len(out) < limit
		}); err != nil {
			return err
		}
		if more && len(out) == limit {
			q.w.Header().Set(cursorHeader, number(from))
			break
		}
	}
	return q.json(out)
}

// readDeadLetters passes dead letters to show until it returns false or a page has been read. more
// reports that there is another dead letter at next.
func (q *request) readDeadLetters(from uint64, show func(DeadLetter) bool) (next uint64, more bool, err error) {
	read, enough := 0, false
	err = q.view(func(b *fsm.Bot) {
		for d := range b.DeadLettersFrom(from) {
			if enough || read == MaxDeadLetterPage {
				next, more = d.Entry.Pos, true
				return
			}
			read++
			enough = !show(DeadLetter{
				Pos: d.Entry.Pos, Bot: b.Name, Shard: int(d.Entry.Shard.Index), Type: d.Entry.Type,
				Handlers: d.Entry.Handlers, Attempts: int(d.Entry.Attempts), Error: d.Err, AtMS: d.Entry.At,
				Refused: d.Refused(),
			})
		}
	})
	return next, more, err
}

func retryDeadLetter(q *request) error { return q.deadLetter(true) }

func dropDeadLetter(q *request) error { return q.deadLetter(false) }

func (q *request) deadLetter(retry bool) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	pos, err := strconv.ParseUint(q.PathValue("pos"), 10, 64)
	if err != nil {
		return fmt.Errorf("%w: position %q is not a number", ErrBadRequest, q.PathValue("pos"))
	}
	ctx, cancel := q.command()
	defer cancel()
	res, err := q.state.Command(ctx, &fsm.Dead{Bot: bot, Pos: pos, Retry: retry})
	if err == nil && res.Code == fsm.Old {
		err = fmt.Errorf("%w: dead letter %d", ErrNotFound, pos)
	}
	return q.done(err)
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
	return out, c.get(ctx, "/dead-letters", url.Values{"from": {number(pos)}, "limit": {strconv.Itoa(limit)}}, &out)
}

// DeadLetterPage returns a page of the bot's dead letters starting at from, and the position of the next page, or 0
// at the end. A page may be empty before the end. If handler is set, only that handler's dead letters are returned.
func (c *Client) DeadLetterPage(ctx context.Context, handler string, from uint64) (page []DeadLetter, next uint64, err error) {
	q := url.Values{"from": {number(from)}, "limit": {strconv.Itoa(MaxDeadLetterPage)}}
	if handler != "" {
		q.Set("handler", handler)
	}
	if err := c.get(ctx, "/dead-letters", q, &page); err != nil {
		return nil, 0, err
	}
	// Older nodes ignore ?from= and ?handler=, so filter here too.
	if page = slices.DeleteFunc(page, func(d DeadLetter) bool { return d.Pos < from }); len(page) == 0 {
		return nil, 0, nil
	}
	next = page[len(page)-1].Pos + 1
	return slices.DeleteFunc(page, func(d DeadLetter) bool { return handler != "" && !slices.Contains(d.Handlers, handler) }), next, nil
}

// DeadLetter retries or drops a dead letter.
func (c *Client) DeadLetter(ctx context.Context, pos uint64, retry bool) error {
	verb := "/drop"
	if retry {
		verb = "/retry"
	}
	return c.command(ctx, http.MethodPost, "/dead-letters/"+number(pos)+verb, nil)
}
