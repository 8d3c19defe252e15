package fsm

import "testing"

func TestTheNewestBackupsAreOnRecord(t *testing.T) {
	b := workerBench(t, "")
	ahead, inS3, onNode := BackupMark{1, 9000, BackupOnComputer}, BackupMark{2, 20, BackupInS3}, BackupMark{3, 30, BackupOnNode}
	b.must(&NoteBackup{ahead}, &NoteBackup{onNode}, &NoteBackup{inS3}, &NoteBackup{ahead},
		&Erase{N: 1, Subject: Subject{User: 7}, At: 25})
	b.throughSnapshot()
	want := BackupFacts{Newest: onNode, OffMachines: inS3, ErasedAt: 25}
	restored := NewState()
	restored.backups.Newest = ahead
	restored.Transplant(b.state)
	if got := b.state.BackupFacts(); got != want || restored.BackupFacts() != want {
		t.Errorf("%+v, and after a restore %+v", got, restored.BackupFacts())
	}
}

// servedTwice has a release 2 that has served, after release 1.
func servedTwice(t *testing.T) *bench {
	t.Helper()
	b := deployBench(t)
	b.bot().Releases.setState(2, ReleaseReplaced, "")
	b.bot().Releases.Next = 0
	return b
}

func TestRules9StoreNothingOfBackups(t *testing.T) {
	b := servedTwice(t)
	s := b.state
	s.Rules = 9
	b.wantCode(Refused, &Erase{N: 1, Subject: Subject{User: 7}, At: 25})
	b.must(&Rollback{Bot: testBot, Rev: b.bot().Releases.Rev, Release: 1})
	if s.Allows(new(NoteBackup)) || s.anyRolledBack() || s.backups != (BackupFacts{}) {
		t.Errorf("%+v, %+v", s.backups, b.bot().Releases)
	}
}

func TestARollbackIsOnRecord(t *testing.T) {
	b := servedTwice(t)
	for _, to := range []uint64{1, 2} {
		b.must(&Rollback{Bot: testBot, Rev: b.bot().Releases.Rev, Release: to})
		b.throughSnapshot()
		if r, _ := b.bot().Releases.Get(2); r.WasRolledBack != (to == 1) {
			t.Errorf("after a rollback to %d: %+v", to, r)
		}
	}
}
