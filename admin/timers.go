package admin

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/operator/errs"
)

func timerOf(bot string, t fsm.Timer) api.Timer {
	out := api.Timer{Bot: bot, Function: t.Function, Key: t.ID, DueMS: t.Due, Value: t.Value()}
	out.Guild = idText(t.Guild())
	out.Channel = idText(t.Channel())
	if out.Value == nil {
		out.Value = t.Body // the timer's key was written by hand, in another format
	}
	if !json.Valid(out.Value) {
		out.Value, _ = json.Marshal(string(out.Value)) // a string always marshals
	}
	return out
}

// timerCursor returns the cursor of a page that begins with t.
func timerCursor(t fsm.Timer) string {
	return toCursor(strconv.FormatInt(t.Due, 10) + "/" + t.Function + "/" + t.ID)
}

func fromTimerCursor(text string) (t fsm.Timer, err error) {
	if text == "" {
		return t, nil
	}
	due, name, _ := strings.Cut(fromCursor(text), "/")
	t.Function, t.ID, _ = strings.Cut(name, "/")
	if t.Due, err = strconv.ParseInt(due, 10, 64); err != nil {
		return t, fmt.Errorf("%w: invalid cursor %q", errs.ErrBadRequest, text)
	}
	return t, nil
}

// listTimers lists timers by due time; ?function= filters by function. The header Botnode-Cursor
// has the ?cursor= of the next page, and Botnode-Total the number of timers on all pages.
func listTimers(q *request) error {
	limit, err := q.limit(api.MaxTimerPage)
	if err != nil {
		return err
	}
	query := q.URL.Query()
	from, err := fromTimerCursor(query.Get("cursor"))
	if err != nil {
		return err
	}
	function := query.Get("function")
	p, err := q.readTimers(function, from, limit)
	if err == nil && function != "" && p.total == 0 {
		q.state.View(func(st *fsm.State) { err = checkFunction(st, p.bot, function) })
	}
	if err != nil {
		return err
	}
	if p.next != "" {
		q.w.Header().Set(wire.CursorHeader, p.next)
	}
	q.w.Header().Set(wire.TotalHeader, strconv.Itoa(p.total))
	out := make([]api.Timer, len(p.timers))
	for i, t := range p.timers {
		out[i] = timerOf(p.bot, t)
	}
	return q.json(out)
}

// timerPage is a page of timers.
type timerPage struct {
	bot    string
	timers []fsm.Timer
	next   string // cursor of the next page, "" after the last
	total  int
}

// readTimers reads a page. Values are immutable, so they can be encoded after the state's lock is released.
func (q *request) readTimers(function string, from fsm.Timer, limit int) (p timerPage, err error) {
	size := 0
	err = q.view(func(b *fsm.Bot) {
		p.bot = b.Name
		p.total = b.TimerCount()
		if function != "" {
			p.total = b.TimersOf(function)
		}
		for t := range b.Timers(function, from) {
			if len(p.timers) == limit || size >= api.MaxKVPageBytes {
				p.next = timerCursor(t)
				return
			}
			p.timers = append(p.timers, t)
			size += len(t.Body)
		}
	})
	return p, err
}

// checkFunction rejects a function name that is in no program and in no pending timer.
func checkFunction(st *fsm.State, bot, function string) error {
	b := st.Bot(bot)
	if b == nil {
		return fmt.Errorf("%w: %s", errs.ErrUnknownBot, bot)
	}
	known := st.Functions(b)
	if slices.Contains(known, function) {
		return nil
	}
	err := fmt.Errorf("%w: unknown timer function %q", errs.ErrNotFound, function)
	if near := suggest.Closest(function, known); near != "" {
		err = fmt.Errorf("%w: did you mean %q?", err, near)
	}
	return errs.WithHint(err, "`botnode timer list` shows the timers with their functions")
}

// timer returns the timer that the request names.
func (q *request) timer(st *fsm.State, bot string) (fsm.Timer, error) {
	function := q.PathValue("function")
	key := q.PathValue("key")
	if err := checkFunction(st, bot, function); err != nil {
		return fsm.Timer{}, err
	}
	t, waits := st.Bot(bot).Timer(function, key)
	if !waits {
		return t, errs.WithHint(fmt.Errorf("%w: no pending timer %q for function %s", errs.ErrNotFound, key, function),
			"it may have fired or been cancelled: `botnode timer list --function "+function+"` shows pending timers")
	}
	return t, nil
}

func getTimer(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var t fsm.Timer
	q.state.View(func(st *fsm.State) { t, err = q.timer(st, bot) })
	if err != nil {
		return err
	}
	return q.json(timerOf(bot, t))
}

// runTimer fires a timer by setting its due time to now. The timer fires when that change is applied. If the timer has
// fired in the meantime, it doesn't fire again.
func runTimer(q *request) error {
	return q.changeTimer(func(st *fsm.State, bot string, t fsm.Timer) (ch fsm.KVChange, err error) {
		if !st.HasFunction(st.Bot(bot), t.Function) {
			return ch, errs.WithHint(
				fmt.Errorf("%w: timer function %s is not registered on any node that owns shards",
					errs.ErrRefused, t.Function),
				"to run the due timers, deploy a version that registers the function. To delete them, "+
					"use `botnode timer cancel`")
		}
		return fsm.KVChange{Value: t.Body, Expires: -time.Now().UnixMilli()}, nil
	})
}

func cancelTimer(q *request) error {
	return q.changeTimer(func(*fsm.State, string, fsm.Timer) (fsm.KVChange, error) {
		return fsm.KVChange{Delete: true}, nil
	})
}

// changeTimer changes the store's item of the requested timer, based on the item's latest version.
func (q *request) changeTimer(change func(*fsm.State, string, fsm.Timer) (fsm.KVChange, error)) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	_, err = q.change(func(st *fsm.State) (fsm.Command, error) {
		t, err := q.timer(st, bot)
		if err != nil {
			return nil, err
		}
		ch, err := change(st, bot, t)
		ch.Key = fsm.TimerKey(t.Function, t.ID)
		return &fsm.KVWrite{Bot: bot, ID: rand.Uint64() | 1, Conditional: true, IfVersion: t.Version, Change: ch}, err
	})
	return q.done(err)
}
