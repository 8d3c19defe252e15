package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var dataPaths = []string{"data"}

// filesOf takes paths and contents in turns.
func filesOf(pairs ...string) fileset.Set {
	changes := fileset.Changes{}
	for pair := range slices.Chunk(pairs, 2) {
		changes[pair[0]] = &fileset.File{Path: pair[0], Contents: fileset.Of([]byte(pair[1]))}
	}
	return fileset.Set{}.With(changes)
}

func setUp(node NodeRef, setup WorkerSetup) *SetUpWorker {
	setup.Node, setup.Supervisor = node, uint64(node.ID[0])
	return &SetUpWorker{Bot: testBot, WorkerSetup: setup}
}

// writes returns the commands that write a set now.
func (b *bench) writes(to Target, set fileset.Set) (all []Command) {
	base, rev := b.bot().Base(to)
	head := WriteFiles{Bot: testBot, To: to, Rev: rev, ID: b.next, Claim: b.bot().Files.Claim}
	if to == ToFiles {
		head.Paths = dataPaths
	}
	for write := range head.Commands(base, set) {
		all = append(all, write)
	}
	return all
}

func (b *bench) claim(node NodeRef, claim uint64, unreplicated string) *ClaimFiles {
	return &ClaimFiles{Bot: testBot, Node: node, Rev: b.bot().Files.Rev, Claim: claim, Unreplicated: unreplicated}
}

// wantStarted compares the copies that aren't mere offers.
func (b *bench) wantStarted(want string) {
	b.t.Helper()
	var got []string
	for _, cp := range b.worker().Copies {
		if cp.State > CopyOffered {
			got = append(got, fmt.Sprint(cp.ID, " ", cp.State))
		}
	}
	if slices.Sort(got); strings.Join(got, ", ") != want {
		b.t.Fatalf("%v, want %q", got, want)
	}
}

func (b *bench) wantFiles(want fileset.Set) {
	b.t.Helper()
	if got := b.bot().Files.Set; got.Sum() != want.Sum() {
		b.t.Fatalf("%d files of %d bytes, want %d of %d", got.Len(), got.Size(), want.Len(), want.Size())
	}
}

func (b *bench) wantCode(want Code, cmd Command) {
	b.t.Helper()
	if got := b.do(cmd)[0]; got.Code != want {
		b.t.Fatalf("%T: %+v, want %v", cmd, got, want)
	}
}

// throughSnapshot replaces the state by its snapshot's, and returns the size of that.
func (b *bench) throughSnapshot() int {
	b.t.Helper()
	var buf bytes.Buffer
	size, err := b.state.capture(b.index).WriteTo(&buf)
	if err == nil {
		err = b.Restore(&buf)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return int(size)
}

var firstFiles = filesOf("data/a.db", "1", "data/a.db-wal", "2", "data/b", "3")

// filesBench has copy 1 active at joe, with firstFiles, and the offer 2 at mike.
func filesBench(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, WorkerSetup{Paths: dataPaths}), setUp(mike, WorkerSetup{Paths: dataPaths}),
		standbyOffer(1, joe), standbyOffer(2, mike), b.claim(joe, 11, ""), raise(1, CopyReady))
	b.must(b.writes(ToFiles, firstFiles)...)
	return b
}

func TestOneNodeWritesTheFiles(t *testing.T) {
	b := filesBench(t)
	b.wantCode(Fenced, b.claim(mike, 12, ""))
	b.must(&RestartConsumer{ConsumerRef: theWorker, Version: 1})
	b.wantStarted("1 active")
	b.must(offer(3, joe))
	b.wantStarted("1 active, 3 starting")
	b.must(&Leave{ConsumerRef: theWorker, Supervisor: 'j'}, raise(3, CopyGone))
	b.wantStarted("1 draining")
	b.must(raise(1, CopyStopping))
	b.wantStarted("1 stopping")
	b.must(raise(1, CopyGone))
	b.wantStarted("2 starting")
}

