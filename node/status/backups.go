package status

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// Backups returns the times of the newest backups. The nodes' reports are for a state that has none on record.
func Backups(s *fsm.State, reports map[string]Report) *api.BackupStatus {
	facts := s.BackupFacts()
	out := &api.BackupStatus{
		NewestMS: facts.Newest.At, OffMachinesMS: facts.OffMachines.At,
	}
	switch facts.OffMachines.Place {
	case fsm.BackupInS3:
		out.OffMachinesPlace = "s3"
	case fsm.BackupOnComputer:
		out.OffMachinesPlace = "computer"
	case fsm.BackupOnNode: // there is none
	}
	for _, r := range reports {
		if facts.Newest.At == 0 && r.Backup != nil {
			out.NewestMS = max(out.NewestMS, r.Backup.LastMS)
		}
	}
	return out
}

// LastErasure returns the cluster's last erasure, or nil.
func LastErasure(s *fsm.State) *api.Erasure {
	if at := s.BackupFacts().ErasedAt; at != 0 || s.LastErasure() != 0 {
		return &api.Erasure{AtMS: at}
	}
	return nil
}

// overdueBackup says why the cluster's backups are overdue, or "" if they aren't or no node has a
// schedule. The newest backup of any node counts.
func overdueBackup(reports map[string]Report, leader *api.LeaderID, now time.Time) (why string) {
	var newest, every, since int64
	for _, r := range reports {
		if b := r.Backup; b != nil {
			if b.LastMS <= now.Add(backupfile.Skew).UnixMilli() { // a later time comes from a clock that was ahead
				newest = max(newest, b.LastMS)
			}
			every = max(every, b.EveryMS)
			since = max(since, now.UnixMilli()-r.UptimeS*1000) // the latest start of a node with a schedule
		}
	}
	age := now.UnixMilli() - max(newest, since)
	if every == 0 || age <= 2*every {
		return ""
	}
	last := "no backup has been saved yet"
	if newest > 0 {
		last = "the last backup was saved at " + time.UnixMilli(newest).UTC().Format(time.RFC3339)
	}
	if leader == nil {
		return last
	}
	switch r, ok := reports[leader.ID]; {
	case ok && r.Backup == nil:
		return last + ": " + leader.ID + ", the leader, has no --backup-dir"
	case ok && r.Backup.Failed != "":
		return last + "; the latest attempt failed on node " + leader.ID + ": " + r.Backup.Failed
	}
	return last
}

// thinnedBackups names the nodes that have removed backups early. Nothing has failed, so that is no problem.
func (f *finder) thinnedBackups() {
	for _, id := range slices.Sorted(maps.Keys(f.Reports)) {
		if b := f.Reports[id].Backup; b != nil && b.Thinned > 0 {
			f.note("backups_thinned",
				"`botnode backup list` shows the rest; to keep all, enlarge that disk, or copy them to S3",
				"node %s keeps only %d of %d backups, to leave room on its disk for the bot",
				id, b.Kept, b.Kept+b.Thinned)
		}
	}
}
