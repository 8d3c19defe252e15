package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func (b *bench) wantSaved(number uint64, cause SaveCause, want fileset.Set) {
	b.t.Helper()
	b.throughSnapshot()
	all := b.bot().Files.Saved
	if len(all) == 0 {
		b.t.Fatal("no files are saved")
	}
	if got := all[len(all)-1]; got.Number != number || got.Cause != cause || got.Set.Sum() != want.Sum() {
		b.t.Fatalf("number %d, cause %d, files %q; want %d, %d, %q",
			got.Number, got.Cause, got.Set.Paths(), number, cause, want.Paths())
	}
}

// put proposes a put, which is a restore if it has paths.
func (b *bench) put(set fileset.Set, paths ...string) {
	for _, part := range b.writes(ToPut, set) {
		part.(*WriteFiles).Paths = paths
		b.must(part)
	}
}

// idleFilesBench has firstFiles, and no worker that uses them.
func idleFilesBench(t *testing.T) *bench {
	b := filesBench(t)
	b.must(&Down{Node: mike}, &Down{Node: joe})
	return b
}

func TestFilesFromBeforeAMigrationAreSaved(t *testing.T) {
	b := migrationBench(t)
	if got := b.bot().FilesOutsideMigration(); got.Sum() != firstFiles.Sum() {
		t.Errorf("during the migration, a backup offers %q", got.Paths())
	}
	b.must(&EndExec{b.migration(), ""})
	b.wantSaved(1, SavedForMigration, firstFiles)
	saved := b.bot().Files.Saved[0]
	if saved.CauseNumber != 2 || saved.LastMigration != 0 || !slices.Equal(saved.Paths, dataPaths) {
		t.Errorf("%+v", saved)
	}
	b.StripEvents("held")
	b.wantSaved(1, SavedForMigration, firstFiles)
}

func TestRestoreSavesTheLastWritesAndCanBeUndone(t *testing.T) {
	b := filesBench(t)
	old := filesOf("data/a.db", "old")
	b.put(old, "data")
	b.throughSnapshot()
	lastWrites := filesOf("data/a.db", "1", "data/a.db-wal", "written while it ended", "data/new", "4")
	b.must(b.writes(ToFiles, lastWrites)...)
	b.must(&Down{Node: mike}, raise(1, CopyGone))
	b.wantFiles(old)
	b.wantSaved(1, SavedForRestore, lastWrites)

	b.put(lastWrites, "data")
	b.wantFiles(lastWrites)
	b.wantSaved(2, SavedForRestore, old)
}

func TestWhatAPutReplaces(t *testing.T) {
	link := fileset.Changes{"data/link": {Path: "data/link", Kind: fileset.Link, Contents: fileset.Of([]byte("b"))}}
	now := firstFiles.With(link)
	for name, c := range map[string]struct {
		put            fileset.Set
		paths          []string
		next, replaced fileset.Set
	}{
		"a new file": {put: filesOf("data/c", "4"), next: filesOf("data/a.db", "1", "data/a.db-wal", "2", "data/b", "3",
			"data/c", "4")},
		"a database": {put: filesOf("data/a.db", "x"), next: filesOf("data/a.db", "x", "data/b", "3"),
			replaced: filesOf("data/a.db", "1", "data/a.db-wal", "2")},
		"one file of a folder": {put: filesOf("data/b", "x"), paths: []string{"data/b"},
			next: filesOf("data/a.db", "1", "data/a.db-wal", "2", "data/b", "x"), replaced: filesOf("data/b", "3")},
		"a folder": {put: filesOf("data/c", "x"), paths: dataPaths, next: filesOf("data/c", "x"), replaced: firstFiles},
	} {
		next, replaced := AfterPut(now, c.put, c.paths)
		if next.Sum() != c.next.With(link).Sum() || replaced.Sum() != c.replaced.Sum() {
			t.Errorf("%s: leaves %q, and replaces %q", name, next.Paths(), replaced.Paths())
		}
	}
}

func TestPutSavesOnlyWhatItChanges(t *testing.T) {
	b := idleFilesBench(t)
	b.put(filesOf("data/c", "new"))
	b.put(filesOf("data/c", "new"))
	if saved := b.bot().Files.Saved; len(saved) > 0 {
		t.Fatalf("%+v", saved)
	}
	b.put(filesOf("data/c", "newer"))
	b.wantSaved(1, SavedForPut, filesOf("data/c", "new"))
	b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev, Forget: true})
	if saved := b.bot().Files.Saved; len(saved) > 0 {
		t.Fatalf("after forget: %+v", saved)
	}
}

func TestNothingIsSavedUnderOlderRules(t *testing.T) {
	b := idleFilesBench(t)
	b.state.Rules = RulesSavedFiles - 1
	b.put(filesOf("data/b", "x"), "data")
	b.wantFiles(filesOf("data/a.db", "1", "data/a.db-wal", "2", "data/b", "x"))
	if b.state.anySavedFiles() {
		t.Error("version 0.2 couldn't read this state")
	}
}