func TestLateCutAtATakeOver(t *testing.T) {
	b := filesBench(t)
	b.must(&Down{Node: joe})
	outdated := b.claim(mike, 12, "")
	b.must(b.writes(ToFiles, filesOf("data/b", "late"))...)
	b.wantCode(Conflict, outdated)
	b.must(b.claim(mike, 12, ""))
	tooLate := b.writes(ToFiles, firstFiles)[0].(*WriteFiles)
	tooLate.Claim = 11
	b.wantCode(Fenced, tooLate)
	b.wantFiles(filesOf("data/b", "late"))
}

func TestLargeCutTakesEffectAsAWhole(t *testing.T) {
	b := filesBench(t)
	large := filesOf("data/a.db", strings.Repeat("page ", 200_000))
	parts := b.writes(ToFiles, large)
	b.wantCode(Conflict, parts[1])
	for _, part := range parts {
		b.wantFiles(firstFiles)
		b.must(part, parts[0], part)
		b.throughSnapshot()
	}
	b.wantFiles(large)
	b.must(b.writes(ToFiles, firstFiles)...)
	b.do(parts...)
	b.wantFiles(firstFiles)
}

func TestAnUploadEndsWithItsLastSender(t *testing.T) {
	b := filesBench(t)
	first := b.writes(ToPut, filesOf("data/a.db", strings.Repeat("page ", 200_000)))[0].(*WriteFiles)
	for _, first.Sender = range []NodeRef{joe, mike} {
		b.must(first)
	}
	for _, node := range []NodeRef{joe, mike} {
		b.must(&Down{Node: node})
		b.throughSnapshot()
		if kept := b.bot().uploads[ToPut].partial.Size(); (kept > 0) != (node == joe) {
			t.Errorf("after the end of %s, %d bytes are kept", node.ID, kept)
		}
	}
}

func TestUnreplicatedFilesKeepTheWorker(t *testing.T) {
	b := filesBench(t)
	b.must(b.claim(joe, 11, "too large"))
	accept := &ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev}
	b.wantCode(Refused, accept)
	b.wantCode(Refused, b.claim(joe, 12, "")) // the node's folder is another one now
	b.wantCode(Refused, b.writes(ToPut, firstFiles)[0])
	b.must(&Down{Node: joe})
	b.wantStarted("")
	b.must(accept)
	b.wantStarted("2 starting")
	b.wantFiles(firstFiles)
}

func TestUnderOlderRulesANodeWithoutTheFlagStartsNothing(t *testing.T) {
	b := olderFilesBench(t, dataPaths)
	again := NodeRef{ID: mike.ID, Inc: mike.Inc + 1}
	b.must(&Up{Node: again}, setUp(again, WorkerSetup{}), offer(3, again), &Down{Node: joe})
	b.wantStarted("")
	b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev, Forget: true})
	b.wantStarted("3 starting")
}

func TestPutWaitsForTheLastCut(t *testing.T) {
	b := filesBench(t)
	b.must(b.writes(ToPut, filesOf("data/a.db", "put"))...)
	b.must(offer(3, joe))
	b.wantStarted("1 draining")
	b.must(b.writes(ToFiles, filesOf("data/a.db", "4", "data/a.db-wal", "5", "data/b", "6"))...)
	b.must(raise(1, CopyGone))
	b.wantStarted("3 starting")
	b.wantFiles(filesOf("data/a.db", "put", "data/b", "6"))
	if b.bot().Files.Claim != 0 {
		t.Error("the node's folder still counts as the newest")
	}
}

func TestRestoreEndsTheClaim(t *testing.T) {
	b := filesBench(t)
	cut := b.writes(ToFiles, filesOf("data/b", "after the backup"))[0]
	b.must(&Renew{Generation: b.state.Generation + 1})
	b.wantCode(Fenced, cut)
	b.wantFiles(firstFiles)
}
