package fsm

import (
	"slices"
	"testing"
)

func TestRestartWaitsForAQuietMoment(t *testing.T) {
	type then = []Command
	restart := &RestartConsumer{ConsumerRef: theWorker, Version: 1, Wait: DefaultWait}
	inUse := &ReportUse{ConsumerRef: theWorker, ID: 1, Version: 1, For: "a menu", Until: 9}
	quiet := &ReportUse{ConsumerRef: theWorker, ID: 1, Version: 1}
	drain, quietAtDrain := &Drain{ID: "joe", On: true}, &ReportUse{ConsumerRef: theWorker, ID: 1}
	again := &RestartConsumer{ConsumerRef: theWorker, Version: 2, Wait: 1000}
	now := &RestartConsumer{ConsumerRef: theWorker, Version: 2}
	alone := then{exclusiveOffer(1, joe), exclusiveOffer(2, mike), exclusiveOffer(3, joe), raise(1, CopyReady), restart}
	paired := then{
		standbyOffer(1, joe), standbyOffer(2, mike), standbyOffer(3, joe), raise(1, CopyReady), raise(2, CopyReady),
		&ReportHazard{ConsumerRef: theWorker, ID: 1, Hazard: Hazard{Level: HazardExclusive}}, restart,
	}
	for name, c := range map[string]struct {
		first, next []Command
		copies      string
		waits       bool
	}{
		"while a menu is in use":       {alone, then{inUse}, "1 active", true},
		"until the node says so":       {alone, then{inUse, quiet}, "1 draining", false},
		"a late report is ignored":     {alone, then{quiet, inUse}, "1 draining", false},
		"and ends no later wait":       {alone, then{again, quiet}, "1 active", true},
		"a restart that can't wait":    {alone, then{now}, "1 draining", false},
		"a crash":                      {alone, then{crash(1, false)}, "3 starting", false},
		"the node's death":             {alone, then{&Down{Node: joe}}, "2 starting", false},
		"the node's stop":              {alone, then{&Leave{ConsumerRef: theWorker, Supervisor: 'j'}}, "1 draining", false},
		"a drain doesn't cut it short": {alone, then{drain}, "1 active", true},
		"a drain waits":                {alone[:4], then{drain}, "1 active", true},
		"and goes on when it is quiet": {alone[:4], then{drain, quietAtDrain}, "1 draining", false},
		"or is taken back":             {alone[:4], then{drain, &Drain{ID: "joe"}}, "1 active", false},
		"nothing without an active":    {then{exclusiveOffer(1, joe), restart}, nil, "1 stopping", false},
		"the standby stays":            {paired, nil, "1 active, 2 ready", true},
		"no new one runs the new code": {paired, then{raise(2, CopyGone), standbyOffer(4, mike)}, "1 active", true},
		"it ends with the wait":        {paired, then{quiet}, "1 draining, 2 stopping", false},
	} {
		t.Run(name, func(t *testing.T) {
			b := workerBench(t, "")
			for _, cmd := range slices.Concat(c.first, c.next) {
				b.do(cmd)
				b.throughSnapshot()
			}
			b.wantStarted(c.copies)
			if w := b.worker(); w.WaitsForQuiet() != c.waits {
				t.Errorf("the wait is %+v", w.Quiet)
			}
		})
	}
}

func TestDeployWaitsAndRollbackDoesNot(t *testing.T) {
	waiting := func(t *testing.T) *bench {
		b := trialBench(t)
		parts := b.writes(ToRelease, filesOf("bot.js", "third"))
		parts[len(parts)-1].(*WriteFiles).Wait = 5000
		b.must(parts...)
		b.throughSnapshot()
		b.install(3, InstallDone, joe, mike)
		b.wantReleases("replaced replaced starting")
		b.wantStarted("3 active")
		if wait := b.worker().Quiet; wait.Copy != 3 || wait.Limit != 5000 {
			t.Fatalf("the wait is %+v", wait)
		}
		return b
	}
	rollBack := func(b *bench, to uint64) { b.must(&Rollback{Bot: testBot, Rev: b.bot().Releases.Rev, Release: to}) }
	t.Run("calling it off keeps the process", func(t *testing.T) {
		b := waiting(t)
		rollBack(b, 2)
		b.wantReleases("replaced trial cancelled")
		b.wantStarted("3 active")
		if w := b.worker(); w.WaitsForQuiet() || w.Started != w.Version {
			t.Errorf("%+v", w)
		}
	})
	t.Run("an older release starts at once", func(t *testing.T) {
		b := waiting(t)
		rollBack(b, 1)
		b.install(1, InstallDone, joe)
		b.wantStarted("3 active, 4 starting")
	})
	t.Run("a restart goes on waiting during the install", func(t *testing.T) {
		b := trialBench(t)
		b.must(&RestartConsumer{ConsumerRef: theWorker, Version: b.worker().Version + 1, Wait: DefaultWait})
		parts := b.writes(ToRelease, filesOf("bot.js", "third"))
		parts[len(parts)-1].(*WriteFiles).Wait = DefaultWait
		b.must(parts...)
		b.wantStarted("3 active")
	})
	t.Run("a crash brings the new release", func(t *testing.T) {
		b := waiting(t)
		b.must(crash(3, false), raise(4, CopyReady))
		b.wantReleases("replaced replaced trial")
	})
}

func TestFindingsAreKept(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe),
		&ReportFindings{ConsumerRef: theWorker, ID: 1, Findings: Findings{StateFile: "/a", Job: "runs a timer"}},
		&ReportFindings{ConsumerRef: theWorker, ID: 1, Findings: Findings{StateFile: "/b", Cache: "enmap"}})
	b.throughSnapshot()
	want := Findings{StateFile: "/a", Cache: "enmap", Job: "runs a timer"}
	if got := b.worker().Copies[0].Findings; got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
