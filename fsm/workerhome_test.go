package fsm

import (
	"fmt"
	"testing"
)

const homeIsJoe = `,"placement":"prefer:joe","failback":true`

func returnTo(node NodeRef) *ReturnWorker { return &ReturnWorker{testBot, RecentMoves{To: node}} }

func (b *bench) quietMoment(id uint64) Command {
	return &ReportUse{ConsumerRef: theWorker, ID: id, Version: b.worker().Version}
}

func (b *bench) takeover(to string) Command {
	return &Pin{Bot: testBot, Rev: b.bot().PinRev, To: to, Why: WhyTakeover, Layout: b.bot().Layout, Shards: []uint32{0}}
}

// awayBench has copy 1 run release 1 with files at mike, which offers 2. joe offers 3.
func awayBench(t *testing.T, config string) *bench {
	b := workerBench(t, config)
	b.must(setUp(joe, deploysWithFiles), setUp(mike, deploysWithFiles), exclusiveOffer(1, mike))
	b.deploy()
	b.install(1, InstallDone, joe, mike)
	b.must(b.claim(mike, 11, ""), raise(1, CopyReady))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.must(exclusiveOffer(2, mike), exclusiveOffer(3, joe))
	b.wantStarted("1 active")
	return b
}

func TestWorkerReturnsAtAQuietMoment(t *testing.T) {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe))
	b.throughSnapshot()
	b.wantStarted("1 active")
	b.must(b.quietMoment(1))
	b.wantStarted("1 draining")
	b.must(raise(1, CopyGone), raise(3, CopyReady))
	b.wantStarted("3 active")
	b.wantCode(Old, returnTo(joe))
}

func TestWhatCallsAReturnOff(t *testing.T) {
	for name, cause := range map[string]func(*bench){
		"the home dies":              func(b *bench) { b.must(&Down{Node: joe}) },
		"the home is drained":        func(b *bench) { b.must(&Drain{ID: "joe", On: true}) },
		"its disk fills":             func(b *bench) { b.must(fullDisk(joe)) },
		"it has data on a full disk": func(b *bench) { b.must(hasWritten(joe, "bot.db"), fullDisk(joe)) },
		"a deploy begins":            (*bench).deploy,
		"the worker is pinned":       func(b *bench) { b.must(b.takeover("mike")) },
		"files are unreplicated":     func(b *bench) { b.must(b.claim(mike, 11, "large")) },
	} {
		t.Run(name, func(t *testing.T) {
			b := awayBench(t, homeIsJoe)
			b.must(returnTo(joe))
			cause(b)
			b.wantCode(Old, b.quietMoment(1))
			b.wantCode(Old, returnTo(joe))
			b.wantStarted("1 active")
		})
	}
}

// onlyHome is the placement that `botnode setup` gives a bot.
const onlyHome = `,"placement":"prefer:joe"`

func TestReturnWithoutFailbackTakesItsRulesAndItsSetting(t *testing.T) {
	b := awayBench(t, onlyHome)
	b.must(returnTo(joe), b.quietMoment(1))
	b.wantStarted("1 draining")

	awayBench(t, onlyHome+`,"settings":{"failback_if_needed":"false"}`).wantCode(Old, returnTo(joe))

	b = awayBench(t, onlyHome)
	b.state.Rules = rulesNeededHome - 1
	b.wantCode(Old, returnTo(joe))
}

func TestTurningFailbackOffEndsAReturn(t *testing.T) {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe))
	config := b.bot().Config
	config.Failback = false
	b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: config.encode()})
	b.wantCode(Old, b.quietMoment(1))
	b.wantStarted("1 active")
}

func TestEachKindOfRestartEndsAtHome(t *testing.T) {
	restart := RestartConsumer{ConsumerRef: theWorker, Version: 2}
	for name, cause := range map[string]func(*bench){
		"a crash":               func(b *bench) { b.must(crash(1, false)) },
		"an early crash":        func(b *bench) { b.must(crash(1, true)) },
		"a scheduled restart":   func(b *bench) { b.must(&RestartBySetting{AutoRestart{Copy: 1}, restart}) },
		"an operator's restart": func(b *bench) { b.must(&restart) },
		"a deploy": func(b *bench) {
			b.deploy()
			b.install(2, InstallDone, mike, joe)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := awayBench(t, onlyHome)
			cause(b)
			b.do(raise(1, CopyGone))
			b.wantStarted("3 starting")
		})
	}
}

