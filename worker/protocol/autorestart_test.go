package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const mib = 1 << 20

// setKeys replaces the bot's configuration.
func (r *rig) setKeys(t *testing.T, members string) {
	t.Helper()
	cmd := &fsm.Configure{Bot: "default", Config: []byte("{" + members + "}")}
	r.m.View(func(_ uint64, s *fsm.State) { cmd.Rev = s.Bot("default").ConfigRev })
	if res := r.apply(cmd); res.Code != fsm.OK {
		t.Fatal(res)
	}
}

var limitOf100 = fmt.Sprintf(`"worker_max_memory":%d`, 100*mib)

// measureUntil measures a copy every five seconds, and returns after how many seconds done was true, or 0.
func (r *rig) measureUntil(c *WorkerCopy, mibAt func(seconds int) int, done func() bool) int {
	for seconds := 5; seconds <= 1200; seconds += 5 {
		r.run(5 * time.Second)
		c.NoteMemory(uint64(mibAt(seconds)) * mib)
		if r.run(0); done() {
			return seconds
		}
	}
	return 0
}

// replace ends a copy that has been told to stop, and returns its successor.
func (r *rig) replace(old *WorkerCopy) *WorkerCopy {
	r.run(time.Second)
	r.exit(old)
	r.run(time.Second)
	return r.serve()
}

