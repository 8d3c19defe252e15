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
// Runs don't pile up. All ticks missed while the cluster is down or the previous run is slow are merged into one run.
// A retried run covers the ticks before its last attempt: see [Context.Late]. If a new version of the program changes
// the schedule, the new times apply from then on.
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
// A time that occurs twice when daylight saving time ends runs only the first time. One that is skipped when it begins
// runs at the moment of the change. An expression that matches every hour is unaffected.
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

// coverMissedTicks lets a schedule's run that succeeds after failures stand for the times that passed before it began.
// That is recorded ahead of the acknowledgement, which is what the leader waits for. If the acknowledgement then
// fails, the entry gets another attempt, which stands for them too.
func (c *Context) coverMissedTicks(h *handler) {
	if h.due == nil || h.queued || c.attempt-c.excused == 1 { // a run that was only interrupted has done its own work
		return
	}
	latest, passed := h.due(c.Scheduled(), c.Scheduled().Add(c.late))
	if n := c.rt.node.Load(); passed && n != nil {
		// Without this record the schedule has one run more.
		_, _ = n.Command(c, &fsm.Tick{
			Bot: c.entry.Bot, Name: c.handler, Due: latest.UnixMilli(), At: c.Now().UnixMilli(), Quiet: true,
		})
	}
}
