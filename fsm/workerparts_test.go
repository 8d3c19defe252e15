package fsm

import (
	"bytes"
	"testing"
)

func TestPartsAreSpreadEvenly(t *testing.T) {
	for _, c := range []struct{ setting, children, want string }{
		{"3", "", "joe mike robert"},
		{"7/20", "", "joe mike robert joe mike robert joe"},
		{PartsOfManager, "3/6", "joe joe mike robert"},
		{"", "3", "joe joe joe joe"},
	} {
		t.Run(c.setting, func(t *testing.T) {
			b := newPartsBench(t, c.setting, c.children, emptyFolder)
			b.wantActive(placeOfCopy, c.want)
			if active := len(b.bot().PartsInUse()); len(b.starts) > active+1 {
				t.Errorf("a part was moved after its first start: %v", b.starts)
			}
		})
	}
}

func TestOnlyTheShareOfADeadNodeMoves(t *testing.T) {
	b := runningParts(t, "6", "")
	b.down(mike)
	b.wantStarts("1 4")
	b.wantActive(placeOfCopy, "joe joe robert joe robert robert")
	b.up(NodeRef{ID: "mike", Inc: 2})
	b.settle()
	b.wantStarts("1 4")
	b.wantActive(placeOfCopy, "joe mike robert joe mike robert")
}

func TestReplicatedFilesKeepPartsTogether(t *testing.T) {
	b := newPartsBench(t, "3", "", deploysWithFiles)
	b.wantActive(placeOfCopy, "joe joe joe")
	b.must(b.claim(joe, 11, ""))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.deploy()
	b.wantActive(releaseOfCopy, "2 2 2")
	b.down(joe)
	b.wantActive(placeOfCopy, "mike mike mike")
}

func TestOrderOfARollingRestart(t *testing.T) {
	for _, c := range []struct{ setting, children, want string }{
		{"3/6", "", "4-5 2-3 0-1"},
		{PartsOfManager, "3", "2 1 0 main"},
	} {
		b := runningParts(t, c.setting, c.children)
		b.restartAll()
		b.wantStarts(c.want)
		if w := b.worker(); w.Started != w.Version {
			t.Errorf("%s: version %d of %d has started", c.setting, w.Started, w.Version)
		}
	}
}

func TestHowACanaryEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end          func(*partsBench)
		starts, runs string
		state        ReleaseState
	}{
		"the others wait":        {func(*partsBench) {}, "", "1 1 2", ReleaseTrial},
		"it passes":              {func(b *partsBench) { b.judge("") }, "1 0", "2 2 2", ReleaseTrial},
		"it fails":               {func(b *partsBench) { b.judge("errors") }, "2", "1 1 1", ReleaseCanaryFailed},
		"it crashes":             {func(b *partsBench) { b.crashPart("2") }, "2", "1 1 1", ReleaseCrashed},
		"another part crashes":   {func(b *partsBench) { b.crashPart("0") }, "0", "1 1 2", ReleaseTrial},
		"its node dies":          {func(b *partsBench) { b.down(robert) }, "2", "1 1 2", ReleaseTrial},
		"a restart is asked for": {(*partsBench).restartAll, "", "1 1 2", ReleaseTrial},
		"a rollback": {
			func(b *partsBench) { b.must(&Rollback{testBot, b.bot().Releases.Rev, 1}) }, "2", "1 1 1", ReleaseCancelled,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := runningParts(t, "3", "")
			b.deploy()
			b.wantStarts("2")
			c.end(b)
			b.wantStarts(c.starts)
			b.wantActive(releaseOfCopy, c.runs)
			if r, _ := b.bot().Releases.Get(2); r.State != c.state {
				t.Errorf("the release is %v, want %v", r.State, c.state)
			}
		})
	}
}

func TestAProgramWithOneProcessEndsAllParts(t *testing.T) {
	b := runningParts(t, PartsOfManager, "2")
	b.wantedChildren = nil
	b.restartAll()
	b.wantActive(releaseOfCopy, "1")
	if b.bot().HasParts() {
		t.Errorf("parts are left\n%s", b.describe())
	}
}

