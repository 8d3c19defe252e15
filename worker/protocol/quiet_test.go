package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
)

func TestRestartWaitsUntilNothingIsUsed(t *testing.T) {
	usual := link.Settings{QuietTimeoutMS: 120_000}
	overlap := link.Settings{QuietTimeoutMS: 120_000, Overlap: true}
	const always = time.Hour
	for name, tc := range map[string]struct {
		settings link.Settings
		limit    fsm.WaitLimit
		usedFor  time.Duration // after the restart; below 0, the last use was so long before it
		voice    bool
		want     time.Duration
	}{
		"an idle bot":           {usual, fsm.DefaultWait, -QuietAfter, false, 0},
		"a recent click":        {usual, fsm.DefaultWait, -10 * time.Second, false, 20 * time.Second},
		"a game":                {usual, fsm.DefaultWait, 50 * time.Second, false, 80 * time.Second},
		"a bot that never ends": {usual, fsm.DefaultWait, always, false, 2 * time.Minute},
		"music":                 {usual, 600_000, -QuietAfter, true, 10 * time.Minute},
		"now":                   {usual, fsm.NoWait, always, false, 0},
		"switched off":          {link.Settings{}, fsm.DefaultWait, always, false, 0},
		"an overlap":            {overlap, fsm.DefaultWait, always, false, 0},
		"unless it is asked to": {overlap, 5000, always, false, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRigWith(tc.settings)
			c := r.serve()
			if tc.voice {
				c.voice.set(1, voiceState{joined: true})
			}
			c.Handle(nil, link.Message{Op: link.OpUsed})
			r.run(max(0, -tc.usedFor))
			asked := r.now
			r.apply(&fsm.RestartConsumer{ConsumerRef: c.Ref, Version: 1, Wait: tc.limit})
			for r.run(0); len(r.started) == 1 && len(r.stops) == 0 && r.now-asked < always; r.run(time.Second) {
				if wait := r.worker().Quiet; wait.For == "" || wait.Until <= r.wall() {
					t.Fatalf("after %v the status can't say what the restart waits for: %+v", r.now-asked, wait)
				}
				if r.now-asked <= tc.usedFor {
					c.Handle(nil, link.Message{Op: link.OpUsed})
				}
			}
			if got := r.now - asked; got != tc.want {
				t.Errorf("the restart has waited %v, want %v", got, tc.want)
			}
		})
	}
}

func TestOnlyAHurriedDrainGivesUpOnUsers(t *testing.T) {
	for name, tc := range map[string]struct {
		cmd  fsm.Command
		want time.Duration
	}{
		"--now, or a rollback": {&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1}, youngFor},
		"a usual restart": {
			&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1, Wait: fsm.DefaultWait}, 30 * time.Second,
		},
	} {
		r := newRigWith(link.Settings{QuietTimeoutMS: 120_000})
		r.connectShard()
		p := r.login(link.Message{}, time.Hour)
		p.tick = beatEvery
		r.say()
		p.pass(time.Minute)
		p.copy.Handle(nil, link.Message{Op: link.OpFinal, Event: p.ends[0].pos})
		asked := r.now
		r.apply(tc.cmd)
		p.pass(time.Minute)
		if len(r.stops) != 1 || r.stops[0]-asked != tc.want {
			t.Errorf("%s: asked at %v, and stopped at %v; want %v later", name, asked, r.stops, tc.want)
		}
	}
}

func TestSuccessorStartsWhenTheOldProcessHasEnded(t *testing.T) {
	for name, settings := range map[string]link.Settings{"by default": {}, "with --standby": {Standby: true}} {
		r := newRigWith(settings)
		old := r.serve()
		r.apply(&fsm.RestartConsumer{ConsumerRef: old.Ref, Version: 1})
		r.run(5 * time.Second)
		if len(r.stops) != 1 || len(r.started) != 1 {
			t.Errorf("%s: %d copies are stopped, and %d were started", name, len(r.stops), len(r.started))
		}
		r.exit(old)
		r.run(0)
		if len(r.started) != 2 {
			t.Errorf("%s: no successor has started", name)
		}
	}
}

