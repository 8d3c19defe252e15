package fsm

import (
	"math/rand/v2"
	"testing"
)

// trialBench has copy 3 run release 2 on trial at joe, which offers 4. mike offers 2.
func trialBench(t *testing.T) *bench {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.must(raise(3, CopyReady), raise(1, CopyGone), offer(4, joe))
	b.wantReleases("replaced trial")
	return b
}

// crashActive crashes so many copies in turn, each of which has become active.
func (b *bench) crashActive(times int, suspects ...uint64) {
	for range times {
		if cp := new(b.worker()).inState(CopyStarting); cp != nil {
			b.must(raise(cp.ID, CopyReady))
		}
		cp := new(b.worker()).inState(CopyActive)
		b.must(offer(1000+b.next, cp.Node), crash(cp.ID, false, suspects...))
	}
}

func TestFailedFixDoesNotEndATrial(t *testing.T) {
	b := trialBench(t)
	b.deploy()
	b.install(3, InstallDone, joe, mike)
	b.wantReleases("replaced replaced starting")
	b.must(crash(4, true))
	b.wantReleases("replaced trial start_failed")
	b.crashActive(TrialCrashes)
	b.wantReleases("live crashed start_failed")
}

func TestStandbyOfACrashedReleaseDoesNotTakeOver(t *testing.T) {
	b := trialBench(t)
	b.crashActive(TrialCrashes - 2)
	b.must(raise(new(b.worker()).find(func(cp *Copy) bool { return cp.ID > 1000 }).ID, CopyGone))
	b.must(standbyOffer(5, joe), crash(4, false), raise(5, CopyReady), raise(2, CopyReady), offer(6, joe))
	b.wantStarted("2 ready, 5 active")
	b.must(crash(5, false))
	b.wantStarted("2 stopping, 6 starting")
}

func TestCrashOfOtherCodeIsNotHeldAgainstAnEvent(t *testing.T) {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.messages(1)
	pos := b.bot().LastPos
	b.must(ack(1, pos, pos), crash(1, false, pos))
	b.crashActive(TrialCrashes, pos)
	if b.bot().DeadCount() != 0 {
		t.Error("the event became a dead letter during the trial")
	}
}

func TestBrokenNodeDoesNotEndAServingRelease(t *testing.T) {
	b := trialBench(t)
	b.must(&Drain{ID: "joe", On: true}, crash(2, true))
	for id := uint64(5); id < 5+TrialCrashes; id++ {
		b.must(offer(id, mike), crash(id, true))
	}
	b.wantReleases("replaced trial")
}

func TestNoRollbackToWhatNoNodeCanRun(t *testing.T) {
	t.Run("a release", func(t *testing.T) {
		b := trialBench(t)
		b.install(1, InstallFailed, joe, mike)
		b.crashActive(TrialCrashes)
		b.wantReleases("replaced trial")
		b.install(1, InstallDone, mike)
		b.crashActive(1)
		b.wantReleases("live crashed")
	})
	t.Run("own code", func(t *testing.T) {
		b := workerBench(t, "")
		b.must(setUp(joe, emptyFolder), setUp(mike, WorkerSetup{}), offer(1, joe))
		b.deploy()
		b.install(1, InstallDone, joe)
		b.must(raise(1, CopyReady), &Down{Node: mike})
		b.crashActive(TrialCrashes)
		b.wantReleases("trial")
	})
}

func TestNoRollbackToTheCodeOfOneNode(t *testing.T) {
	own := WorkerSetup{AcceptsDeploys: true}
	for name, c := range map[string]struct {
		rules     uint64
		atMike    WorkerSetup
		want, why string
	}{
		"mike's folder is empty": {rulesFallback, emptyFolder, "trial", "node mike has no program in its own folder"},
		"both have the code":     {rulesFallback, own, "crashed", ""},
		"under older rules":      {rulesFallback - 1, emptyFolder, "crashed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := setup(t)
			b.must(&Rules{N: c.rules}, setUp(joe, own), setUp(mike, c.atMike))
			b.deploy()
			b.install(1, InstallDone, joe, mike)
			b.must(offer(1, joe))
			b.crashActive(TrialCrashes)
			b.wantReleases(c.want)
			if why := b.bot().NoFallback(c.rules); why != c.why {
				t.Errorf("%q, want %q", why, c.why)
			}
		})
	}
}