// TestDeployDuringACanary: a release that nobody has judged doesn't reach all parts because its successor has failed.
func TestDeployDuringACanary(t *testing.T) {
	for _, c := range []struct {
		rules      uint64
		afterThird string
	}{{rulesLastingCanary - 1, "1 1 2"}, {rulesLastingCanary, "1 1 1"}} {
		b := runningParts(t, "3", "")
		b.state.Rules = c.rules
		b.deploy()
		b.wantActive(releaseOfCopy, "1 1 2")
		b.deploy()
		b.wantActive(releaseOfCopy, "1 1 3")
		b.judge("errors")
		b.wantActive(releaseOfCopy, c.afterThird)
		b.judge("errors")
		b.wantActive(releaseOfCopy, "1 1 1")
	}
}

func TestAFailedMigrationDuringACanary(t *testing.T) {
	b := runningParts(t, "3", "")
	b.deploy()
	b.wantActive(releaseOfCopy, "1 1 2")
	b.must(b.deployWithMigration())
	b.wantActive(releaseOfCopy, "")
	b.must(&BeginMigration{b.migration()}, &EndExec{b.migration(), "no such table"})
	b.wantActive(releaseOfCopy, "1 1 1")
}

func TestAPartThatKeepsCrashingDoesNotWaitForTheCanary(t *testing.T) {
	b := runningParts(t, "3", "")
	b.deploy()
	b.wantActive(releaseOfCopy, "1 1 2")
	b.crashPart("0")
	b.wantActive(releaseOfCopy, "1 1 2")
	b.crashPart("0")
	b.wantActive(releaseOfCopy, "2 1 2")
	b.judge("errors")
	b.wantActive(releaseOfCopy, "1 1 1")
}

func TestCrashesOfAPartsOldCodeDoNotCountAgainstAnEvent(t *testing.T) {
	b := runningParts(t, "3", "")
	b.deploy()
	b.wantActive(releaseOfCopy, "1 1 2")
	b.messages(1)
	pos := b.bot().LastPos
	for range AloneAfter + 1 { // the last crash is the first of the new code
		part := b.bot().workerParts()[0]
		cp, _ := part.Active()
		b.propose(&Ack{ConsumerRef: refOf(part), ID: cp.ID, Progress: Progress{Read: pos, Open: []OpenEvent{{Pos: pos}}}})
		b.propose(&UpdateCopy{
			ConsumerRef: refOf(part), ID: cp.ID, State: CopyStopping, Why: "killed", Suspects: []uint64{pos},
		})
		for b.bot().workerParts()[0].inState(CopyActive) == nil {
			for _, node := range []NodeRef{joe, mike, robert} {
				b.supervise(node)
			}
			b.eachCopy(b.advance)
		}
	}
	if event, _ := b.bot().workerParts()[0].Opened(pos); event.Deaths != 1 || b.bot().DeadCount() != 0 {
		t.Errorf("the event has seen %d crashes, and there are %d dead letters", event.Deaths, b.bot().DeadCount())
	}
}

func TestAManagerWithoutItsPartsIsNoFallback(t *testing.T) {
	b := runningParts(t, PartsOfManager, "2")
	b.configure("")
	b.eachCopy(b.advance) // the successor starts when the parts have ended
	b.must(crash(new(b.worker()).inState(CopyStarting).ID, true))
	b.wantActive(releaseOfCopy, "1 1 1")
}

func TestAReleaseServesOnlyWhenAPartDoes(t *testing.T) {
	b := newPartsBench(t, PartsOfManager, "2", emptyFolder)
	for range 20 {
		if _, isActive := new(b.worker()).Active(); !isActive {
			b.supervise(joe)
			b.supervise(mike)
			b.supervise(robert)
			b.eachCopy(b.advance)
		}
	}
	manager, isActive := new(b.worker()).Active()
	if release, _ := b.bot().Releases.Get(1); !isActive || release.State != ReleaseStarting {
		t.Fatalf("with only a manager, the release is %v\n%s", release.State, b.describe())
	}
	b.must(&UpdateCopy{ConsumerRef: theWorker, ID: manager.ID, State: CopyStopping, Why: "exit status 1"})
	if release, _ := b.bot().Releases.Get(1); release.State != ReleaseStartFailed {
		t.Errorf("after the manager's crash, the release is %v", release.State)
	}
}

