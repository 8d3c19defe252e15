package fsm

import (
	"slices"
	"strings"
	"testing"
)

var morePaths = []string{"data", "notes.json"}

func (b *bench) changePaths(paths ...string) *ChangePaths {
	return &ChangePaths{Bot: testBot, Old: b.bot().Files.Wanted, New: paths}
}

func (b *bench) wantInForce(want ...string) {
	b.t.Helper()
	b.throughSnapshot()
	if got := b.bot().Files.InForce; !slices.Equal(got, want) {
		b.t.Fatalf("%q are in force, want %q", got, want)
	}
}

func (b *bench) wantObstacle(id uint64, want string) {
	b.t.Helper()
	worker := b.worker()
	cp, _ := worker.Copy(id)
	if _, why := b.bot().ObstacleOf(&cp); !strings.Contains(why, want) {
		b.t.Fatalf("copy %d: %q, want %q", id, why, want)
	}
}

// restart has a node come back with another setup, and offer a copy.
func (b *bench) restart(node NodeRef, setup WorkerSetup, id uint64) NodeRef {
	b.t.Helper()
	node.Inc++
	b.must(&Up{Node: node}, setUp(node, setup), offer(id, node))
	return node
}

// plainBench has copy 1 active at joe and the offer 2 at mike, without replicated paths.
func plainBench(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, WorkerSetup{}), setUp(mike, WorkerSetup{}), offer(1, joe), offer(2, mike), raise(1, CopyReady))
	return b
}

// olderFilesBench is filesBench under rules without the cluster's paths. mikes are the paths of mike's --files.
func olderFilesBench(t *testing.T, mikes []string) *bench {
	b := setup(t)
	b.must(&Rules{N: RulesClusterPaths - 1}, setUp(joe, WorkerSetup{Paths: dataPaths}),
		setUp(mike, WorkerSetup{Paths: mikes}), offer(1, joe), offer(2, mike), b.claim(joe, 11, ""), raise(1, CopyReady))
	b.must(b.writes(ToFiles, firstFiles)...)
	return b
}

func TestANewPathComesFromTheNodeThatRanTheBotLast(t *testing.T) {
	for name, add := range map[string]func(*bench){
		"command": func(b *bench) { b.must(b.changePaths(morePaths...)) },
		"flag":    func(b *bench) { b.restart(mike, WorkerSetup{Paths: morePaths, HasFiles: true}, 2) },
	} {
		for which, begin := range map[string]func(*testing.T) *bench{"first": plainBench, "further": filesBench} {
			t.Run(name+"/"+which, func(t *testing.T) {
				b := begin(t)
				before := b.bot().Files.InForce
				add(b)
				b.wantStarted("1 draining")
				b.wantInForce(before...)
				b.must(raise(1, CopyGone))
				b.wantInForce(morePaths...)
				b.wantStarted("")
				b.wantObstacle(2, "only node joe, which ran the bot last")
				b.must(offer(3, joe))
				b.wantStarted("3 starting")
				b.must(&Down{Node: joe})
				b.wantStarted("")
				b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev})
				b.wantStarted("2 starting")
			})
		}
	}
}

func TestANodeWithoutTheFlagTakesOver(t *testing.T) {
	b := filesBench(t)
	b.restart(mike, WorkerSetup{}, 3)
	b.wantStarted("1 active")
	b.must(&Down{Node: joe})
	b.wantStarted("3 starting")
	b.wantInForce("data")
}

func TestARemovedPathIsDroppedAfterTheLastCut(t *testing.T) {
	b := filesBench(t)
	stale := b.changePaths("other")
	b.must(b.changePaths(), b.changePaths())
	b.wantCode(Conflict, stale)
	b.must(b.writes(ToFiles, filesOf("data/b", "last"))...)
	late := b.writes(ToFiles, firstFiles)[0]
	b.must(raise(1, CopyGone))
	b.wantInForce()
	b.wantCode(Fenced, late)
	b.wantFiles(filesOf())
	b.wantStarted("2 starting") // the flags of running nodes don't bring the path back
	b.restart(joe, WorkerSetup{Paths: dataPaths}, 3)
	if got := b.bot().Files.Wanted; !slices.Equal(got, dataPaths) {
		t.Errorf("the flag has added %q", got)
	}
}

