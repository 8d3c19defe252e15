package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// configure gives the bot the members of worker_settings, without a step of the host.
func (r *rig) configure(t *testing.T, members string) {
	t.Helper()
	cmd := &fsm.Configure{Bot: "default", Config: []byte(`{"worker_settings":{` + members + `}}`)}
	r.m.View(func(_ uint64, s *fsm.State) { cmd.Rev = s.Bot("default").ConfigRev })
	if res := r.apply(cmd); res.Code != fsm.OK {
		t.Fatal(res)
	}
}

func TestRunningCopyFollowsOnlySomeSettings(t *testing.T) {
	r := newRigWith(link.Settings{Reruns: link.RerunsNever})
	c := r.serve()
	r.configure(t, `"worker_drain_timeout":"5s","worker_reruns":"crash","from_a_newer_version":"1"`)
	r.run(time.Second)
	if c.settings.DrainTimeoutMS != 5000 || c.settings.Reruns != link.RerunsNever || len(r.started) != 1 {
		t.Errorf("%d starts, with %+v", len(r.started), c.settings)
	}
	got := r.Settings()[0]
	if got.Values["worker_reruns"] != "crash" || len(got.Running) != 1 || got.Running["worker_reruns"] != "never" {
		t.Errorf("%+v", got)
	}
	r.configure(t, "")
	r.run(time.Second)
	if c.settings.DrainTimeoutMS != 30_000 || len(r.Settings()[0].Running) != 0 {
		t.Errorf("without the settings: %+v", c.settings)
	}
}

// The restart picks the old offer before the node has seen the setting.
func TestOfferFromBeforeAChangeIsNotStarted(t *testing.T) {
	r := newRigWith(link.Settings{Overlap: true})
	r.serve()
	r.configure(t, `"worker_exclusive":"true"`)
	r.apply(&fsm.RestartConsumer{ConsumerRef: r.supervisor.ref, Version: 1})
	r.run(5 * time.Second)
	if len(r.started) != 1 || len(r.stops) == 0 {
		t.Fatalf("%d starts and %d stops; want the old copy's end first", len(r.started), len(r.stops))
	}
	r.exit(r.started[0])
	r.run(time.Second)
	next := r.serve()
	active, _ := r.worker().Active()
	if len(r.started) != 2 || active.ID != next.ID || active.Overlaps() || next.settings.Overlap || r.worker().Crashes != 0 {
		t.Errorf("%d starts, %d crashes, active: %+v", len(r.started), r.worker().Crashes, active)
	}
}

func TestOverlapEndsWithoutARestart(t *testing.T) {
	for name, standby := range map[string]bool{"alone": false, "with a standby": true} {
		t.Run(name, func(t *testing.T) {
			r := newRigWith(link.Settings{Overlap: true, Standby: standby, QuietTimeoutMS: 120_000})
			c := r.serve()
			r.configure(t, `"worker_overlap":"false"`)
			r.run(time.Second)
			if active, _ := r.worker().Active(); active.Overlaps() {
				t.Errorf("the state lets a successor start beside %+v", active)
			}
			if wait := longestQuietWait(fsm.DefaultWait, &c.settings); wait != 2*time.Minute {
				t.Errorf("a restart waits %v for open menus", wait)
			}
			r.configure(t, "")
			r.run(time.Second)
			if c.settings.Overlap {
				t.Error("the copy has its overlap back, but the state would stop it before its successor starts")
			}
		})
	}
}
