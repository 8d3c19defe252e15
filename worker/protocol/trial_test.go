package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/link"
)

// deploy makes a release the current one.
func (r *rig) deploy(number uint64) {
	head := fsm.WriteFiles{Bot: "default", To: fsm.ToRelease, Rev: number - 1, ID: number}
	for write := range head.Commands(fileset.Set{}, fileset.Set{}) {
		r.apply(write)
	}
	done := fsm.Install{State: fsm.InstallDone, Seq: number}
	r.apply(&fsm.ReportInstall{Bot: "default", Node: r.Self, Release: number, ID: number, Install: done})
	r.run(0)
}

// newTrial returns the copy of a release on trial, which runs the event 1.
func newTrial() (*rig, *WorkerCopy) {
	r := newRig()
	r.deploy(1)
	r.exit(r.started[0])
	r.run(time.Second)
	c := r.serve()
	c.addons.knowBeginsAndLogouts = true
	c.events.running = 1
	c.events.add(&Event{Entry: &fsm.Entry{Pos: 1}, stream: c.connections.streams[0], state: eventRunning})
	return r, c
}

func TestCrashLeavesItsEventToTheFix(t *testing.T) {
	r, c := newTrial()
	r.deploy(2)
	c.Handle(nil, link.Message{Op: link.OpError, Event: 1})
	r.exit(c)
	if c.delivery.rerunPolicy().isLastRun(c.events.all[0]) {
		t.Error("the event counts as finished")
	}
}

func TestOneEventFailsOnlyOneRelease(t *testing.T) {
	r, c := newTrial()
	c.delivery.finish(1, 0)
	r.deploy(2)
	r.run(time.Second)
	r.exit(c)
	r.run(time.Second)
	r.exit(r.started[len(r.started)-1]) // release 2 fails to start, and release 1 is on trial again
	r.run(5 * time.Second)
	c = r.serve()
	r.run(time.Second)
	if c.Release != 1 || !c.trial.releaseInDoubt {
		t.Fatalf("release %d serves, with %+v", c.Release, c.trial)
	}
	c.addons.knowBeginsAndLogouts = true
	c.events.running = 1
	c.events.add(&Event{Entry: &fsm.Entry{Pos: 2}, stream: c.connections.streams[0], state: eventRunning})
	c.Handle(nil, link.Message{Op: link.OpError, Event: 2})
	r.exit(c)
	if !c.delivery.rerunPolicy().isLastRun(c.events.all[0]) {
		t.Error("the event runs again")
	}
}

func TestBlockedCopyDoesNotPassItsTrial(t *testing.T) {
	for _, blocked := range []bool{false, true} {
		r, c := newTrial()
		if !blocked {
			c.delivery.finish(1, 0)
		}
		c.settings.EventTimeoutMS = time.Hour.Milliseconds()
		r.run(TrialTime + time.Second)
		r.m.View(func(_ uint64, s *fsm.State) {
			if got := s.Bot("default").Releases.OnTrial(1); got != blocked {
				t.Errorf("blocked: %v, on trial: %v", blocked, got)
			}
		})
	}
}

func TestCrashAfterAFailureOfDiscordDoesNotCountAgainstTheRelease(t *testing.T) {
	for _, tc := range []struct {
		delay  time.Duration
		reruns string
		counts bool
	}{
		{time.Second, link.RerunsNever, false},
		{4 * time.Second, link.RerunsNever, true},
		{time.Second, link.RerunsCrash, true},
	} {
		r, c := newTrial()
		c.settings.Reruns = tc.reruns
		c.NoteDiscordFailure()
		r.run(tc.delay)
		r.exit(c)
		r.run(time.Second)
		r.m.View(func(_ uint64, s *fsm.State) {
			if release, _ := s.Bot("default").Releases.Get(1); (release.Crashes == 1) != tc.counts {
				t.Errorf("%+v: the release has %d crashes", tc, release.Crashes)
			}
		})
	}
}