func TestRemovingAPathCuresFilesThatAreTooLarge(t *testing.T) {
	b := filesBench(t)
	b.must(b.changePaths("data", "huge"), raise(1, CopyGone), offer(3, joe))
	b.must(b.claim(joe, 11, "too large"), b.changePaths("data"), raise(3, CopyGone), offer(4, joe))
	b.wantStarted("4 starting")
	b.must(b.claim(joe, 11, "too large"))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.must(&Down{Node: joe})
	b.wantStarted("2 starting")
}

func TestTheBotGoesOnWhereAPathCannotBeReplicated(t *testing.T) {
	for _, limits := range []FileLimits{{Unable: "it is a Mac"}, {Private: []string{"data/node"}}} {
		b := plainBench(t)
		b.must(&ReportFileLimits{Bot: testBot, Node: joe, FileLimits: limits})
		b.restart(mike, WorkerSetup{Paths: dataPaths}, 2)
		b.wantInForce()
		b.wantStarted("1 active")
		if where, why := b.bot().PathsBlocked(); where != "joe" || why == "" {
			t.Errorf("blocked on %q by %q", where, why)
		}
		b.must(offer(3, joe), raise(1, CopyGone))
		b.wantStarted("3 starting")
	}
}

func TestAnotherHostIsNotStoppedForAFlag(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), raise(1, CopyReady), setUp(mike, WorkerSetup{Paths: dataPaths}), offer(2, mike))
	b.wantStarted("1 active")
	b.must(raise(1, CopyGone), offer(3, joe))
	b.wantStarted("2 starting")
	b.wantObstacle(3, "botnode run")
}

func TestAPutAddsItsPaths(t *testing.T) {
	b := filesBench(t)
	b.must(b.writes(ToPut, filesOf("data/c", "1", "x.db", "2", "x.db-wal", "3"))...)
	b.wantCode(Refused, b.changePaths())
	b.must(raise(1, CopyGone))
	b.wantInForce("data", "x.db")
}

func TestABackupIsWrittenOnlyWhereAFlagAllowsIt(t *testing.T) {
	for _, setup := range []WorkerSetup{{Paths: dataPaths}, {AcceptsDeploys: true}} {
		b := filesBench(t)
		b.must(&Renew{Generation: b.state.Generation + 1})
		b.throughSnapshot()
		b.restart(mike, WorkerSetup{}, 3)
		b.wantStarted("")
		b.wantObstacle(3, "--files data or --accept-deploys")
		again := b.restart(joe, setup, 4)
		b.must(b.claim(again, 12, ""), &Down{Node: again})
		b.wantStarted("3 starting")
	}
}

func TestTheFlagsBecomeTheClustersPathsWithTheRules(t *testing.T) {
	for _, mikes := range [][]string{nil, dataPaths, morePaths} {
		b := olderFilesBench(t, mikes)
		if b.state.anyClusterPaths() {
			t.Fatal("the snapshot has a section that an older node can't read")
		}
		if mikes == nil {
			b.wantObstacle(2, "it lacks --files data")
		}
		b.must(&Rules{N: RulesClusterPaths})
		b.wantInForce("data")
		if len(mikes) > 1 {
			b.wantStarted("1 draining")
			continue
		}
		b.wantStarted("1 active")
		b.must(&Down{Node: joe})
		b.wantStarted("2 starting")
	}
}

func TestForgetEndsTheReplicationOnceNoNodeHasTheFlag(t *testing.T) {
	b := filesBench(t)
	b.wantCode(Refused, &ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev, Forget: true})
	again := b.restart(mike, WorkerSetup{}, 3)
	b.restart(joe, WorkerSetup{}, 4)
	b.must(b.claim(again, 12, ""), raise(3, CopyReady))
	b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev, Forget: true}, raise(3, CopyGone))
	b.wantInForce()
	b.wantFiles(filesOf())
	b.wantStarted("4 starting")
}
