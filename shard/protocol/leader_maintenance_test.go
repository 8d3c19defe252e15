package protocol

import (
	"cmp"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The leader takes a lock from a process that is silent, no sooner than it may
// give away its shards.
func TestLeaderFreesLocksOfTheSilent(t *testing.T) {
	b := newLeaderBench(t, 1, "joe", "mike")
	b.apply(&fsm.Lock{Bot: testBot, Name: "x", Node: b.nodes[1]})
	held := func() (held bool) {
		b.m.View(func(_ uint64, s *fsm.State) { _, held = s.Bot(testBot).LockHolder("x") })
		return held
	}
	pass := func(d time.Duration, silent ...string) {
		for end := b.now + d; b.now < end; {
			b.pass(200*time.Millisecond, silent...)
			b.settle()
		}
	}
	pass(5 * time.Second)
	if !held() {
		t.Fatal("taken from a node that answers")
	}
	pass(b.l.Timing.Fresh, "mike")
	if !held() {
		t.Fatal("taken from a node that may be fresh still")
	}
	pass(time.Second, "mike")
	if held() {
		t.Error("never taken from a silent node")
	}
}

func TestLeaderRemovesASilentNodesWorkerOnlyForAnother(t *testing.T) {
	for name, tc := range map[string]struct {
		isOfferedElsewhere, lacksProgram, leadsAlone, isRemoved bool
		// sinceStall is how long before the silence the leader has stalled; 0 for never.
		sinceStall, silence time.Duration
	}{
		"another node can run it":    {isOfferedElsewhere: true, isRemoved: true},
		"no other node can":          {},
		"its node is the only voter": {isOfferedElsewhere: true, leadsAlone: true},
		"the leader has stalled too": {isOfferedElsewhere: true, sinceStall: time.Second},
		"the other has no program":   {isOfferedElsewhere: true, lacksProgram: true},
		"it has stalled long ago":    {isOfferedElsewhere: true, sinceStall: time.Minute, isRemoved: true},
		"the node stays silent": {
			isOfferedElsewhere: true, sinceStall: time.Second, silence: 12 * time.Second, isRemoved: true,
		},
	} {
		b := newLeaderBench(t, 1, "joe", "mike")
		b.l.Self = b.nodes[0]
		b.l.LeadsAlone = tc.leadsAlone
		worker := fsm.ConsumerRef{Bot: testBot, Consumer: fsm.WorkerConsumer}
		b.apply(&fsm.Rules{N: fsm.KnownRules})
		b.apply(&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 1, Node: b.nodes[0], Supervisor: 1}})
		b.apply(&fsm.BeginCopy{ConsumerRef: worker, ID: 1})
		b.apply(&fsm.UpdateCopy{ConsumerRef: worker, ID: 1, State: fsm.CopyReady})
		if tc.isOfferedElsewhere {
			setup := fsm.WorkerSetup{Node: b.nodes[1], Supervisor: 2, NeedsRelease: tc.lacksProgram}
			b.apply(&fsm.SetUpWorker{Bot: testBot, WorkerSetup: setup})
			b.apply(&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 2, Node: b.nodes[1], Supervisor: 2}})
		}
		if tc.sinceStall > 0 {
			b.l.StalledAt = b.now - tc.sinceStall
		}
		for range cmp.Or(tc.silence, 5*time.Second) / (200 * time.Millisecond) {
			b.pass(200*time.Millisecond, "joe")
			b.settle()
		}
		b.m.View(func(_ uint64, s *fsm.State) {
			consumer, _ := s.Bot(testBot).Consumer(fsm.WorkerConsumer)
			if active, _ := consumer.Active(); (active.ID != 1) != tc.isRemoved {
				t.Errorf("%s: the copies are %+v", name, consumer.Copies)
			}
		})
	}
}

func TestLeaderFailsASilentNodesMigrationOnlyIfItHasBegun(t *testing.T) {
	for _, hasBegun := range []bool{false, true} {
		b := newLeaderBench(t, 1, "joe", "mike")
		b.apply(&fsm.Rules{N: fsm.KnownRules})
		worker := fsm.ConsumerRef{Bot: testBot, Consumer: fsm.WorkerConsumer}
		deploy := fsm.WriteFiles{Bot: testBot, To: fsm.ToRelease, ID: 7, Migrate: "migrate"}
		code := fileset.Set{}.With(fileset.Changes{"bot.js": {Path: "bot.js"}})
		for write := range deploy.Commands(fileset.Set{}, code) {
			b.apply(write)
		}
		for i, node := range b.nodes {
			id := uint64(i + 1)
			setup := fsm.WorkerSetup{Node: node, Supervisor: id, AcceptsDeploys: true, NeedsRelease: true}
			done := fsm.Install{State: fsm.InstallDone, Seq: 1}
			b.apply(&fsm.SetUpWorker{Bot: testBot, WorkerSetup: setup},
				&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: id, Node: node, Supervisor: id}},
				&fsm.ReportInstall{Bot: testBot, Node: node, Release: 1, ID: deploy.ID, Install: done})
		}
		if hasBegun {
			b.apply(&fsm.BeginMigration{ExecRef: fsm.ExecRef{Bot: testBot, ID: deploy.ID, Node: b.nodes[0]}})
		}
		for range 25 {
			b.pass(200*time.Millisecond, "joe")
			b.settle()
		}
		b.m.View(func(_ uint64, s *fsm.State) {
			r, _ := s.Bot(testBot).Releases.Get(1)
			if (r.State == fsm.ReleaseMigrationFailed) != hasBegun || (r.Migration.Node == "joe") != hasBegun {
				t.Errorf("has begun: %t; the release is %v, with %+v", hasBegun, r.State, r.Migration)
			}
		})
	}
}
