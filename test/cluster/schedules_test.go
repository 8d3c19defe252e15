package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestFailingScheduleComesBack: one run stands for the times that passed while it failed, and knows how late it is.
// A time that passes during that run gets its own.
func TestFailingScheduleComesBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts   []botnode.Option
		during bool  // an hour passes while the run succeeds
		want   []int // the hours that runs succeed for, from the first
	}{
		"one run":           {want: []int{0, 6}},
		"a time during it":  {during: true, want: []int{0, 6, 7}},
		"with queued times": {opts: []botnode.Option{botnode.QueueRuns()}, want: []int{0, 1, 2, 3, 4, 5, 6}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runs := scheduleOutage(t, c.during, c.opts)
			var hours []int
			for _, r := range runs {
				hours = append(hours, int(r.at.Sub(runs[0].at).Hours()))
			}
			if !slices.Equal(hours, c.want) || runs[0].late < 5*time.Hour {
				t.Errorf("runs for the hours %v, want %v; the first was %v late", hours, c.want, runs[0].late)
			}
		})
	}
}

type scheduleRun struct {
	at   time.Time
	late time.Duration
}

// scheduleOutage has an hourly schedule fail for five hours, and go on for one more. It returns the runs that succeed.
func scheduleOutage(t *testing.T, during bool, opts []botnode.Option) (runs []scheduleRun) {
	var mu sync.Mutex
	var failed, back atomic.Bool
	var l *lab.Lab
	l, err := lab.New(lab.Options{
		Fatal: func(id string, err error) { t.Errorf("%s: %v", id, err) },
		Program: func(string) node.Program {
			b := botnode.New()
			b.Every("report", time.Hour, func(c *botnode.Context) error {
				mu.Lock()
				defer mu.Unlock()
				if len(runs) == 0 && (!back.Load() || c.Late() < 5*time.Hour) {
					failed.Store(true)
					return errors.New("the database is down")
				}
				if len(runs) == 0 && during {
					l.Skip(time.Hour)
				}
				runs = append(runs, scheduleRun{c.Scheduled(), c.Late()})
				return nil
			}, append(opts, botnode.Retries(100_000, time.Millisecond))...)
			return botnode.Program(b).Program
		},
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	defer func() { must(l.Close()) }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ticked := func() (is bool) { // the present hour has its entry, or needs none
		must(l.View(func(b *fsm.Bot) {
			last, begun := b.LastTick("report")
			is = begun && last >= l.Now().Truncate(time.Hour).UnixMilli()
		}))
		return is
	}
	settle := func() {
		must(pause.Until(ctx, ticked))
		must(l.WaitSettled(ctx))
	}
	l.Skip(time.Hour + time.Minute - l.Now().Sub(l.Now().Truncate(time.Hour))) // no hour ends by itself
	must(l.Add(ctx, "joe"))
	must(l.WaitSettled(ctx))
	settle()
	l.Skip(time.Hour)
	must(pause.Until(ctx, failed.Load))
	for range 5 {
		l.Skip(time.Hour)
		if len(opts) > 0 {
			must(pause.Until(ctx, ticked))
		}
	}
	back.Store(true)
	must(l.WaitSettled(ctx))
	settle()
	l.Skip(time.Hour)
	settle()
	mu.Lock()
	defer mu.Unlock()
	return runs
}