// Nothing has tried the home since it came back, so the state can't tell a broken home from a broken release.
func TestUntriedBrokenHomeFailsOneDeploy(t *testing.T) {
	b := awayBench(t, onlyHome)
	b.deploy()
	b.install(2, InstallDone, mike, joe)
	b.must(raise(1, CopyGone), exclusiveOffer(4, joe), crash(3, true))
	b.must(exclusiveOffer(5, joe), crash(4, true), raise(2, CopyReady), exclusiveOffer(6, mike))
	b.wantStarted("2 active")
	b.deploy()
	b.install(3, InstallDone, mike, joe)
	b.must(raise(2, CopyGone))
	b.wantStarted("6 starting")
}

// failedHomeBench has copy 2 at mike, after 3 has failed at joe. mike offers 4, and joe 5.
func failedHomeBench(t *testing.T) *bench {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe), b.quietMoment(1), raise(1, CopyGone), crash(3, true), raise(2, CopyReady))
	b.must(exclusiveOffer(4, mike), exclusiveOffer(5, joe))
	b.throughSnapshot()
	b.wantStarted("2 active")
	b.wantCode(Old, returnTo(joe))
	return b
}

func TestWhenAFailedHomeIsTriedAgain(t *testing.T) {
	const again, notAgain = "5 starting", "4 starting"
	restart := RestartConsumer{ConsumerRef: theWorker, Version: 2}
	scheduled := &RestartBySetting{AutoRestart{Copy: 2}, restart}
	for name, tc := range map[string]struct {
		cause func(*bench)
		want  string
	}{
		"a crash":                  {func(b *bench) { b.must(crash(2, false)) }, notAgain},
		"a scheduled restart":      {func(b *bench) { b.must(scheduled) }, notAgain},
		"an operator's restart":    {func(b *bench) { b.must(&restart) }, again},
		"a takeover":               {func(b *bench) { b.must(b.takeover("joe")) }, again},
		"no other node is left":    {func(b *bench) { b.must(&Down{Node: mike}) }, again},
		"it fails away too":        {func(b *bench) { b.must(crash(2, false), crash(4, true)) }, again},
		"it crashes soon away too": {func(b *bench) { b.must(shortLife(2)) }, again},
		"its node restarts": {func(b *bench) {
			next := b.restart(joe, deploysWithFiles, 6)
			b.install(1, InstallDone, next)
			b.must(returnTo(next), b.quietMoment(2))
		}, "6 starting"},
	} {
		t.Run(name, func(t *testing.T) {
			b := failedHomeBench(t)
			tc.cause(b)
			b.do(raise(2, CopyGone))
			b.wantStarted(tc.want)
		})
	}
}

func TestFailedHomeFailsNoDeploy(t *testing.T) {
	b := failedHomeBench(t)
	b.deploy()
	b.install(2, InstallDone, joe, mike)
	b.must(raise(2, CopyGone), raise(4, CopyReady), exclusiveOffer(6, mike))
	b.must(returnTo(joe), b.quietMoment(4), raise(4, CopyGone), crash(5, true))
	b.must(raise(6, CopyReady), exclusiveOffer(7, joe))
	b.wantCode(Old, returnTo(joe))
	if r, _ := b.bot().Releases.Get(2); r.State != ReleaseTrial || r.Crashes != 0 {
		t.Errorf("%+v", r)
	}
}

func TestTakeoverMovesTheWorkerAndItsFiles(t *testing.T) {
	b := awayBench(t, `,"placement":"prefer:mike","failback":true`)
	b.must(b.takeover("joe"), raise(1, CopyGone), raise(3, CopyReady))
	b.wantCode(Old, returnTo(mike))
	b.must(b.takeover(""), returnTo(mike), b.quietMoment(3))
	b.wantStarted("3 draining")
}

func TestCrashingWorkerStaysOnItsNode(t *testing.T) {
	b := plainBench(t)
	active := uint64(1)
	for next := uint64(11); next < 10+maxEarlyCrashes; next++ {
		b.must(offer(next, joe), crash(active, true))
		b.throughSnapshot()
		b.must(offer(2, mike))
		b.wantStarted("")
		b.must(offer(next, joe), raise(next, CopyReady))
		b.wantStarted(fmt.Sprint(next, " active"))
		active = next
	}
	b.must(offer(3, joe), crash(active, true))
	b.wantStarted("2 starting")
}

func TestPausedOfferKeepsNoWorkerDown(t *testing.T) {
	for name, cause := range map[string][]Command{
		"it can't start":     {offer(3, joe), offer(4, joe), crash(3, true)},
		"its node dies":      {&Down{Node: joe}},
		"its node is silent": {raise(3, CopyGone)},
		"its node drains":    {&Drain{ID: "joe", On: true}},
		"its disk fills":     {fullDisk(joe)},
	} {
		t.Run(name, func(t *testing.T) {
			b := plainBench(t)
			b.must(offer(3, joe), crash(1, true))
			b.must(cause...)
			b.wantStarted("2 starting")
		})
	}
}

