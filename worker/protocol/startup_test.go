package protocol

import (
	"regexp"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

func TestStartIsGivenUpOnlyForSomethingBetter(t *testing.T) {
	for name, tc := range map[string]struct {
		arrange     func(*rig)
		computesFor time.Duration
		want        time.Duration // after which the start is given up; 0 for never
	}{
		"a lone node":                {func(*rig) {}, 0, 0},
		"another node":               {(*rig).offerElsewhere, 0, time.Minute},
		"it computes":                {(*rig).offerElsewhere, time.Hour, 0},
		"it has computed, and hangs": {(*rig).offerElsewhere, 70 * time.Second, 130 * time.Second},
		"the old process serves": {func(r *rig) {
			r.serve()
			r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
			r.run(0)
		}, time.Hour, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig()
			tc.arrange(r)
			c := r.started[len(r.started)-1]
			began := r.now
			var got time.Duration
			for got == 0 && r.now-began < 10*time.Minute {
				r.run(5 * time.Second)
				if r.now-began <= tc.computesFor {
					c.NoteCPU(100)
				}
				if !c.isServing() {
					got = r.now - began
				}
			}
			if got != tc.want {
				t.Errorf("the start is given up after %v, want %v", got, tc.want)
			}
			if wasLeftRunning := tc.want != time.Minute; (r.slowStarts == 1) != wasLeftRunning || r.slowStarts > 1 {
				t.Errorf("the owner was warned %d times", r.slowStarts)
			}
		})
	}
}

func TestStandbyThatHangsIsGivenUp(t *testing.T) {
	for percent, isKept := range map[float64]bool{0: false, 100: true} {
		r := newRig()
		r.serve()
		r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
		r.run(0)
		c := r.started[1]
		c.Standby = true
		for range 20 {
			r.run(5 * time.Second)
			c.NoteCPU(percent)
		}
		if c.isServing() != isKept {
			t.Errorf("a standby that uses %v %% of a core is kept: %t", percent, c.isServing())
		}
	}
}

func TestRestartReplacesAStartThatWasLeftRunning(t *testing.T) {
	r := newRigWith(link.Settings{})
	r.run(10 * time.Minute)
	r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
	r.run(5 * time.Second)
	r.exit(r.started[0])
	r.run(5 * time.Second)
	if len(r.stops) != 1 || len(r.started) != 2 {
		t.Errorf("%d copies were started, and %d stopped", len(r.started), len(r.stops))
	}
}

func TestEachNodeGivesASlowStartUpOnce(t *testing.T) {
	r := newRig()
	r.offerElsewhere()
	r.run(time.Minute)
	r.exit(r.started[0])
	r.run(time.Minute)
	for _, elsewhere := range r.worker().Copies {
		if elsewhere.State == fsm.CopyStarting {
			r.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: elsewhere.ID, State: fsm.CopyGone, Why: "too slow"})
		}
	}
	r.offerElsewhere()
	r.run(10 * time.Minute)
	if len(r.started) != 2 || !r.started[1].isServing() {
		t.Errorf("%d copies were started, and %d stopped", len(r.started), len(r.stops))
	}
}

func TestStartThatTakesItsGuildsDoesNotTimeOut(t *testing.T) {
	r := newRig()
	r.offerElsewhere()
	c := r.identify()
	stream, err := c.AddStream(r.now, nil, Identify{Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		stream.NoteGuildsWritten()
		r.run(50 * time.Second)
	}
	if !c.isServing() {
		t.Fatal("the copy was stopped while it took its guilds")
	}
	r.run(11 * time.Second)
	if c.isServing() {
		t.Error("the copy has taken nothing for a minute, and isn't stopped")
	}
}

func TestFirstLoginThatWaitsForGuildsDoesNotTimeOut(t *testing.T) {
	for _, hasSentLogin := range []bool{true, false} {
		r := newRig()
		r.offerElsewhere()
		r.connectShard()
		c := r.started[0]
		if hasSentLogin {
			c.NoteLogin()
		}
		for range 5 {
			r.commit("GUILD_CREATE", r.now) // each has a new id
			r.run(50 * time.Second)
		}
		if c.isServing() != hasSentLogin {
			t.Fatalf("has sent IDENTIFY: %t, still runs: %t", hasSentLogin, c.isServing())
		}
		r.run(11 * time.Second)
		if c.isServing() {
			t.Error("no guild has come for a minute, and the copy isn't stopped")
		}
	}
}

func TestStartTimeoutTellsTheLastLines(t *testing.T) {
	r := newRig()
	r.offerElsewhere()
	r.run(time.Minute)
	r.supervisor.Handle(link.Message{
		Op: link.OpEnded, Copy: r.started[0].ID, Why: "signal: terminated", LastLines: "connecting to the database",
	})
	r.run(0)
	want := regexp.MustCompile(`didn't connect .*; its last lines: connecting to the database$`)
	if why := r.worker().Why; !want.MatchString(why) {
		t.Errorf("the reason is %q", why)
	}
}