func TestSavedFilesAge(t *testing.T) {
	b := idleFilesBench(t)
	wantTimes := func(want ...int64) {
		t.Helper()
		var got []int64
		for _, saved := range b.bot().Files.Saved {
			got = append(got, saved.At)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	}
	b.put(filesOf("data/b", "x"))
	first := &AgeSavedFiles{Bot: testBot, LastSaved: 1, Now: 100, MayDrop: true}
	b.must(first)
	b.put(filesOf("data/b", "y"))
	b.must(first)
	wantTimes(100, 0)
	b.must(&AgeSavedFiles{Bot: testBot, LastSaved: 2, Now: 100 + SavedFilesMS, MayDrop: true})
	wantTimes(100, 100+SavedFilesMS)
	late := &AgeSavedFiles{Bot: testBot, LastSaved: 2, Now: 101 + SavedFilesMS}
	b.must(late)
	wantTimes(100, 100+SavedFilesMS)
	if f := &b.bot().Files; f.NeedsAging(late.Now, false) || !f.NeedsAging(late.Now, true) {
		t.Error("only clocks that agree may drop saved files")
	}
	late.MayDrop = true
	b.must(late)
	wantTimes(100 + SavedFilesMS)
}

func TestOldestSavedFilesGiveWay(t *testing.T) {
	b := idleFilesBench(t)
	for i := range MaxSavedFiles + 3 {
		b.put(filesOf("data/b", fmt.Sprint("version ", i)))
	}
	b.throughSnapshot()
	if saved := b.bot().Files.Saved; len(saved) != MaxSavedFiles || saved[0].Number != 4 {
		t.Errorf("%d are kept, from number %d on", len(saved), saved[0].Number)
	}
}

func randomFile(t *testing.T, seed byte, size int) fileset.Set {
	data := make([]byte, size)
	if _, err := rand.NewChaCha8([32]byte{seed}).Read(data); err != nil {
		t.Fatal(err)
	}
	return fileset.Set{}.With(fileset.Changes{"data/a.db": {Path: "data/a.db", Contents: fileset.Of(data)}})
}

func TestSavedFilesFitIntoMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it takes a gigabyte of memory")
	}
	b := idleFilesBench(t)
	first, second := randomFile(t, 1, fileset.MaxBytes/2+1), randomFile(t, 2, fileset.MaxBytes/2)
	for _, step := range []struct {
		set  fileset.Set
		kept int
	}{{first, 1}, {first, 2}, {second, 1}} {
		b.bot().saveFiles(b.state, SavedFiles{Set: step.set})
		b.wantKept(step.kept)
	}
}

func (b *bench) wantKept(want int) {
	b.t.Helper()
	if got := len(b.bot().Files.Saved); got != want {
		b.t.Fatalf("%d versions are kept, want %d", got, want)
	}
}

func TestSnapshotStoresOnlyHowSavedFilesDiffer(t *testing.T) {
	b := idleFilesBench(t)
	const size = 1 << 20
	large := randomFile(t, 1, size)
	b.put(large)
	before := b.throughSnapshot()
	for i := range 3 {
		b.put(large.With(fileset.Changes{"data/b": filesOf("data/b", fmt.Sprint(i)).Get("data/b")}), "data")
	}
	b.wantKept(4)
	if grown := b.throughSnapshot() - before; grown > size/100 {
		t.Errorf("the snapshot has grown by %d bytes", grown)
	}
}

func TestMigrationEndsTheTrialOfTheReleaseBefore(t *testing.T) {
	b := migrationBench(t)
	b.bot().Releases.find(1).unproven = true
	b.must(&EndExec{b.migration(), ""})
	if b.bot().Releases.find(1).unproven {
		t.Error("crashes on the migrated files would roll release 1 back too")
	}
}

func TestNoPutDuringAMigration(t *testing.T) {
	b := migrationBench(t)
	b.wantCode(Refused, b.writes(ToPut, firstFiles)[0])
	b.must(&EndExec{b.migration(), ""})
	b.wantFiles(halfMigrated)
}

func TestSnapshotStoresWhatSavedFilesShareOnce(t *testing.T) {
	b := idleFilesBench(t)
	const size = 1 << 20
	large := randomFile(t, 1, size)
	for i := range 6 {
		b.put(large.With(fileset.Changes{"data/b": filesOf("data/b", fmt.Sprint(i)).Get("data/b")}), "data")
		b.put(filesOf("data/b", "between"))
	}
	b.put(randomFile(t, 2, size), "data")
	if got := b.throughSnapshot(); got > 2*size+size/10 {
		t.Errorf("two versions of %d bytes take %d", size, got)
	}
}

func TestRestoreOfABackupKeepsTheSavedFiles(t *testing.T) {
	backup, now := idleFilesBench(t), idleFilesBench(t)
	backup.put(filesOf("data/b", "x"))
	fresh := idleFilesBench(t)
	backup.state.Transplant(fresh.state)
	backup.wantSaved(1, SavedForPut, filesOf("data/b", "3"))

	now.put(filesOf("data/b", "y"))
	now.put(filesOf("data/b", "z"))
	backup.state.Transplant(now.state)
	backup.wantSaved(2, SavedForPut, filesOf("data/b", "y"))
	backup.put(filesOf("data/b", "after"))
	backup.wantSaved(3, SavedForPut, filesOf("data/b", "x"))
}

func TestRestoreCountsOnlyTheBackupsUnfinishedEventsAsLost(t *testing.T) {
	backup, now := execBench(t), execBench(t)
	now.bot().LastPos += renewalSkip // an earlier restore
	backup.state.Transplant(now.state)
	before := backup.worker()
	unfinished := uint64(len(slices.Collect(backup.bot().RetainedFrom(before.Watermark() + 1))))
	backup.must(&Renew{Generation: 9})
	if lost := backup.worker().Lost; lost != unfinished {
		t.Errorf("%d events count as lost, of %d", lost, unfinished)
	}
}
