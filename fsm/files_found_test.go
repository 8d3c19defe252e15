package fsm

import (
	"slices"
	"testing"
)

func (b *bench) find(node NodeRef, add ...string) *ChangeFoundPaths {
	return &ChangeFoundPaths{Bot: testBot, Node: node, Rev: b.bot().Files.Rev, Add: add}
}

func TestAStateFileKeepsTheWorkerUntilItIsCommitted(t *testing.T) {
	b := plainBench(t)
	b.must(hasWritten(mike, "old.json"), hasWritten(joe, DotEnv, "data"))
	b.throughSnapshot()
	b.wantObstacle(2, "only node joe has data")
	b.wantCode(Conflict, b.find(mike, "old.json"))

	find := b.find(joe, "data")
	b.must(find)
	b.wantCode(Conflict, find)
	b.wantInForce("data")
	b.wantStarted("1 active")
	b.wantObstacle(2, "only node joe, which ran the bot last")

	b.must(b.claim(joe, 11, ""))
	b.must(b.writes(ToFiles, firstFiles)...)
	b.must(&Down{Node: joe})
	b.wantStarted("2 starting")
}

func TestANodeLeavesAnOperatorsPathsAlone(t *testing.T) {
	b := filesBench(t)
	b.must(&ChangePaths{Bot: testBot, Old: dataPaths, New: dataPaths, Declined: []string{"songs/a"}})
	b.must(b.find(joe, "notes.json"))
	b.must(&ChangePaths{Bot: testBot, Old: morePaths, New: morePaths, Named: []string{"notes.json"}})
	b.throughSnapshot()
	for _, path := range []string{"songs", "songs/a", "data/a", "../a"} {
		b.wantCode(Conflict, b.find(joe, path))
	}
	for _, path := range morePaths {
		b.wantCode(Conflict, &ChangeFoundPaths{Bot: testBot, Node: joe, Rev: b.bot().Files.Rev, Drop: []string{path}})
	}
}

func TestForgottenPathsAreNotFoundAgain(t *testing.T) {
	b := plainBench(t)
	b.must(b.find(joe, "data"))
	b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev, Forget: true}, raise(1, CopyGone))
	if u := b.bot().Files.Unnamed; len(u.Found) > 0 || !slices.Equal(u.Declined, dataPaths) {
		t.Errorf("%+v", u)
	}
}

func TestUnderOlderRulesAStateFileChangesNothing(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: rulesFoundFiles - 1}, setUp(joe, WorkerSetup{}), setUp(mike, WorkerSetup{}))
	b.must(offer(1, joe), offer(2, mike), raise(1, CopyReady), hasWritten(joe, "data"))
	b.wantCode(Refused, b.find(joe, "data"))
	b.must(&Down{Node: joe})
	b.wantStarted("2 starting")
}

func TestABackupCannotVouchForItself(t *testing.T) {
	for _, isNotedByTheCluster := range []bool{true, false} {
		backup, now := filesBench(t), plainBench(t)
		note := backup.state.OwnFiles()[0].Note()
		backup.must(note)
		if isNotedByTheCluster {
			now.must(note)
			now.throughSnapshot()
		}
		backup.state.Transplant(now.state)
		backup.must(&Renew{Generation: backup.state.Generation + 1})
		isRefused := backup.bot().Files.RefusedPath(&WorkerNode{}) != ""
		isNotedAgain := len(backup.state.OwnFiles()) > 0
		if isRefused == isNotedByTheCluster || isNotedAgain != isNotedByTheCluster {
			t.Errorf("noted %t: refused %t, its next backup is noted %t", isNotedByTheCluster, isRefused, isNotedAgain)
		}
	}
}
