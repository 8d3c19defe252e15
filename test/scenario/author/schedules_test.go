package author

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestFailingScheduleComesBack: one run stands for the times that passed while it failed, and knows how late it is.
// A time that passes during that run gets its own.
func TestFailingScheduleComesBack(t *testing.T) {
	for name, c := range map[string]struct {
		opts   []botnode.Option
		during bool  // an hour passes while the run succeeds
		want   []int // the hours that runs succeed for, from the first
	}{
		"one run":           {want: []int{0, 6}},
		"a time during it":  {during: true, want: []int{0, 6, 7}},
		"with queued times": {opts: []botnode.Option{botnode.QueueRuns()}, want: []int{0, 1, 2, 3, 4, 5, 6}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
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
	b := botnode.New()
	l := newCluster(t, just(b), setup{})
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
	ticked := func() bool {
		return read(l, func(b *fsm.Bot) bool {
			last, begun := b.LastTick("report")
			return begun && last >= l.Now().Truncate(time.Hour).UnixMilli()
		})
	}
	settle := func() {
		l.settle()
		wait.Until(t, "the present hour has its entry, or needs none", ticked)
		l.settle()
	}
	l.Skip(time.Minute) // into the hour
	l.add("joe")
	settle()
	l.Skip(time.Hour)
	wait.Until(t, "a run has failed", failed.Load)
	for range 5 {
		l.Skip(time.Hour)
		if len(opts) > 0 {
			wait.Until(t, "the hour is queued", ticked)
		}
	}
	back.Store(true)
	settle()
	l.Skip(time.Hour)
	settle()
	mu.Lock()
	defer mu.Unlock()
	return runs
}