func TestAStopSwitchesAllPartsAtOnce(t *testing.T) {
	b := runningParts(t, "3", "")
	b.must(stopWorker(0))
	b.deploy()
	b.wantActive(releaseOfCopy, "")
	b.must(resumeWorker(b.worker().Stop.Rev))
	b.wantActive(releaseOfCopy, "2 2 2")
}

func TestAMigrationSwitchesAllPartsAtOnce(t *testing.T) {
	for _, c := range []struct{ setting, children, failure, want string }{
		{"3", "", "", "2 2 2"},
		{"3", "", "no such table", "1 1 1"},
		{PartsOfManager, "2", "", "2 2 2"},
		{PartsOfManager, "2", "no such table", "1 1 1"},
	} {
		b := runningParts(t, c.setting, c.children)
		b.must(b.deployWithMigration())
		b.wantActive(releaseOfCopy, "")
		b.must(&BeginMigration{b.migration()}, &EndExec{b.migration(), c.failure})
		b.wantActive(releaseOfCopy, c.want)
	}
}

func TestNoPartsWhileTheRulesAreHeld(t *testing.T) {
	run := func(setting string, isManager bool) *bench {
		b := setup(t)
		config := []byte(`{"worker_parts":"` + setting + `"}`)
		b.must(&Rules{N: RulesParts - 1}, &Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: config})
		ready := raise(1, CopyReady)
		ready.IsManager = isManager
		report := ack(1, b.bot().LastPos)
		report.Runs = Runs{Ended: uint64(len(setting))}
		b.must(offer(1, joe), identify(1), ready, report)

		child := offer(2, joe)
		child.Shards = ShardList{Total: 2, IDs: []int{0}}
		child.Consumer = PartConsumer(child.Shards)
		child.Parent = 1
		b.wantCode(Refused, child)
		b.wantCode(Refused, &LaunchPart{Bot: testBot, Manager: 1, Seq: 1, Shards: child.Shards, Launch: "{}"})
		b.must(&RestartConsumer{ConsumerRef: theWorker, Version: 1, Wait: DefaultWait})
		return b
	}
	plain := run("", false)
	for _, setting := range []string{"2", PartsOfManager} {
		b := run(setting, true)
		if b.state.anyParts() || !bytes.Equal(b.snapshot(), plain.snapshot()) {
			t.Errorf("%s: the state differs from that of a node that knows no parts", setting)
		}
	}
}

func TestPartsAreSpreadAtOnceAfterAMigration(t *testing.T) {
	b := runningParts(t, PartsOfManager, "3")
	b.must(b.deployWithMigration())
	b.wantActive(releaseOfCopy, "")
	b.must(&BeginMigration{b.migration()}, &EndExec{ExecRef: b.migration()})
	b.wantStarts("main 0 1 2")
}

// TestARollbackCallsOffNoRestart: the restart may be for a variable, which the old processes lack.
func TestARollbackCallsOffNoRestart(t *testing.T) {
	for _, c := range []struct{ setting, children, want string }{
		{"3", "", "2 1 0"},
		{PartsOfManager, "2", "1 0 main"},
	} {
		b := runningParts(t, c.setting, c.children)
		b.deploy()
		b.settle()
		b.restartAll()
		b.throughSnapshot()
		b.starts = nil
		b.judge("errors")
		b.wantStarts(c.want)
	}
}

func TestPartsWithFilesLeaveADrainingNodeTogether(t *testing.T) {
	b := newPartsBench(t, "3", "", deploysWithFiles)
	b.wantActive(placeOfCopy, "joe joe joe")
	b.must(b.claim(joe, 11, ""))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.must(&Drain{ID: joe.ID, On: true})
	for _, part := range b.bot().workerParts() {
		if len(b.bot().ServingNodes()) != 3 {
			t.Fatalf("a part has ended before %s is quiet:\n%s", part.Name, b.describe())
		}
		b.must(&ReportUse{ConsumerRef: refOf(part), ID: part.Quiet.Copy, Version: part.Version})
	}
	if b.bot().AnyWorkerCopy(func(cp *Copy) bool { return cp.State == CopyActive && cp.Node == joe }) {
		t.Errorf("a part stays:\n%s", b.describe())
	}
}