// Only an add-on knows whether something in the process's memory takes a click.
func TestMenusCountAsUseOnlyWithoutAnAddon(t *testing.T) {
	for tracking, want := range map[tracking]bool{trackedByAddon: false, trackedByPing: true} {
		c := newRig().serve()
		c.addons.tracking = tracking
		c.WroteAnswer(&Interaction{}, deferral.Message, "")
		if isUsed := c.quietWait.inUseUntil > c.now(); isUsed != want {
			t.Errorf("with tracking %d, a restart waits: %t", tracking, isUsed)
		}
	}
}

func TestRestartWaitsAMomentForTheCollectorOfANewMenu(t *testing.T) {
	r := newRigWith(link.Settings{QuietTimeoutMS: 120_000})
	c := r.serve()
	c.addons.tracking = trackedByAddon
	c.NoteMenuUse()
	asked := r.now
	r.apply(&fsm.RestartConsumer{ConsumerRef: c.Ref, Version: 1, Wait: fsm.DefaultWait})
	for r.run(0); r.worker().Quiet.For != ""; r.run(100 * ms) {
		c.NoteMenuUse() // users go on clicking a panel
	}
	if waited := r.now - asked; waited != collectorDelay {
		t.Errorf("the restart has waited %v", waited)
	}
}

func TestEachReturnHomeWaitsForAQuietMoment(t *testing.T) {
	home := fsm.NodeRef{ID: "home", Inc: 1}
	for _, overlap := range []bool{false, true} {
		settings := link.Settings{QuietTimeoutMS: 120_000, Overlap: overlap}
		r := newConfiguredRig(`{"placement":"prefer:home","failback":true}`, settings)
		c := r.serve()
		r.apply(&fsm.Up{Node: home})
		r.apply(&fsm.Offer{ConsumerRef: rigWorker, Copy: fsm.Copy{ID: 999, Node: home, Supervisor: 999}})
		beginReturn := func() {
			c.Handle(nil, link.Message{Op: link.OpUsed})
			r.apply(&fsm.ReturnWorker{Bot: rigWorker.Bot, Returns: fsm.RecentMoves{To: home}})
			r.run(QuietAfter - time.Second)
			if r.worker().Quiet.For == "" {
				t.Fatalf("overlap %v: the return doesn't wait: %+v", overlap, r.worker())
			}
		}
		beginReturn()
		r.apply(&fsm.Drain{ID: home.ID, On: true})
		r.run(2 * time.Minute) // the limit of the first wait passes
		r.apply(&fsm.Drain{ID: home.ID})
		beginReturn()
		r.run(5 * time.Second)
		worker := r.worker()
		if next, _ := worker.Copy(999); next.State != fsm.CopyStarting && len(r.stops) == 0 {
			t.Errorf("overlap %v: the return doesn't begin: %+v", overlap, worker)
		}
	}
}

func TestANodesDrainWaitsForAQuietMoment(t *testing.T) {
	r := newRigWith(link.Settings{QuietTimeoutMS: 120_000, Overlap: true})
	c := r.serve()
	other := fsm.NodeRef{ID: "other", Inc: 1}
	r.apply(&fsm.Up{Node: other})
	r.apply(&fsm.Offer{ConsumerRef: rigWorker, Copy: fsm.Copy{ID: 999, Node: other, Supervisor: 999}})
	hasBegun := func() bool {
		worker := r.worker()
		next, _ := worker.Copy(999)
		return next.State == fsm.CopyStarting || len(r.stops) > 0
	}
	c.Handle(nil, link.Message{Op: link.OpUsed})
	r.apply(&fsm.Drain{ID: c.host.Self.ID, On: true})
	if r.run(QuietAfter - time.Second); hasBegun() {
		t.Fatal("the bot moves while a menu is in use")
	}
	if r.run(5 * time.Second); !hasBegun() {
		t.Errorf("the bot stays: %+v", r.worker())
	}
}
