package admin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/internal/operator/errs"
)

// letterOf describes a dead letter.
func (q *request) letterOf(d *fsm.DeadLetter) api.DeadLetter {
	e := d.Entry
	about := origin.Of(e.Type, e.Raw)
	return api.DeadLetter{
		Pos: e.Pos, Bot: e.Bot, Shard: int(e.Shard.Index), Type: e.Type, Handlers: e.Handlers,
		Attempts: int(e.Attempts), Error: q.errorText(d.Reason()), AtMS: e.At, Refused: d.Refused(), Group: groupOf(d),
		Guild: idText(e.Guild), Channel: idText(about.Channel), User: idText(about.User),
		Message: idText(about.Message),
	}
}

// letterFilter selects a bot's dead letters by ?handler=, ?group= and ?guild=. A zero field selects all.
type letterFilter struct {
	bot, handler, group string
	guild               discord.Snowflake
}

func (q *request) letterFilter() (f letterFilter, err error) {
	query := q.URL.Query()
	f.handler = query.Get("handler")
	f.group = query.Get("group")
	if text := query.Get("guild"); text != "" {
		if f.guild, err = discord.ParseSnowflake(text); err != nil || f.guild == 0 {
			return f, fmt.Errorf("%w: invalid guild id %q", errs.ErrBadRequest, text)
		}
	}
	f.bot, err = q.bot()
	return f, err
}

func (f letterFilter) selects(d *fsm.DeadLetter) bool {
	if f.guild != 0 && d.Entry.Guild != f.guild {
		return false
	}
	if f.handler != "" && !slices.Contains(d.Entry.Handlers, f.handler) {
		return false
	}
	return f.group == "" || groupOf(d) == f.group
}

// eachDeadLetter calls show for each dead letter that f selects, beginning at the position from, until show returns
// false. Dead letters are immutable, so the state is locked only while a page of them is collected.
func (q *request) eachDeadLetter(f letterFilter, from uint64, show func(*fsm.DeadLetter) bool) error {
	var page []*fsm.DeadLetter
	for {
		page = page[:0]
		err := q.viewBot(f.bot, func(b *fsm.Bot) {
			for d := range b.DeadLettersFrom(from) {
				page = append(page, d)
				if len(page) == q.pageSize {
					return
				}
			}
		})
		for _, d := range page {
			if f.selects(d) && !show(d) {
				return nil
			}
		}
		if len(page) < q.pageSize {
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
	limit, err := q.limit(api.MaxDeadLetterPage)
	if err != nil {
		return err
	}
	f, err := q.letterFilter()
	if err != nil {
		return err
	}
	out := []api.DeadLetter{}
	err = q.eachDeadLetter(f, from, func(d *fsm.DeadLetter) bool {
		if len(out) == limit {
			q.w.Header().Set(wire.CursorHeader, wire.Number(d.Entry.Pos))
			return false
		}
		out = append(out, q.letterOf(d))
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
		return 0, fmt.Errorf("%w: dead letter position %q is not a number", errs.ErrBadRequest, q.PathValue("pos"))
	}
	return pos, nil
}

// getDeadLetter answers with one dead letter. The payload may contain a message's text or an interaction's token, so it
// is left out for a sender who has only the read right.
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
		return errs.WithHint(fmt.Errorf("%w: dead letter %d", errs.ErrNotFound, pos),
			"it may have been retried or dropped: `botnode dead-letter list` shows those that are left")
	}
	out := api.DeadLetterDetail{DeadLetter: q.letterOf(next)}
	if q.seesText() && json.Valid(next.Entry.Raw) {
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
	res, err := q.state.Command(ctx, &fsm.ResolveDeadLetter{Bot: bot, Pos: pos, Retry: retry})
	if err == nil && res.Code == fsm.Old {
		err = fmt.Errorf("%w: dead letter %d", errs.ErrNotFound, pos)
	}
	return q.done(err)
}