func TestOneNodeDoesNotHoldUpARollback(t *testing.T) {
	for name, c := range map[string]struct {
		atMike, atJoe InstallState
		want          string
	}{
		"a slow one":           {InstallRunning, InstallDone, "starting replaced"},
		"a failed one":         {InstallFailed, InstallDone, "starting replaced"},
		"but the worker's own": {InstallDone, InstallRunning, "installing trial"},
		"unless that fails":    {InstallDone, InstallFailed, "starting replaced"},
		"the last hope":        {InstallRunning, InstallFailed, "installing trial"},
		"all fail":             {InstallFailed, InstallFailed, "install_failed trial"},
	} {
		t.Run(name, func(t *testing.T) {
			b := trialBench(t)
			b.must(&Rollback{Bot: testBot, Rev: 2, Release: 1})
			b.install(1, c.atMike, mike)
			b.install(1, c.atJoe, joe)
			b.wantReleases(c.want)
		})
	}
}

func TestRollbackToARemoteSupervisor(t *testing.T) {
	b := trialBench(t)
	remote := offer(9, mike)
	remote.Copy.Supervisor = 9
	b.must(remote, &Rollback{Bot: testBot, Rev: 2})
	b.wantStarted("3 active, 9 starting")
}

// churn takes a random step of a node. A calm one is what a healthy node does.
func (b *bench) churn(r *rand.Rand, node NodeRef, calm bool) {
	rs, w := &b.bot().Releases, b.worker()
	if paused := w.find(func(cp *Copy) bool { return cp.Node == node && cp.IsPaused }); paused != nil {
		b.must(offer(paused.ID, node))
		return
	}
	if nil == w.find(func(cp *Copy) bool { return cp.Node == node && cp.State == CopyOffered }) {
		o := offer(b.next, node)
		o.Copy.WantsStandby = r.IntN(3) == 0
		b.must(o)
		return
	}
	cp, number := w.Copies[r.IntN(len(w.Copies))], []uint64{rs.Current, rs.Next, rs.Previous}[r.IntN(3)]
	switch n := r.IntN(24); {
	case n < 8 && number != 0:
		b.install(number, InstallDone, node)
	case n < 16 || calm:
		if cp.State == CopyStarting || cp.State > CopyActive {
			b.must(raise(cp.ID, cp.State+1))
		}
	case n == 16:
		b.deploy()
	case n == 17:
		b.do(&Rollback{Bot: testBot, Rev: rs.Rev, Release: r.Uint64N(rs.Current + 2)})
	case n == 18 && number != 0:
		b.install(number, InstallFailed, node)
	case n == 19 && cp.State > CopyOffered:
		b.do(&ReportHazard{ConsumerRef: theWorker, ID: cp.ID, Hazard: Hazard{HazardLevel(1 + r.IntN(2)), "a file"}})
	default:
		b.must(crash(cp.ID, n%2 == 0))
	}
}

func TestDeploysEndOnOneRelease(t *testing.T) {
	for seed := range uint64(20) {
		b, r := workerBench(t, ""), rand.New(rand.NewPCG(seed, 0))
		own := WorkerSetup{AcceptsDeploys: true, Paths: dataPaths[:seed%2]}
		b.must(setUp(joe, own), setUp(mike, own))
		for step := range 500 {
			b.churn(r, []NodeRef{joe, mike}[r.IntN(2)], step > 300)
		}
		rs, active := &b.bot().Releases, new(b.worker()).inState(CopyActive)
		if active == nil || active.Release != rs.Current || rs.Next != 0 {
			t.Fatalf("seed %d: current %d, next %d, %+v", seed, rs.Current, rs.Next, b.worker().Copies)
		}
		for _, each := range rs.all {
			if each.State < ReleaseTrial || each.State <= ReleaseLive != (each.Number == rs.Current) {
				t.Fatalf("seed %d: release %d is %v", seed, each.Number, each.State)
			}
		}
	}
}
