package status

import (
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/node/backup"
)

// overdueBackup says why the cluster's backups are overdue, or "" if they aren't or no node has a
// schedule. The newest backup of any node counts.
func overdueBackup(reports map[string]Report, leader *api.LeaderID, now time.Time) (why string) {
	var newest, every, since int64
	for _, r := range reports {
		if b := r.Backup; b != nil {
			if b.LastMS <= now.Add(backup.Skew).UnixMilli() { // a later time comes from a clock that was ahead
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
