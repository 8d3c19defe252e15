package status

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// SecondProcessCondition is what worker_overlap and standby need of a bot.
const SecondProcessCondition = "reads its database at each use, keeps nothing of it from its start, " +
	"and writes no file of its own"

// secondProcess finds signs that a bot which runs in two processes doesn't meet SecondProcessCondition.
func (f *finder) secondProcess(w *api.Worker) {
	if w.OverlapUnsafe != "" {
		f.add("worker_overlap_unsafe",
			"run `botnode config set worker_overlap=false`, and restart the bot: an overlap is only for a bot that "+
				SecondProcessCondition,
			"bot %s runs with worker_overlap, but the program %s: "+
				"at a deploy the two processes overwrite each other's data", w.Bot, w.OverlapUnsafe)
	}
	standbys := slices.DeleteFunc(slices.Clone(w.Copies), func(c api.WorkerCopy) bool { return !c.Standby })
	if len(standbys) == 0 || w.Overlap == api.OverlapFull {
		return
	}
	// Only the standbys' jobs count: a job that begins when the program is ready doesn't run in a standby.
	job := firstFinding(standbys, func(c *api.WorkerCopy) string { return c.Job })
	if why := cmp.Or(firstFinding(w.Copies, ownState), job); why != "" {
		f.add("worker_standby_unsafe",
			"run `botnode config set standby=false`, and restart the bot: a standby is only for a bot that "+
				SecondProcessCondition+", and that starts its jobs when it is ready",
			"bot %s has a standby, but the program %s: the standby may repeat work, or take over with outdated data",
			w.Bot, why)
	}
	if database := firstFinding(standbys, func(c *api.WorkerCopy) string { return c.Database }); database != "" {
		f.add("worker_standby_database",
			"run `botnode config set standby=false`, or set standby_stateless=true if the bot "+
				SecondProcessCondition+"; then restart the bot",
			"the standby of bot %s has opened a database (%s): it takes over with what it has loaded at its own "+
				"start, such as balances or open tickets, however old that is by then", w.Bot, database)
	}
}

// firstFinding returns the first result of the function of that isn't empty, or "".
func firstFinding(copies []api.WorkerCopy, of func(*api.WorkerCopy) string) string {
	for i := range copies {
		if found := of(&copies[i]); found != "" {
			return found
		}
	}
	return ""
}

func ownState(c *api.WorkerCopy) string {
	findings := fsm.Findings{StateFile: c.StateFile, Cache: c.Cache}
	return findings.OwnState()
}
