package fsm

import "testing"

func loading(id uint64, isLoading bool) *ReportLoading {
	return &ReportLoading{ConsumerRef: theWorker, ID: id, IsLoading: isLoading}
}

// loadingBench has copy 3 load release 2 at joe, as the active copy.
func loadingBench(t *testing.T) *bench {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.must(raise(1, CopyGone), loading(3, true), offer(4, joe))
	b.wantStarted("3 active")
	return b
}

func TestDeploySucceedsOnlyWhenTheActiveCopyHasLoaded(t *testing.T) {
	b := loadingBench(t)
	b.wantReleases("replaced starting")
	if w := b.worker(); w.Started == w.Version {
		t.Error("the restart counts as done while the program loads")
	}
	b.must(loading(3, false))
	b.wantReleases("replaced trial")
	if w := b.worker(); w.Started != w.Version {
		t.Errorf("version %d has started, want %d", w.Started, w.Version)
	}
	if res := b.do(loading(3, true))[0]; res.Code != Old {
		t.Errorf("a repeat of the first report has the result %+v", res)
	}
}

func TestCrashOfAnActiveCopyThatLoadsFailsItsDeploy(t *testing.T) {
	b := loadingBench(t)
	version := b.worker().Version
	b.must(crash(3, true))
	b.wantReleases("live start_failed")
	if failed := b.worker().Failed; failed != version {
		t.Errorf("version %d has failed, want %d", failed, version)
	}
}

// The program may be unable to reach its database from there.
func TestWorkerThatCrashesWhileItLoadsLeavesItsNode(t *testing.T) {
	b := plainBench(t)
	b.must(offer(11, joe), crash(1, true), offer(2, mike), offer(11, joe), loading(11, true))
	b.wantStarted("11 active")
	b.must(offer(12, joe), crash(11, true))
	b.wantStarted("2 starting")
}
