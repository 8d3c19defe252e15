package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/crontab"
)

// scheduleBench has a leader look at a schedule, in a week that begins on Monday the 7th.
type scheduleBench struct{ *leaderBench }

func newScheduleBench(t *testing.T) scheduleBench {
	b := newLeaderBench(t, 1, "a")
	b.settle()
	b.begin(0, "s")
	var begun []*fsm.Entry // the session's first events, which the handler gets too
	b.m.View(func(_ uint64, s *fsm.State) { begun = slices.Collect(s.Bot(testBot).PendingEntries()) })
	scheduleBench{b}.done(begun)
	return scheduleBench{b}
}

func (b scheduleBench) cron(spec string) Schedule {
	times, err := crontab.Parse(spec)
	if err != nil {
		b.t.Fatal(err)
	}
	return Schedule{Name: "h", Times: times.String(), Due: times.Latest}
}

// look lets the leader plan until it has nothing to propose, and returns the pending runs.
func (b scheduleBench) look(sched Schedule, day, hour int) (runs []*fsm.Entry) {
	wall := time.Date(2030, 1, day, hour, 30, 0, 0, time.UTC)
	for more := true; more; {
		b.pass(time.Minute)
		b.l.out = nil
		b.m.View(func(_ uint64, s *fsm.State) {
			b.l.Tick(b.now, wall, s, s.Bot(testBot), sched)
			runs = slices.Collect(s.Bot(testBot).PendingEntries())
		})
		for _, cmd := range proposals[*fsm.Tick](b.l.out) {
			b.apply(cmd)
		}
		more = len(b.l.out) > 0
	}
	return slices.DeleteFunc(runs, func(e *fsm.Entry) bool { return e.Type != fsm.EventTick })
}

// expect looks, and compares the times of the pending runs, such as "Mon 08".
func (b scheduleBench) expect(sched Schedule, day, hour int, want ...string) []*fsm.Entry {
	b.t.Helper()
	runs := b.look(sched, day, hour)
	var got []string
	for _, e := range runs {
		got = append(got, time.UnixMilli(e.S).UTC().Format("Mon 15"))
	}
	if !slices.Equal(got, want) {
		b.t.Fatalf("on the %dth at %d:30 the runs are %q, want %q", day, hour, got, want)
	}
	return runs
}

func (b scheduleBench) done(runs []*fsm.Entry) {
	for _, e := range runs {
		b.apply(&fsm.Done{Bot: testBot, Shard: e.Shard, Pos: e.Pos, Handler: "h", Runner: e.Runner})
	}
}

func TestChangedTimesCountFromThenOn(t *testing.T) {
	for _, c := range []struct {
		name, to string
		older    bool // the first version of the program had a botnode that records no times
	}{
		{name: "another day", to: "0 8 * * wed"},
		{name: "one more day", to: "0 8 * * mon,wed"},
		{name: "another zone", to: "CRON_TZ=Africa/Abidjan 0 8 * * wed"},
		{name: "with an upgrade", to: "0 8 * * wed", older: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newScheduleBench(t)
			monday, changed := b.cron("0 8 * * mon"), b.cron(c.to)
			first := monday
			if c.older {
				first.Times = ""
			}
			b.expect(first, 7, 7)
			b.done(b.expect(first, 7, 8, "Mon 08"))
			b.expect(changed, 11, 12)
			b.done(b.expect(changed, 17, 12, "Wed 08")) // what is missed later is made up for
			b.expect(monday, 25, 12)                    // the way back is a change, too
			b.expect(monday, 28, 8, "Mon 08")
		})
	}
}

func TestUpgradeLosesNoRun(t *testing.T) {
	b := newScheduleBench(t)
	daily := b.cron("0 8 * * *")
	older := Schedule{Name: daily.Name, Due: daily.Due}
	b.expect(older, 7, 7)
	b.done(b.expect(older, 7, 8, "Mon 08"))
	b.expect(daily, 8, 9, "Tue 08")
}

func TestUpgradeLosesNoFirstRun(t *testing.T) {
	b := newScheduleBench(t)
	daily := b.cron("0 8 * * *")
	begun := time.Date(2030, 1, 7, 9, 12, 34, 0, time.UTC).UnixMilli()
	b.apply(&fsm.Tick{Bot: testBot, Name: daily.Name, Due: begun, At: begun})
	b.expect(daily, 8, 9, "Tue 08")
}

func TestRunsDoNotPileUp(t *testing.T) {
	b := newScheduleBench(t)
	hourly := b.cron("0 * * * *")
	b.expect(hourly, 7, 0)
	b.expect(hourly, 7, 1, "Mon 01")
	b.expect(hourly, 7, 2, "Mon 01")
	b.done(b.expect(hourly, 7, 3, "Mon 01"))
	e := b.expect(hourly, 7, 3, "Mon 03")[0] // one run for all that passed behind a slow one

	failed := []fsm.HandlerError{{Handler: "h", Err: "down", Limit: 100}}
	b.apply(&fsm.Fail{Bot: testBot, Shard: e.Shard, Pos: e.Pos, Runner: e.Runner, Failed: failed})
	b.expect(hourly, 7, 4, "Mon 03")
	retried := b.expect(hourly, 7, 9, "Mon 03")
	madeUp := time.Date(2030, 1, 7, 9, 0, 0, 0, time.UTC).UnixMilli()
	b.apply(&fsm.Tick{Bot: testBot, Name: "h", Due: madeUp, Quiet: true}) // by the attempt that succeeds
	b.done(retried)
	b.expect(hourly, 7, 9)
	b.expect(hourly, 7, 10, "Mon 10")
}
