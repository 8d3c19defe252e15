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
		"the home dies":          func(b *bench) { b.must(&Down{Node: joe}) },
		"the home is drained":    func(b *bench) { b.must(&Drain{ID: "joe", On: true}) },
		"its disk fills":         func(b *bench) { b.must(fullDisk(joe)) },
		"a deploy begins":        (*bench).deploy,
		"the worker is pinned":   func(b *bench) { b.must(b.takeover("mike")) },
		"files are unreplicated": func(b *bench) { b.must(b.claim(mike, 11, "large")) },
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
	awayBench(t, `,"placement":"prefer:joe"`).wantCode(Old, returnTo(joe))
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
	for name, tc := range map[string]struct {
		cause func(*bench)
		want  string
	}{
		"a crash":               {func(b *bench) { b.must(crash(2, false)) }, notAgain},
		"a scheduled restart":   {func(b *bench) { b.must(&RestartBySetting{AutoRestart{Copy: 2}, restart}) }, notAgain},
		"an operator's restart": {func(b *bench) { b.must(&restart) }, again},
		"a takeover":            {func(b *bench) { b.must(b.takeover("joe")) }, again},
		"no other node is left": {func(b *bench) { b.must(&Down{Node: mike}) }, again},
		"it fails away too":     {func(b *bench) { b.must(crash(2, false), crash(4, true)) }, again},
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
	b.must(returnTo(joe), b.quietMoment(4), raise(4, CopyGone), raise(5, CopyReady), crash(5, true))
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
