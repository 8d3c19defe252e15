package fsm

import (
	"cmp"
	"slices"
)

// This file has what the state knows for the sake of backups: how old the newest ones are, and what a restore would
// undo that nobody wants undone.

// BackupPlace says where a backup is.
type BackupPlace uint8

// The places of a backup. All but BackupOnNode are off the cluster's machines.
const (
	BackupOnNode BackupPlace = iota
	BackupInS3
	BackupOnComputer
)

// BackupMark describes a backup. The zero value stands for none.
type BackupMark struct {
	Index uint64 // the log index of its state
	At    int64  // Unix milliseconds
	Place BackupPlace
}

// isNewerThan goes by the index, since clocks may be wrong.
func (m BackupMark) isNewerThan(other BackupMark) bool {
	return cmp.Or(cmp.Compare(m.Index, other.Index), cmp.Compare(m.At, other.At)) > 0
}

func (m *BackupMark) wire(x codec) {
	x.uint(&m.Index)
	x.int(&m.At)
	x.byte(&m.Place)
}

// BackupFacts outlast a restore: see State.Transplant.
type BackupFacts struct {
	// Newest is the cluster's newest backup, and OffMachines the newest that has left its machines.
	Newest, OffMachines BackupMark
	// ErasedAt is the time of the last Erase in Unix milliseconds, or 0. An Erase before rules 10 had no time.
	ErasedAt int64
}

// Noting returns the facts as they would be after a NoteBackup.
func (f BackupFacts) Noting(m BackupMark) BackupFacts {
	if m.isNewerThan(f.Newest) {
		f.Newest = m
	}
	if m.Place != BackupOnNode && m.isNewerThan(f.OffMachines) {
		f.OffMachines = m
	}
	return f
}

func (f *BackupFacts) wire(x codec) {
	f.Newest.wire(x)
	f.OffMachines.wire(x)
	x.int(&f.ErasedAt)
}

// BackupFacts returns what the state knows of backups.
func (s *State) BackupFacts() BackupFacts { return s.backups }

// NoteBackup records that a backup has been saved or copied.
//
// Guard: none. A repeat, and the note of an older backup, change nothing.
type NoteBackup struct{ BackupMark }

func (c *NoteBackup) apply(s *State) Result {
	s.backups = s.backups.Noting(c.BackupMark)
	return Result{}
}

// markRolledBack records a rollback to a release, so that the restore of a backup with a later one can warn.
func (rs *Releases) markRolledBack(to uint64) {
	for i := range rs.all {
		r := &rs.all[i]
		hasServed := r.State == ReleaseTrial || r.State == ReleaseLive || r.State == ReleaseReplaced
		if r.Number == to {
			r.WasRolledBack = false
		} else if r.Number > to && hasServed {
			r.WasRolledBack = true
		}
	}
}

func (s *State) anyRolledBack() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return slices.ContainsFunc(b.Releases.all, func(r Release) bool { return r.WasRolledBack })
	})
}

func (s *State) wireRolledBack(x codec) {
	for _, b := range sortedValues(s.bots) {
		for i := range b.Releases.all {
			x.bool(&b.Releases.all[i].WasRolledBack)
		}
	}
}
