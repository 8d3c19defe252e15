package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/origin"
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

// letterOf describes a dead letter.
func letterOf(d *fsm.DeadLetter) DeadLetter {
	e := d.Entry
	about := origin.Of(e.Type, e.Raw)
	return DeadLetter{
		Pos: e.Pos, Bot: e.Bot, Shard: int(e.Shard.Index), Type: e.Type, Handlers: e.Handlers,
		Attempts: int(e.Attempts), Error: d.Err, AtMS: e.At, Refused: d.Refused(), Group: groupOf(d),
		Guild: idText(e.Guild), Channel: idText(about.Channel), User: idText(about.User), Message: idText(about.Message),
	}
}

// letterFilter selects a bot's dead letters by ?handler=, ?group= and ?guild=. A zero field selects all.
type letterFilter struct {
	bot, handler, group string
	guild               discord.Snowflake
}

func (q *request) letterFilter() (f letterFilter, err error) {
	query := q.URL.Query()
	f.handler, f.group = query.Get("handler"), query.Get("group")
	if text := query.Get("guild"); text != "" {
		if f.guild, err = discord.ParseSnowflake(text); err != nil || f.guild == 0 {
			return f, fmt.Errorf("%w: guild=%s is not an id", ErrBadRequest, text)
		}
	}
	f.bot, err = q.bot()
	return f, err
}

func (f letterFilter) selects(d *fsm.DeadLetter) bool {
	return (f.guild == 0 || d.Entry.Guild == f.guild) &&
		(f.handler == "" || slices.Contains(d.Entry.Handlers, f.handler)) &&
		(f.group == "" || groupOf(d) == f.group)
}

// eachDeadLetter passes the selected dead letters from a position on to show, until that returns false. Letters are
// immutable, so the state is locked only while a page of them is collected.
func (q *request) eachDeadLetter(f letterFilter, from uint64, show func(*fsm.DeadLetter) bool) error {
	var page []*fsm.DeadLetter
	for {
		page = page[:0]
		err := q.viewBot(f.bot, func(b *fsm.Bot) {
			for d := range b.DeadLettersFrom(from) {
				if page = append(page, d); len(page) == q.page {
					return
				}
			}
		})
		for _, d := range page {
			if f.selects(d) && !show(d) {
				return nil
			}
		}
		if len(page) < q.page {
			return err
		}
		from = page[len(page)-1].Entry.Pos + 1
	}
}

// listDeadLetters lists the dead letters that the filter selects, starting at the position ?from=. The header
// Botnode-Cursor has the ?from= of the next page, which may be given as ?cursor=, as with the other lists.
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
	f, err := q.letterFilter()
	if err != nil {
		return err
	}
	out := []DeadLetter{}
	err = q.eachDeadLetter(f, from, func(d *fsm.DeadLetter) bool {
		if len(out) == limit {
			q.w.Header().Set(cursorHeader, number(d.Entry.Pos))
			return false
		}
		out = append(out, letterOf(d))
		return true
	})
	if err != nil {
		return err
	}
	return q.json(out)
}

// position parses the path's position of a dead letter.
func (q *request) position() (uint64, error) {
	pos, err := strconv.ParseUint(q.PathValue("pos"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: position %q is not a number", ErrBadRequest, q.PathValue("pos"))
	}
	return pos, nil
}

// getDeadLetter answers with one dead letter. Its payload may have a message's text and an interaction's token, so it
// is left out for the right read.
func getDeadLetter(q *request) error {
	pos, err := q.position()
	if err != nil {
		return err
	}
	var next *fsm.DeadLetter
	err = q.view(func(b *fsm.Bot) {
		for next = range b.DeadLettersFrom(pos) {
			return
		}
	})
	if err != nil {
		return err
	}
	if next == nil || next.Entry.Pos != pos {
		return WithHint(fmt.Errorf("%w: dead letter %d", ErrNotFound, pos),
			"it may have been retried or dropped: `botnode dead-letter list` shows those that are left")
	}
	out := DeadLetterDetail{DeadLetter: letterOf(next)}
	if q.needs(fsm.AdminOperate) == nil && json.Valid(next.Entry.Raw) {
		out.Payload = next.Entry.Raw
	}
	return q.json(out)
}

func retryDeadLetter(q *request) error { return q.deadLetter(true) }

func dropDeadLetter(q *request) error { return q.deadLetter(false) }

func (q *request) deadLetter(retry bool) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	pos, err := q.position()
	if err != nil {
		return err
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

// DeadLetterAt returns the dead letter at a position.
func (c *Client) DeadLetterAt(ctx context.Context, pos uint64) (out DeadLetterDetail, err error) {
	return out, c.get(ctx, "/dead-letters/"+number(pos), nil, &out)
}

// DeadLetter retries or drops a dead letter.
func (c *Client) DeadLetter(ctx context.Context, pos uint64, retry bool) error {
	verb := "/drop"
	if retry {
		verb = "/retry"
	}
	return c.command(ctx, http.MethodPost, "/dead-letters/"+number(pos)+verb, nil)
}
