package status

import (
	"slices"

	"github.com/botnode/botnode/admin"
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
	f.out = slices.DeleteFunc(f.out, func(p admin.Problem) bool { return slices.Contains(followFromHold, p.Code) })
	f.add("bots_held",
		"`botnode release` lets them run; stop the backup's own cluster first. After a trial, stop this one",
		"the bots are held, so nothing connects, runs or is backed up: %s", f.Status.BotsHeld)
}
