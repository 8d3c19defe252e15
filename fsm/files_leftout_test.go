package fsm

import (
	"slices"
	"testing"
)

func (b *bench) leaveOut(paths ...string) *ChangePaths {
	f := &b.bot().Files
	return &ChangePaths{Bot: testBot, Old: f.Wanted, New: f.Wanted, OldLeftOut: f.LeftOut.Wanted, NewLeftOut: paths}
}

func TestAPathIsLeftOutAndTakenBack(t *testing.T) {
	b := filesBench(t)
	change := b.leaveOut("data/a.db")
	b.must(change, change)
	b.wantStarted("1 draining")
	b.must(raise(1, CopyGone))
	b.throughSnapshot()
	if got := b.bot().Files.Set.Paths(); !slices.Equal(got, []string{"data/b"}) {
		t.Fatalf("the cluster has %q", got)
	}
	if res := b.do(b.writes(ToPut, firstFiles)...); res[0].Code == OK {
		t.Fatal("a put into a left-out path was accepted")
	}
	b.wantStarted("2 starting")
	b.must(b.claim(mike, 12, ""), raise(2, CopyReady), offer(3, joe))

	b.must(b.leaveOut(), raise(2, CopyGone))
	b.throughSnapshot()
	b.wantStarted("")
	b.wantObstacle(3, "only node mike, which ran the bot last, has the newest data/a.db")
}

func TestSavedFilesKnowWhatWasLeftOut(t *testing.T) {
	b := idleFilesBench(t)
	b.must(b.leaveOut("data/log"))
	b.bot().saveFiles(b.state, SavedFiles{Set: firstFiles})
	b.bot().Files.LeftOut = LeftOut{}
	b.throughSnapshot()
	if got := b.bot().Files.Saved[0].LeftOut; !slices.Equal(got, []string{"data/log"}) {
		t.Errorf("the saved files lack %q", got)
	}
}

func TestNothingIsLeftOutUnderOlderRules(t *testing.T) {
	b := olderFilesBench(t, dataPaths)
	b.must(&Rules{N: RulesLeftOut - 1})
	if res := b.do(b.leaveOut("data/b")); res[0].Code == OK || b.state.anyLeftOut() {
		t.Fatalf("%+v, %+v", res, b.bot().Files.LeftOut)
	}
}
