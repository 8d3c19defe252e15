package status

import (
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// followFromHold are the codes of the problems that a cluster has by design while its bots are held offline. Their
// hints would mislead.
var followFromHold = []string{
	"shards_not_ready", "no_room", "sessions_outdated", "handlers_lag", "timers_stuck", "backup_overdue",
	"worker_down", "worker_lags", "worker_backlog_grows", "worker_backlog_full",
}

// held reports that the bots are held offline, as after a restore, and removes the problems that follow from that.
func (f *finder) held() {
	if f.Status.BotsHeld == "" {
		return
	}
	f.out = slices.DeleteFunc(f.out, func(p api.Problem) bool { return slices.Contains(followFromHold, p.Code) })
	f.add("bots_held",
		"stop the cluster that the backup came from, then start the bots with `botnode unhold`; "+
			"if this was a test restore, stop this cluster instead",
		"the bots are held offline, so they don't connect to Discord, run handlers or get backed up: %s",
		f.Status.BotsHeld)
}
