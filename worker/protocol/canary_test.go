package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// canaryRig has a worker with one part, whose listeners never end.
type canaryRig struct{ *program }

// newCanaryRig returns when release 1 serves.
func newCanaryRig() *canaryRig {
	r := newRigWith(link.Settings{CanaryMS: 60_000, QuietTimeoutMS: 120_000})
	r.connectShard()
	r.apply(&fsm.Configure{Bot: "default", Rev: 1, Config: []byte(`{"worker_parts":"1"}`)})
	c := &canaryRig{&program{rig: r, copy: r.started[0]}}
	r.deploy(1)
	c.replaceProcess()
	c.pass(time.Minute + time.Second)
	c.apply(&fsm.NoteOutcomes{Bot: "default", Outcomes: []fsm.Outcome{{Handler: "work", Release: 1, HasWorked: true}}})
	return c
}

// replaceProcess ends the process when it is told to, and has its successor log in.
func (c *canaryRig) replaceProcess() {
	for c.copy.shutdown.phase < exiting {
		c.run(time.Second)
	}
	c.exit(c.copy)
	c.run(time.Second)
	c.program = c.login(link.Message{}, time.Hour)
	c.tick = 50 * time.Millisecond
}

// fail reports that users have met an error in a release. place is the command and the file.
func (c *canaryRig) fail(release uint64, place, text string, users ...int) {
	command, _, _ := strings.Cut(place, "/")
	for _, user := range users {
		count := fsm.ReleaseUsers{Release: release, Users: fsm.DistinctOf(discord.Snowflake(user)), Last: c.wall()}
		c.apply(&fsm.ReportErrors{Bot: "default", ID: c.index, Groups: fsm.ErrorList{{
			ID: "at-" + place, Site: place, Place: place, Title: "TypeError", Handler: command, Text: text,
			First: c.wall(), Last: c.wall(), Release: release,
			ByRelease: []fsm.ReleaseUsers{count},
		}}})
	}
}

// awaitVerdict returns why release 2 has failed, or "".
func (c *canaryRig) awaitVerdict() (failure string) {
	for end := c.now + time.Hour; c.worker().Rollout.Canary != "" && c.now < end; {
		c.pass(c.tick)
	}
	c.m.View(func(_ uint64, s *fsm.State) {
		release, _ := s.Bot("default").Releases.Get(2)
		failure = release.Why
	})
	return failure
}

func TestVerdictOfACanary(t *testing.T) {
	type step = func(*canaryRig)
	threeFail := func(c *canaryRig) { c.fail(2, "work/a.js", "broken", 1, 2, 3) }
	after := func(d time.Duration, do step) step {
		return func(c *canaryRig) {
			c.pass(d)
			do(c)
		}
	}
	for name, tc := range map[string]struct {
		before, during []step
		evidence       string
		seconds        int
	}{
		"nobody uses it": {seconds: 60},
		"three users meet an error": {
			during: []step{threeFail}, seconds: 10,
			evidence: "3 users have met error at-work/a.js (TypeError in work at work/a.js)",
		},
		"they do so at the end": {during: []step{after(55*time.Second, threeFail)}, evidence: "3 users", seconds: 65},
		"two users keep trying": {
			during: []step{func(c *canaryRig) { c.fail(2, "work/a.js", "broken", 1, 2, 1, 2, 1, 2) }}, seconds: 60,
		},
		"the old release has had the error": {
			before: []step{func(c *canaryRig) { c.fail(1, "work/a.js", "broken", 9) }},
			during: []step{threeFail}, seconds: 60,
		},
		"it had it in a file of another name": {
			before: []step{func(c *canaryRig) { c.fail(1, "work/b.js", "broken", 9) }},
			during: []step{threeFail}, seconds: 60,
		},
		"that was over a day ago": {
			before: []step{func(c *canaryRig) {
				c.fail(1, "work/a.js", "broken", 9)
				c.now += 24 * time.Hour
			}},
			during: []step{threeFail}, evidence: "3 users", seconds: 10,
		},
		"it has had another error": {
			before: []step{func(c *canaryRig) { c.fail(1, "work/b.js", "other", 9) }}, during: []step{threeFail},
			evidence: "3 users", seconds: 10,
		},
		"another part has it a little later": {
			during:  []step{threeFail, after(9*time.Second, func(c *canaryRig) { c.fail(1, "work/a.js", "broken", 9) })},
			seconds: 60,
		},
		"it has it in another command": {
			during: []step{threeFail, func(c *canaryRig) { c.fail(1, "daily/a.js", "broken", 9) }}, seconds: 60,
		},
		"it once had it in another command": {
			before: []step{func(c *canaryRig) { c.fail(1, "daily/a.js", "broken", 9) }}, during: []step{threeFail},
			evidence: "3 users", seconds: 10,
		},
		"the command has never worked": {
			during: []step{func(c *canaryRig) { c.fail(2, "new/a.js", "broken", 1, 2, 3) }}, seconds: 60,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCanaryRig()
			for _, do := range tc.before {
				do(c)
			}
			c.deploy(2)
			c.replaceProcess()
			began := c.now
			for _, do := range tc.during {
				do(c)
			}
			failure := c.awaitVerdict()
			seconds := int((c.now - began) / time.Second)
			hasEvidence := (failure == "") == (tc.evidence == "") && strings.Contains(failure, tc.evidence)
			if !hasEvidence || seconds != tc.seconds {
				t.Errorf("%q after %d s, want %q after %d s", failure, seconds, tc.evidence, tc.seconds)
			}
		})
	}
}

func TestRollbackDoesNotWaitForListenersThatHang(t *testing.T) {
	rollback := &fsm.Rollback{Bot: "default", Rev: 2, Release: 1}
	restart := &fsm.RestartConsumer{ConsumerRef: rigWorker}
	for name, tc := range map[string]struct {
		cmd     fsm.Command
		hanging int
		age     time.Duration
		want    time.Duration
	}{
		"three hang":         {rollback, 3, 11 * time.Second, longestPause},
		"they begin to hang": {rollback, 3, 2 * time.Second, 8*time.Second + longestPause},
		"two are just slow":  {rollback, 2, 11 * time.Second, 30 * time.Second},
		"it is no rollback":  {restart, 3, 11 * time.Second, 30 * time.Second},
	} {
		c := newCanaryRig()
		c.deploy(2)
		c.replaceProcess()
		c.awaitVerdict()
		for range tc.hanging {
			c.say()
		}
		c.pass(tc.age)
		restart.Version = c.worker().Version + 1
		c.apply(tc.cmd)
		done := fsm.Install{State: fsm.InstallDone, Seq: 9}
		c.apply(&fsm.ReportInstall{Bot: "default", Node: c.Self, Release: 1, ID: 1, Install: done})
		began := c.now
		for c.copy.isServing() && c.now-began < time.Hour {
			c.pass(time.Second)
		}
		if took := c.now - began; took != tc.want {
			t.Errorf("%s: the drain took %v, want %v", name, took, tc.want)
		}
	}
}

func TestAPartReportsWhatIsLeftOfTheWait(t *testing.T) {
	c := newCanaryRig()
	c.copy.Handle(nil, link.Message{Op: link.OpUsed})
	c.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: c.worker().Version + 1, Wait: fsm.DefaultWait})
	c.run(QuietAfter + time.Second)
	if report := c.copy.quietWait.call.cmd.(*fsm.ReportUse); report.For != "" || report.Left != 90_000 {
		t.Errorf("the last report is %+v", report)
	}
}
