package botnode

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/crontab"
	"github.com/botnode/botnode/shard/protocol"
)

// Every runs f at each multiple of d since the Unix epoch, once in the whole
// cluster. Each run is an entry of the journal, like an event,
// with an acknowledgement, retries and a store that commits with it. It runs on
// the node that owns the bot's first shard. The name identifies the schedule
// and its handler. d is at least a second.
//
// Runs don't pile up. All ticks that are missed while the cluster is down, or while the previous run is slow, are
// merged into one run. A run that had to be retried also stands for the ticks that passed before its last attempt: see
// [Context.Late]. If a new version of the program changes the schedule, the new times apply from then on.
func (b *Bot) Every(name string, d time.Duration, f func(*Context) error, opts ...Option) {
	if d < time.Second {
		panic(fmt.Errorf("botnode: schedule %q: interval must be at least 1s", name))
	}
	due := func(after, until time.Time) (time.Time, bool) {
		at := time.UnixMilli(until.UnixMilli() - until.UnixMilli()%d.Milliseconds())
		return at, at.After(after)
	}
	b.schedule(protocol.Schedule{Name: name, Times: d.String(), Spec: "every " + d.String(), Due: due}, f, opts)
}

// Cron is like [Bot.Every], but takes a five-field cron expression, in UTC, or in the zone that it names:
// "CRON_TZ=Europe/Berlin 0 8 * * mon". It panics if the expression is invalid.
//
// A time that occurs twice when daylight saving time ends runs only the first time. A time that is skipped when
// daylight saving time begins runs at the moment of the change. An expression that matches every hour is unaffected.
func (b *Bot) Cron(name, spec string, f func(*Context) error, opts ...Option) {
	times, err := crontab.Parse(spec)
	if err != nil {
		panic(fmt.Errorf("botnode: schedule %q: %w", name, err))
	}
	b.schedule(protocol.Schedule{Name: name, Times: times.String(), Spec: spec, Due: times.Latest}, f, opts)
}

func (b *Bot) schedule(s protocol.Schedule, f HandlerFunc, opts []Option) {
	if f == nil {
		panic(errors.New("botnode: a schedule needs a function"))
	}
	if len(s.Name) > fsm.MaxKey {
		panic(fmt.Errorf("botnode: schedule name %.20q is longer than %d bytes", s.Name, fsm.MaxKey))
	}
	b.register(s.Name, fsm.EventTick, f, opts)
	b.handlers[s.Name].due = s.Due
	b.schedules = append(b.schedules, s)
}

// QueueRuns makes a schedule queue one run for each tick that passes while the previous run is slow or failing. The
// runs execute in order. Ticks missed while the cluster is down are still merged into one run.
func QueueRuns() Option { return func(h *handler) { h.queued = true } }

// allSchedules returns the schedules with their handlers' options.
func (b *Bot) allSchedules() []protocol.Schedule {
	all := slices.Clone(b.schedules)
	for i, s := range all {
		all[i].Queued = b.handlers[s.Name].queued
	}
	return all
}

// coverMissedTicks is called when a run has succeeded. If it is a schedule's run that has failed before, the ticks that
// passed before this attempt began are recorded as done. The record is written before the acknowledgement, because the
// leader starts the next run once it sees the acknowledgement. If the acknowledgement then fails, the entry gets
// another attempt, which covers those ticks too.
func (c *Context) coverMissedTicks(h *handler) {
	hasFailedBefore := c.attempt-c.excused != 1 // an attempt that was only interrupted doesn't count
	if h.due == nil || h.queued || !hasFailedBefore {
		return
	}
	latest, passed := h.due(c.Scheduled(), c.Scheduled().Add(c.late))
	if n := c.rt.node.Load(); passed && n != nil {
		// An error is ignored: without the record, the schedule only runs once more.
		_, _ = n.Command(c, &fsm.Tick{
			Bot: c.entry.Bot, Name: c.handler, Due: latest.UnixMilli(), At: c.Now().UnixMilli(), Quiet: true,
		})
	}
}
