package status

import (
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// followFromHold are the problems that a held cluster has by design. Their hints would mislead.
var followFromHold = []string{
	"shards_not_ready", "no_room", "sessions_outdated", "handlers_lag", "timers_stuck", "backup_overdue",
	"worker_down", "worker_lags",
}

// held puts the hold of the bots in place of the problems that follow from it.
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