// The program may work only at joe, where its database is.
func TestWorkerLeavesANodeWhereItHasNeverWorked(t *testing.T) {
	b := plainBench(t)
	b.restart(joe, WorkerSetup{}, 3)
	b.must(raise(2, CopyReady), offer(4, mike), crash(2, true))
	b.wantStarted("3 starting")
}

func TestPartsFollowATakeoverAndReturn(t *testing.T) {
	for name, folders := range map[string]WorkerSetup{"one by one": emptyFolder, "with files": deploysWithFiles} {
		t.Run(name, func(t *testing.T) {
			b := newPartsBench(t, "3", "", folders)
			config := `{"intents":513,"worker_parts":"3"` + homeIsJoe + `}`
			b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: []byte(config)})
			b.wantActive(placeOfCopy, "joe joe joe")
			if len(folders.Paths) > 0 {
				b.must(b.claim(joe, 11, ""))
				b.must(b.writes(ToFiles, firstFiles)...)
			}
			b.must(b.takeover("mike"))
			b.wantActive(placeOfCopy, "mike mike mike")
			b.must(b.takeover(""))
			b.wantActive(placeOfCopy, "mike mike mike")
			b.must(returnTo(b.state.ReturnTarget(b.bot())))
			b.wantActive(placeOfCopy, "joe joe joe")
		})
	}
}

func shortLife(id uint64) *UpdateCopy {
	report := crash(id, false)
	report.Ending.IsShortLived = true
	return report
}

func TestReturnIsUndoneAtTheThirdCrash(t *testing.T) {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe), b.quietMoment(1), raise(1, CopyGone))
	for id := uint64(3); id < 6; id++ {
		b.wantStarted(fmt.Sprint(id, " starting"))
		b.must(raise(id, CopyReady), exclusiveOffer(id+1, joe), shortLife(id))
		b.throughSnapshot()
	}
	b.must(raise(2, CopyReady))
	b.wantCode(Old, returnTo(joe))
}

func TestReturnIsUndoneAtACrashDuringTheLoading(t *testing.T) {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe), b.quietMoment(1), raise(1, CopyGone))
	b.must(&ReportLoading{ConsumerRef: theWorker, ID: 3, IsLoading: true}, exclusiveOffer(4, joe))
	b.wantStarted("3 active")
	b.must(crash(3, true))
	b.wantStarted("2 starting")
}

func TestNoReleaseBeginsOnAFailedHome(t *testing.T) {
	b := failedHomeBench(t)
	for release, id := uint64(2), uint64(2); release < 5; release, id = release+1, id+2 {
		b.deploy()
		b.install(release, InstallDone, joe, mike)
		b.must(raise(id, CopyGone), raise(id+2, CopyReady), exclusiveOffer(id+4, mike))
		b.wantStarted(fmt.Sprint(id+2, " active"))
	}
}

func TestPinOfTheWorkerEndsWithItsNode(t *testing.T) {
	for name, cause := range map[string][]Command{
		"dead":    {&Down{Node: mike}},
		"drained": {&Drain{ID: "mike", On: true}},
		"silent":  {raise(2, CopyGone), crash(1, false)},
	} {
		b := awayBench(t, homeIsJoe)
		b.must(b.takeover("mike"))
		b.throughSnapshot()
		before := b.bot().Home.Pin
		b.must(cause...)
		if after := b.bot().Home.Pin; before != "mike" || after != "" {
			t.Errorf("%s: the pin was %q, and is %q", name, before, after)
		}
	}
}

func TestPartsWithFilesLeaveANodeThatCannotStartOne(t *testing.T) {
	b := newPartsBench(t, "3", "", deploysWithFiles)
	b.wantActive(placeOfCopy, "joe joe joe")
	b.must(b.claim(joe, 11, ""))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.must(b.takeover("mike"))
	b.eachCopy(func(c *Consumer, cp Copy) {
		if cp.Node == joe {
			b.must(&UpdateCopy{ConsumerRef: ConsumerRef{testBot, c.Name}, ID: cp.ID, State: CopyGone})
		}
	})
	part := b.bot().workerParts()[1]
	failure := crash(part.inState(CopyStarting).ID, true)
	failure.Consumer = part.Name
	b.must(failure)
	b.wantActive(placeOfCopy, "joe joe joe")
}