func TestWhichMemoryRestartsABot(t *testing.T) {
	for name, tc := range map[string]struct {
		mibAt func(seconds int) int
		want  int // seconds, or 0 for never
	}{
		"below the limit":       {func(int) int { return 100 }, 0},
		"a slow leak":           {func(s int) int { return 60 + s/5 }, 205},
		"a fast leak":           {func(s int) int { return 60 + 5*s }, 30},
		"a peak at the start":   {func(s int) int { return max(60, 200-5*s) }, 0},
		"a peak, then a leak":   {func(s int) int { return max(60+s/5, 200-2*s) }, 205},
		"it warms up above":     {func(s int) int { return min(60+10*s/2, 150) }, 30},
		"it starts above":       {func(int) int { return 101 }, 0},
		"it starts above, more": {func(s int) int { return 101 + s }, 0},
		"no measurement":        {func(int) int { return 0 }, 0},
	} {
		r := newRigWith(link.Settings{})
		r.setKeys(t, limitOf100)
		c := r.serve()
		got := r.measureUntil(c, tc.mibAt, func() bool { return r.worker().Version > 0 })
		if got != tc.want {
			t.Errorf("%s: restarted after %d s, want %d", name, got, tc.want)
		}
		if got == 0 {
			continue
		}
		next := r.replace(c)
		if w := r.worker(); next == c || w.Version != 1 || w.Started != 1 || w.Crashes != 0 {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestMemoryThatLevelsOffAboveTheLimitCausesNoLoop(t *testing.T) {
	for name, tc := range map[string]struct {
		mibAt func(seconds int) int
		want  []int // the seconds after which each process is restarted
	}{
		"it levels off":     {func(s int) int { return min(50+s, 150) }, []int{55, 55, 55, 0}},
		"it warms up above": {func(s int) int { return min(60+5*s, 150) }, []int{30, 0}},
		"it leaks fast":     {func(s int) int { return 60 + 5*s }, []int{30, 45, 45, 45}},
		"it leaks on":       {func(s int) int { return 50 + s }, []int{55, 55, 55, 155, 155}},
		"a slow leak":       {func(s int) int { return 60 + s/10 }, []int{410, 410, 410, 410}},
	} {
		r := newRigWith(link.Settings{})
		r.setKeys(t, limitOf100)
		c := r.serve()
		var got []int
		for i := range uint64(len(tc.want)) {
			if i > 0 {
				c = r.replace(c)
			}
			got = append(got, r.measureUntil(c, tc.mibAt, func() bool { return r.worker().Version > i }))
			if r.run(0); r.worker().Version > i && !c.autoRestart.hasTooMuchMemory() {
				t.Errorf("%s: process %d may linger after its restart", name, i)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: restarted after %v s, want %v", name, got, tc.want)
		}
	}
}

func TestLeakEndsTheWaitForAQuietMoment(t *testing.T) {
	for name, tc := range map[string]struct {
		settings link.Settings
		later    int // MiB, from the second minute on
		want     int
	}{
		"little above":             {link.Settings{QuietTimeoutMS: 120_000}, 125, 160},
		"far above":                {link.Settings{QuietTimeoutMS: 120_000}, 126, 60},
		"an overlap waits as well": {link.Settings{QuietTimeoutMS: 120_000, Overlap: true}, 125, 160},
	} {
		r := newRigWith(tc.settings)
		r.setKeys(t, limitOf100)
		c := r.serve()
		c.voice.set(1, voiceState{joined: true})
		mibAt := func(s int) int {
			if s >= 60 {
				return tc.later
			}
			return min(62+s, 101)
		}
		got := r.measureUntil(c, mibAt, func() bool { return r.worker().Version > 0 && !r.worker().WaitsForQuiet() })
		if got != tc.want || r.worker().Version != 1 {
			t.Errorf("%s: the wait ended after %d s, want %d; version %d", name, got, tc.want, r.worker().Version)
		}
	}
}

func TestCopyAboveTheLimitDoesNotLinger(t *testing.T) {
	for later, want := range map[uint64]bool{100: false, 101: true} {
		r := newRig()
		r.setKeys(t, limitOf100)
		c := r.serve()
		r.run(warmUp)
		c.NoteMemory(60 * mib)
		c.NoteMemory(later * mib)
		c.lingering.replacedAt = r.now
		r.m.View(func(_ uint64, s *fsm.State) {
			if v, _ := c.look(s); c.lingering.mustNotLinger(&v) != want {
				t.Errorf("with %d MiB, it must end: %t", later, !want)
			}
		})
	}
}

func TestFailedSuccessorIsNotTriedInALoop(t *testing.T) {
	r := newRig()
	r.setKeys(t, limitOf100)
	c := r.serve()
	mibAt := func(s int) int { return min(62+s, 101) }
	r.measureUntil(c, mibAt, func() bool { return len(r.started) == 2 })
	r.exit(r.started[1])
	got := r.measureUntil(c, func(int) int { return 101 }, func() bool { return r.worker().Version == 2 })
	if got != int(memoryRetry.Seconds()) {
		t.Errorf("the next restart came after %d s", got)
	}
}

func TestTrialGoesOnThroughRestartsBySettings(t *testing.T) {
	r, c := newTrial()
	c.delivery.finish(1, 0)
	r.setKeys(t, `"worker_restart_at":"*/2 * * * *","worker_settings":{"worker_overlap":"false"}`)
	began := r.now
	for onTrial := true; onTrial && r.now-began < time.Hour; r.run(time.Second) {
		if !c.isServing() {
			c = r.replace(c)
		}
		r.m.View(func(_ uint64, s *fsm.State) { onTrial = s.Bot("default").Releases.OnTrial(1) })
	}
	if took := r.now - began; took < TrialTime || took > TrialTime+20*time.Second || r.worker().Version < 3 {
		t.Errorf("the trial took %v, with the version %d", took, r.worker().Version)
	}
}

func TestScheduleDoesNotHelpAReleaseThatHangsThroughItsTrial(t *testing.T) {
	r, c := newTrial()
	c.settings.EventTimeoutMS = time.Hour.Milliseconds()
	r.setKeys(t, `"worker_restart_at":"*/3 * * * *","worker_settings":{"worker_overlap":"false"}`)
	r.run(TrialTime) // the copy reads nothing
	r.m.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot("default"); b.LastAutoRestart().Copy != 0 || !b.Releases.InDoubt(1) {
			t.Errorf("%+v, %+v", b.LastAutoRestart(), b.Releases)
		}
	})
}

func TestScheduleCatchesNothingUp(t *testing.T) {
	const hourly = "0 * * * *"
	at := func(clock string) int64 {
		when, _ := time.Parse(time.DateTime, "2030-01-01 "+clock)
		return when.UnixMilli()
	}
	var s schedule
	for _, step := range []struct{ spec, now, want string }{
		{hourly, "01:00:01", ""}, // the process has begun to serve after the time
		{hourly, "01:59:59", ""},
		{hourly, "02:00:00", "02:00:00"},
		{hourly, "02:00:59", "02:00:00"}, // as after an election
		{hourly, "02:01:00", ""},
		{hourly, "05:30:00", ""}, // the machine was suspended
		{"30 * * * *", "05:30:10", ""},
		{"CRON_TZ=Asia/Kolkata 30 11 * * *", "05:31:00", ""},
		{"CRON_TZ=Asia/Kolkata 30 11 * * *", "06:00:00", "06:00:00"},
		{"", "06:00:01", ""},
	} {
		if got := s.due(step.spec, at(step.now)); got != max(at(step.want), 0) {
			t.Errorf("%+v: %v", step, time.UnixMilli(got).UTC())
		}
	}
}

func TestScheduledTimeRestartsOnlyABotThatStays(t *testing.T) {
	for name, tc := range map[string]struct {
		before fsm.Command
		want   []uint64 // the versions before and after the time
	}{
		"it serves": {nil, []uint64{0, 1}},
		"it is stopped": {&fsm.StopWorker{Bot: "default", StopOptions: fsm.StopOptions{Notice: "later"}},
			[]uint64{0, 0}},
		"a restart waits": {&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1, Wait: 7_200_000}, []uint64{1, 1}},
	} {
		r := newRig()
		r.setKeys(t, `"worker_restart_at":"*/10 * * * *"`)
		r.serve().voice.set(1, voiceState{joined: true})
		if tc.before != nil {
			r.apply(tc.before)
		}
		r.run(millis(link.NextRestart("*/10 * * * *", r.wall())-r.wall()) - time.Second)
		got := []uint64{r.worker().Version}
		r.run(2 * time.Second)
		if len(r.started) > 1 { // the successor fails, so the copy outlives the time
			r.exit(r.started[1])
		}
		r.run(5 * time.Minute)
		if got = append(got, r.worker().Version); !slices.Equal(got, tc.want) {
			t.Errorf("%s: the versions are %v, want %v", name, got, tc.want)
		}
	}
}
