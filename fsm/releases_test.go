package fsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

var emptyFolder = WorkerSetup{AcceptsDeploys: true, NeedsRelease: true}

func (b *bench) deploy() { b.must(b.writes(ToRelease, filesOf("bot.js", fmt.Sprint(b.next)))...) }

func (b *bench) install(number uint64, state InstallState, nodes ...NodeRef) {
	r, _ := b.bot().Releases.Get(number)
	for _, node := range nodes {
		in := Install{State: state, Seq: b.next}
		b.must(&ReportInstall{Bot: testBot, Node: node, Release: number, ID: r.ID, Install: in})
	}
}

// wantReleases also checks that only the current release starts.
func (b *bench) wantReleases(want string) {
	b.t.Helper()
	b.throughSnapshot()
	var got []string
	for _, r := range b.bot().Releases.List() {
		got = append(got, r.State.String())
	}
	if strings.Join(got, " ") != want {
		b.t.Fatalf("%v, want %q", got, want)
	}
	for _, cp := range b.worker().Copies {
		if cp.State == CopyStarting && cp.Release != b.bot().Releases.Current {
			b.t.Fatalf("%+v", cp)
		}
	}
}

// deployBench has copy 1 run release 1 at joe, which offers 3 and has installed release 2. mike offers 2.
func deployBench(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, emptyFolder), setUp(mike, emptyFolder), offer(1, joe), offer(2, mike))
	b.deploy()
	b.wantStarted("")
	b.install(1, InstallDone, joe, mike)
	b.must(identify(1), raise(1, CopyReady), offer(3, joe))
	b.deploy()
	b.install(2, InstallDone, joe)
	b.wantReleases("live installing")
	return b
}

func TestHowADeployEnds(t *testing.T) {
	type then = []Command
	ready, back := raise(3, CopyReady), &Rollback{Bot: testBot, Rev: 2, Release: 1}
	for name, c := range map[string]struct {
		atMike           InstallState
		next             []Command
		releases, copies string
	}{
		"it waits for all":   {InstallRunning, nil, "live installing", "1 active"},
		"but for a dead one": {InstallRunning, then{&Down{Node: mike}}, "replaced starting", "1 active, 3 starting"},
		"or a silent one":    {InstallRunning, then{raise(2, CopyGone)}, "replaced starting", "1 active, 3 starting"},
		"which then waits": {
			InstallRunning, then{raise(2, CopyGone), offer(4, mike), &Down{Node: joe}}, "replaced starting", "",
		},
		"a failed install": {InstallFailed, nil, "live install_failed", "1 active"},
		"state files":      {InstallRefused, nil, "live refused", "1 active"},
		"a failed start":   {InstallDone, then{crash(3, true)}, "live start_failed", "1 active"},
		"without overlap":  {InstallDone, then{raise(1, CopyGone), crash(3, true)}, "live start_failed", "2 starting"},
		"its node dies":    {InstallDone, then{&Down{Node: joe}}, "replaced starting", "2 starting"},
		"or its link":      {InstallDone, then{crash(3, false)}, "replaced starting", "1 active, 2 starting"},
		"on trial":         {InstallDone, then{ready}, "replaced trial", "1 draining, 3 active"},
		"for good":         {InstallDone, then{ready, &EndTrial{theWorker, 3}}, "replaced live", "1 draining, 3 active"},
		"called off":       {InstallRunning, then{back, back}, "live cancelled", "1 active"},
		"as it starts":     {InstallDone, then{back}, "live cancelled", "1 active, 3 stopping"},
		"rolled back":      {InstallDone, then{ready, back}, "installing trial", "1 draining, 3 active"},
	} {
		t.Run(name, func(t *testing.T) {
			b := deployBench(t)
			b.install(2, c.atMike, mike)
			for _, cmd := range c.next {
				b.must(cmd)
			}
			b.wantReleases(c.releases)
			b.wantStarted(c.copies)
		})
	}
}

func TestCrashingReleaseLeavesItsEvents(t *testing.T) {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.must(raise(1, CopyGone))
	b.messages(1)
	pos := b.bot().LastPos
	for id := uint64(3); id < 3+TrialCrashes; id++ {
		b.must(identify(id), raise(id, CopyReady), ack(id, pos, pos), offer(id+1, joe))
		b.wantReleases("replaced trial")
		b.must(crash(id, false, pos))
	}
	b.wantReleases("live crashed")
	if w := b.worker(); len(w.Open) != 1 || w.Open[0].Deaths != 0 || b.bot().DeadCount() != 0 {
		t.Errorf("%+v", w.Progress)
	}
}

func TestOldReleasesGoAndTheOthersShare(t *testing.T) {
	b := deployBench(t)
	image := make([]byte, 100_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(image)
	for i := range 2 * MaxReleases {
		b.must(b.writes(ToRelease, filesOf("bot.js", fmt.Sprint(i), "a.png", string(image)))...)
	}
	b.wantReleases("live " + strings.Repeat("cancelled ", MaxReleases-2) + "installing")
	if size := b.throughSnapshot(); size > len(image)+10_000 {
		t.Errorf("a snapshot of %d bytes", size)
	}
}

func TestPutLeavesACrashingReleaseOnTrial(t *testing.T) {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.must(raise(3, CopyReady), raise(1, CopyGone))
	b.must(b.writes(ToPut, filesOf("data/a.json", "{}"))...)
	b.must(crash(3, false))
	b.wantReleases("replaced trial")
}

func TestPutEndsATrial(t *testing.T) {
	b := deployBench(t)
	b.install(2, InstallDone, mike)
	b.must(raise(3, CopyReady), raise(1, CopyGone))
	b.must(b.writes(ToPut, filesOf("data/a.json", "{,"))...)
	b.wantReleases("replaced trial")
	b.must(raise(3, CopyGone))
	b.wantReleases("replaced live")
}

func TestAReleaseKeepsItsCommand(t *testing.T) {
	info := ReleaseInfo{Command: []string{"node", "", "a b.js"}, Reinstall: 7}
	for _, wait := range []WaitLimit{DefaultWait, NoWait, 1, 5000} {
		for _, migrate := range []string{"", "migrate"} {
			sent := &WriteFiles{To: ToRelease, ID: 1, Release: info, Wait: wait, Migrate: migrate, Patch: []byte("p")}
			if _, got, err := Decode(Encode(1, sent)); err != nil || !reflect.DeepEqual(got, sent) {
				t.Errorf("%+v, %v, want %+v", got, err, sent)
			}
		}
	}
	b := deployBench(t)
	deploy := b.writes(ToRelease, filesOf("a b.js", ""))[0].(*WriteFiles)
	deploy.Release = info
	b.must(deploy)
	b.throughSnapshot()
	all := b.bot().Releases.List()
	if all[1].hasAdditions() || !reflect.DeepEqual(all[2].ReleaseInfo, info) {
		t.Errorf("%+v", all)
	}
}
